package copies

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

const (
	// Suffixes for the temporary directories next to the shard copies. A copy is created, rebuilt or received
	// under one of the first three. Once complete, it moves to the fourth, and then replaces the live copy.
	beginning = ".new"
	replaying = ".replaying"
	receiving = ".incoming"
	received  = ".next"
	// staging is the directory for snapshots that other members fetch.
	staging = "staged"
	// kept is the directory of copies from before a reset. Only an operator deletes them.
	kept = "kept"
)

// dir returns the directory for the given shard's copy.
func (o *Options) dir(number int) string { return o.FS.PathJoin(o.Dir, strconv.Itoa(number)) }

// size returns the total size of a copy's files. It is approximate, because files come and go during the
// scan.
func (o *Options) size(number int) (bytes int64) {
	names, _ := o.FS.List(o.dir(number))
	slices.Sort(names) // Keep simulations deterministic.
	for _, name := range names {
		if info, err := o.FS.Stat(o.FS.PathJoin(o.dir(number), name)); err == nil {
			bytes += info.Size()
		}
	}
	return bytes
}

// load opens the copies on disk, once. It installs completely fetched copies, and removes incomplete ones.
func (m *Manager) load() (err error) {
	if m.loaded {
		return nil
	}
	defer func() { m.loaded = err == nil }()
	names, err := m.opts.FS.List(m.opts.Dir)
	if err != nil {
		if _, missing := m.opts.FS.Stat(m.opts.Dir); errors.Is(missing, os.ErrNotExist) {
			return nil // there was never a copy
		}
		return err
	}
	numbers := map[int]bool{}
	slices.Sort(names)
	for _, name := range names {
		if name == kept || name == settledName {
			continue
		}
		number, complete := strings.CutSuffix(name, received)
		n, err := strconv.Atoi(number)
		switch {
		case err != nil:
			err = m.opts.FS.RemoveAll(m.opts.FS.PathJoin(m.opts.Dir, name))
		case complete:
			err = m.opts.adopt(n)
		}
		if err != nil {
			return err
		}
		if n > 0 {
			numbers[n] = true
		}
	}
	var all []*held
	for _, n := range slices.Sorted(maps.Keys(numbers)) {
		all = append(all, m.open(n))
	}
	m.keep(all)
	return nil
}

// attempt calls change, which moves or deletes the directory of shard n's closed copy. If it fails, finish
// retries it, and no other copy of the shard is installed until it succeeds. REQUIRES: turn is held.
func (m *Manager) attempt(n int, change func() error) error {
	err := change()
	if delete(m.unfinished, n); err != nil {
		m.unfinished[n] = change
	}
	return err
}

// finish retries the failed directory changes, and returns the shards for which they failed again.
func (m *Manager) finish() (left []int, err error) {
	m.turn.Lock()
	defer m.turn.Unlock()
	for _, n := range slices.Sorted(maps.Keys(m.unfinished)) {
		if failed := m.attempt(n, m.unfinished[n]); failed != nil {
			left, err = append(left, n), fmt.Errorf("change the directory of shard %d: %w", n, failed)
			continue
		}
		m.leftover = true // the placement may have changed meanwhile
		m.Poke()
	}
	return left, err
}

// exists reports whether path exists. A disk error is returned rather than treated as either result.
func (o *Options) exists(path string) (bool, error) {
	_, err := o.FS.Stat(path)
	if errors.Is(err, os.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// create makes an empty copy of shard n. The directory is only renamed into place once it is complete, so it
// is safe to retry.
func (o *Options) create(n int, at state.Position) error {
	renamed, err := o.exists(o.dir(n))
	if err != nil {
		return err
	}
	if !renamed {
		temp := o.dir(n) + beginning
		if err := o.createIn(temp, at); err != nil {
			return err
		}
		if err := o.FS.Rename(temp, o.dir(n)); err != nil {
			return err
		}
	}
	return durable.SyncDir(o.FS, o.Dir)
}

// createIn makes an empty store in dir, replacing anything left by an earlier attempt.
func (o *Options) createIn(dir string, at state.Position) error {
	if err := durable.MkdirAll(o.FS, o.Dir, 0o700); err != nil {
		return err
	}
	if err := o.FS.RemoveAll(dir); err != nil {
		return err
	}
	return state.Create(o.store(dir), at, func(*state.Batch) error { return nil })
}

// discard deletes shard n's closed copy. It renames the directory first, because load would mistake a
// half-deleted copy for a corrupt one. It is safe to retry.
func (o *Options) discard(n int) error {
	temp := o.dir(n) + beginning
	there, err := o.exists(o.dir(n))
	if err != nil {
		return err
	}
	if there {
		if err := o.FS.RemoveAll(temp); err != nil {
			return err
		}
		if err := o.FS.Rename(o.dir(n), temp); err != nil {
			return err
		}
	}
	if err := durable.SyncDir(o.FS, o.Dir); err != nil {
		return err
	}
	return o.FS.RemoveAll(temp)
}

// moveAside preserves shard n's closed copy in the kept directory, after the shard was reset at log index
// reset. It is safe to retry.
//
// It hard-links the files and then discards the original, because a crash during a cross-directory rename may
// leave both names or neither.
func (o *Options) moveAside(n int, reset uint64) error {
	dir := o.FS.PathJoin(o.Dir, kept)
	if err := durable.MkdirAll(o.FS, dir, 0o700); err != nil {
		return err
	}
	to := o.FS.PathJoin(dir, fmt.Sprintf("%d-before-%d", n, reset))
	// The target already exists if an earlier attempt was interrupted, or if a copy in transit arrived after
	// the reset.
	there, err := o.exists(to)
	if err == nil && !there {
		err = o.linkAll(o.dir(n), to+beginning)
		if err == nil {
			err = o.FS.Rename(to+beginning, to)
		}
	}
	if err == nil {
		err = durable.SyncDir(o.FS, dir)
	}
	if err != nil {
		return err
	}
	o.Logger.Warn("copy of a shard moved aside after a reset", slog.Int("shard", n), slog.String("dir", to))
	return o.discard(n)
}

// linkAll creates the directory to with durable hard links to the files of the closed store in from,
// replacing anything left by an earlier attempt.
func (o *Options) linkAll(from, to string) error {
	names, err := o.FS.List(from)
	if err != nil {
		return err
	}
	if err := o.FS.RemoveAll(to); err != nil {
		return err
	}
	if err := o.FS.MkdirAll(to, 0o700); err != nil {
		return err
	}
	slices.Sort(names) // Keep simulations deterministic.
	for _, name := range names {
		if err := durable.LinkOrCopy(o.FS, o.FS.PathJoin(from, name), o.FS.PathJoin(to, name)); err != nil {
			return err
		}
	}
	return durable.SyncDir(o.FS, to)
}

func (o *Options) store(dir string) state.Options {
	return state.Options{
		FS: o.FS, Dir: dir, Logger: o.Logger, CacheBytes: cacheBytes, Budget: o.Budget, Reads: o.Reads, Bulky: entity.BulkyTables(),
		SharesDisk: true, Foreground: o.Foreground,
	}
}
