package copies

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/replication/integrity"
	"github.com/tidaldb/tidal/daemon/replication/snapshot"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// A copy travels as the snapshots of the replicated state do: as a checkpoint with a manifest, fetched in chunks and
// verified before it is used. The group number of request and manifest is the number of the shard.

const (
	// fetchEvery is how often a member looks for copies that it has to fetch.
	fetchEvery = time.Second
	// sourcePatience is how long the source of a copy waits until that has applied what the caller needs.
	sourcePatience = 10 * time.Second
	// attemptsPerSource is how many attempts in a row may bring nothing before a copy is taken from somewhere else.
	attemptsPerSource = 3
)

// fetch is a copy on its way to this member.
type fetch struct {
	fetcher *snapshot.Fetcher
	// least is the lowest index that the copy may have. This member had applied it, so its log has the later entries:
	// until the copy is there, it keeps them. A copy is therefore never older than the placement by which it is made.
	least uint64
	index uint64 // that the copy reflects, once it has arrived; 0: it has not
}

// fetches receives the copies that this member lacks. One goroutine calls round.
type fetches struct {
	m          *Manager
	complained string      // the last failure that was logged
	stuck      map[int]int // attempts in a row that brought nothing, by shard
	mu         struct {
		sync.Mutex
		all map[int]*fetch // by shard
	}
}

// Need returns the first log entry that a copy on this member needs, or will need once it has arrived; 0: none does.
func (m *Manager) Need() (index uint64) {
	need := func(next uint64) {
		if index == 0 || next < index {
			index = next
		}
	}
	for _, h := range m.all() {
		if h.store != nil && !h.lost() {
			need(h.store.FlushedIndex() + 1)
		}
	}
	m.fetches.mu.Lock()
	defer m.fetches.mu.Unlock()
	for _, f := range m.fetches.mu.all {
		need(f.least + 1)
	}
	return index
}

// lost reports whether a copy cannot be used again: the log does not have its next entry, or its data is damaged. A copy
// that does not open on a full disk is presumably sound, and a replacement would only use up the rest of the disk.
func (h *held) lost() bool {
	err := h.failed.Load()
	return err != nil && (useless(*err) || h.copy.Copy == nil && !vfs.IsNoSpaceError(*err))
}

// round opens copies again that have failed, and fetches those that this member should hold and does not, or that are lost.
func (f *fetches) round(ctx context.Context) {
	m := f.m
	m.compare()
	if m.failures.Load() {
		_, _, _ = m.advance(ctx) // which logs its errors
	}
	r, err := m.opts.Replica()
	if err != nil {
		return
	}
	blocked, failed := m.finish()
	if err := m.serveDesk(ctx, r); err != nil {
		failed = fmt.Errorf("look for restored copies: %w", err)
	}
	all := m.all()
	lacking := slices.DeleteFunc(m.Placement().HeldBy(m.opts.Self()), func(n int) bool {
		h := find(all, n)
		return h != nil && !h.lost() && !h.refetch.Load()
	})
	f.keepOnly(lacking)
	maps.DeleteFunc(f.stuck, func(n, _ int) bool { return !slices.Contains(lacking, n) })
	for _, n := range lacking {
		if slices.Contains(blocked, n) {
			continue
		}
		if err := f.replace(ctx, r, n); err != nil {
			failed = fmt.Errorf("replace the copy of shard %d: %w", n, err)
		}
	}
	if failed != nil && ctx.Err() == nil && failed.Error() != f.complained {
		f.complained = failed.Error()
		m.opts.Logger.Warn("copy of a shard not fetched", slog.Any("err", failed))
	}
}

// keepOnly ends the fetches of copies that are no longer lacking.
func (f *fetches) keepOnly(lacking []int) {
	f.mu.Lock()
	numbers := slices.Sorted(maps.Keys(f.mu.all))
	f.mu.Unlock()
	for _, n := range numbers {
		if !slices.Contains(lacking, n) {
			f.end(n)
		}
	}
}

// end deletes what has arrived of a copy, unless that was installed.
func (f *fetches) end(n int) {
	f.mu.Lock()
	x := f.mu.all[n]
	delete(f.mu.all, n)
	f.mu.Unlock()
	if x == nil {
		return
	}
	if err := x.fetcher.Discard(); err != nil {
		f.m.opts.Logger.Warn("received part of a copy not deleted", slog.Int("shard", n), slog.Any("err", err))
	}
}

// replace gives this member a sound copy of a shard. A copy that is only behind continues from another log. Otherwise a new
// one is obtained, unless it has arrived already, and takes its place.
func (f *fetches) replace(ctx context.Context, r Replica, n int) error {
	m := f.m
	if _, err := m.opts.FS.Stat(m.opts.dir(n) + received); err != nil {
		old := find(m.all(), n)
		if old != nil && old.behind() && !old.refetch.Load() {
			if err := m.catchUp(ctx, old); !errors.Is(err, errNoLog) {
				_, _, _ = m.advance(ctx)
				return err
			}
		}
		if arrived, err := f.obtain(ctx, r, n, old); err != nil || !arrived {
			return err
		}
	}
	if err := f.install(n); err != nil {
		return err
	}
	f.end(n)
	f.complained = ""
	_, _, _ = m.advance(ctx)
	return nil
}

// obtain makes one attempt to get a complete copy of a shard beside old, which may be nil. The members with a copy take turns,
// the most advanced one first. After them, or without any, it is the turn of the logs.
func (f *fetches) obtain(ctx context.Context, r Replica, n int, old *held) (arrived bool, err error) {
	m := f.m
	sources := slices.DeleteFunc(m.Holders(m.Placement(), n), func(h Holder) bool { return h.Member == m.opts.Self() || !m.mayBeRight(old, h) })
	slices.SortStableFunc(sources, func(a, b Holder) int {
		switch {
		case a.Late == b.Late:
			return cmp.Compare(b.Applied, a.Applied)
		case a.Late:
			return 1
		}
		return -1
	})
	if turn := f.stuck[n] / attemptsPerSource % (len(sources) + 1); turn < len(sources) {
		return f.fetch(ctx, r, n, sources[turn].Member)
	}
	delete(f.stuck, n)
	if old != nil && !old.lost() {
		return false, nil // an operator has asked for the copy of another member
	}
	if err = m.rebuild(ctx, r, n); errors.Is(err, errNoLog) {
		return false, nil
	}
	return err == nil, err
}

// fetch fetches a copy, or continues where the last attempt has ended. The copy is ready once the replica here is as far, because
// a read of the copy needs the schemas of everything in it.
func (f *fetches) fetch(ctx context.Context, r Replica, n int, from ident.MemberID) (ready bool, err error) {
	o := &f.m.opts
	f.mu.Lock()
	x := f.mu.all[n]
	f.mu.Unlock()
	if x != nil && x.least+1 < r.FirstIndex() { // the log was replaced, or has become too long
		f.end(n)
		x = nil
	}
	view := r.View()
	applied := view.Position().Applied.Index
	view.Close()
	if x == nil {
		x = &fetch{fetcher: o.newFetcher(n), least: applied}
		f.mu.Lock()
		f.mu.all[n] = x
		f.mu.Unlock()
	}
	if x.index == 0 {
		if err := durable.MkdirAll(o.FS, o.Dir, 0o700); err != nil {
			return false, err
		}
		before, _ := x.fetcher.Progress()
		a, err := x.fetcher.Fetch(ctx, o.source(from), snapshot.Request{Group: ident.GroupID(n), Always: true, Least: x.least})
		after, _ := x.fetcher.Progress()
		lacksRoom := errors.As(err, new(*snapshot.NoRoomError)) // Neither another source nor a rebuild would need less.
		if err != nil && after <= before && !lacksRoom {
			f.stuck[n]++
		}
		if err != nil {
			return false, err
		}
		if a == nil {
			return false, fmt.Errorf("member %s sent nothing", from)
		}
		x.index = a.Manifest.Position.Applied.Index
		o.Logger.Info("copy of a shard fetched", slog.Int("shard", n), slog.Any("peer", from), slog.Uint64("index", x.index), slog.Int64("bytes", a.Manifest.Bytes()))
	}
	if applied < x.index {
		return false, nil
	}
	return true, o.FS.Rename(o.dir(n)+receiving, o.dir(n)+received)
}

func (o *Options) newFetcher(n int) *snapshot.Fetcher {
	return snapshot.NewFetcher(snapshot.FetcherOptions{
		FS: o.FS, Dir: func(string) string { return o.dir(n) + receiving }, Cluster: o.Cluster(), Group: ident.GroupID(n), Reserve: o.Reserve,
		Prove: func(dir string, manifest *snapshot.Manifest) error {
			return integrity.VerifyArtifact(o.FS, dir, manifest, o.Foreground)
		},
		Foreground: o.Foreground,
	})
}

// install puts a received copy, which is complete and durable, in the place of what this member had of the shard. After an
// error, finish continues.
func (f *fetches) install(n int) error {
	m := f.m
	m.turn.Lock()
	defer m.turn.Unlock()
	if m.unfinished[n] != nil {
		return errors.New("its former copy is still in the way")
	}
	all := m.all()
	if old := find(all, n); old != nil {
		_ = old.close() // it is replaced
		all = slices.DeleteFunc(all, func(h *held) bool { return h == old })
		m.keep(all)
	}
	return m.attempt(n, func() error {
		if err := m.opts.adopt(n); err != nil {
			return err
		}
		m.keep(append(m.all(), m.open(n)))
		m.leftover = true // the shard may have begun again since
		return nil
	})
}

// adopt moves a received copy to where copies are. After an error it can be called again; after a crash, load does that.
func (o *Options) adopt(n int) error {
	if err := durable.SyncDir(o.FS, o.Dir); err != nil { // before the data that it replaces is deleted
		return err
	}
	if waits, err := o.exists(o.dir(n) + received); err != nil || !waits { // it is in place, and now durable
		return err
	}
	if err := o.FS.RemoveAll(o.dir(n)); err != nil {
		return err
	}
	if err := o.FS.Rename(o.dir(n)+received, o.dir(n)); err != nil {
		return err
	}
	return durable.SyncDir(o.FS, o.Dir)
}

// source returns a member from which copies are fetched.
func (o *Options) source(from ident.MemberID) snapshot.PeerSource {
	return func(ctx context.Context, r peer.SnapshotRequest) (peer.SnapshotHeader, *peer.SnapshotStream, error) {
		return o.Fetch(ctx, from, r)
	}
}

func (o *Options) newStager(n int, store *state.Store) (*snapshot.Stager, error) {
	return snapshot.NewStager(snapshot.StagerOptions{
		FS: o.FS, Dir: o.FS.PathJoin(o.Dir, staging, strconv.Itoa(n)), Cluster: o.Cluster(), Group: ident.GroupID(n), Self: o.Self(),
		Store: store, Rate: o.Rate, Load: o.Load, Foreground: o.Foreground, Now: o.Now, Logger: o.Logger,
	})
}

// Send sends a snapshot of this member's copy of the shard r.Group to another member, one at a time. Errors: *NoCopyError,
// snapshot.ErrBusy, and those of the transfer; the caller may try again.
func (m *Manager) Send(ctx context.Context, r peer.SnapshotRequest, s peer.SnapshotSender) error {
	if !m.sending.TryLock() {
		return snapshot.ErrBusy
	}
	defer m.sending.Unlock()
	wait, cancel := context.WithTimeout(ctx, sourcePatience)
	defer cancel()
	if m.opts.Foreground { // nothing advances the copy while the caller waits
		_, _, _ = m.advance(ctx)
		cancel()
	}
	h, err := m.at(wait, int(r.Group), r.Least)
	if err != nil {
		return err
	}
	lease, err := h.stager.LendFitting(0, r.Least, snapshot.Fit{Room: r.Room}) // the log that the caller will need is its own
	if err != nil {
		return snapshot.Refuse(err, s)
	}
	defer func() { lease.Close(err == nil) }()
	err = snapshot.Response{Lease: lease, Term: h.store.Position().Applied.Term}.Send(ctx, r, s)
	return err
}
