package state

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/cockroachdb/pebble/v2"

	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/state/memory"
)

// Format is the version of Pebble's files that this binary writes, and the newest that it reads. Only a
// feature activation raises it.
const Format = uint32(formatMajorVersion)

// Names of Pebble's files that must not be part of a checkpoint.
const (
	lockName      = "LOCK"
	journalSuffix = ".log"
)

// Checkpoint makes a copy of the store in dir. dir must not exist; its parent must exist and hold
// nothing but checkpoints. The copy reflects one position, at or after the position at the time of the
// call. read is called with a view of exactly what dir holds. The copy shares its tables with this store
// by hard links, so it costs little, and commits continue meanwhile. Only one call may run at a time.
//
// Everything in dir is durable when Checkpoint returns nil. After an error the caller must remove dir;
// this store is unaffected, unless the error is an error of the store itself.
func (s *Store) Checkpoint(dir string, read func(*View) error) error {
	if err := s.checkpoint(dir, read); err != nil {
		return fmt.Errorf("checkpoint of state in %s: %w", s.dir, err)
	}
	return nil
}

func (s *Store) checkpoint(dir string, read func(*View) error) error {
	if err := s.enter(); err != nil {
		return err
	}
	defer s.leave()
	// Pebble runs without a WAL, so the checkpoint would lack what is only in memory.
	if _, err := s.Flush(); err != nil {
		return err
	}
	if err := s.copyTo(dir); err != nil {
		return err
	}
	if err := s.readCopy(dir, read); err != nil {
		return err
	}
	return s.removeIdle(dir)
}

// removeIdle removes the files in a checkpoint that carry no data: Pebble's lock file and an empty WAL.
func (s *Store) removeIdle(dir string) error {
	names, err := s.fs.List(dir)
	if err != nil {
		return fmt.Errorf("list %s: %w", dir, err)
	}
	for _, name := range names {
		if name != lockName && !strings.HasSuffix(name, journalSuffix) {
			continue
		}
		if err := s.fs.Remove(s.fs.PathJoin(dir, name)); err != nil {
			return fmt.Errorf("remove %s: %w", name, err)
		}
	}
	return durable.SyncDir(s.fs, dir)
}

// copyTo makes Pebble's checkpoint: it contains the flushed tables, and so only whole batches.
func (s *Store) copyTo(dir string) (err error) {
	// Pebble panics when it cannot sync the directory of a marker. That must not end the process.
	defer func() {
		v := recover()
		if failed, ok := v.(error); ok {
			err = failed
		} else if v != nil {
			panic(v)
		}
	}()
	root := s.fs.PathDir(dir)
	s.copies.Store(&root)
	s.erasure.copying.Lock()
	defer s.erasure.copying.Unlock()
	err = pebbleOf(s).Checkpoint(dir)
	return cmp.Or(s.fuse.error(), err) // the manifest of a failed store may name other tables than Pebble has linked
}

// readCopy calls read with a view of the store in dir, without changing anything.
func (s *Store) readCopy(dir string, read func(*View) error) (err error) {
	cache := pebble.NewCache(1 << 20)
	defer cache.Unref()
	db, err := pebble.Open(dir, &pebble.Options{
		Cache:             cache,
		DisableTableStats: true,
		ErrorIfNotExists:  true,
		FS:                s.fs,
		Logger:            logger{log: s.log, fuse: newFuse()},
		ReadOnly:          true,
	})
	if err != nil {
		return fmt.Errorf("open the copy in %s: %w", dir, err)
	}
	defer closing.Into(&err, db)
	// The copy is read once, so its caches keep nothing.
	copied := &Store{engine: db, fs: s.fs, dir: dir, derived: derived{budget: memory.NewBudget(1)}}
	defer func() { err = errors.Join(err, copied.heads.close()) }()
	if err := copied.beginHeads(); err != nil {
		return err
	}
	view := copied.NewView()
	defer closing.Into(&err, view)
	if view.err == nil && view.position.Conf == nil {
		return errors.New("the copy has no position")
	}
	return errors.Join(view.err, read(view))
}
