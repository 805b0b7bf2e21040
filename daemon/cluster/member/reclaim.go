package member

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/datadir/space"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/state"
)

const (
	// reclaimEvery is how often a member checks whether it is short of space.
	reclaimEvery = time.Second
	// reclaimPause is the pause between passes, as a multiple of the last pass's duration, unless the disk is
	// full. Ordinary writes delete keys too, so without a pause the compactions would never end.
	reclaimPause = 10
	// idleReclaimPause replaces reclaimPause if only other members lack disk space and no items were deleted.
	// Such a pass rarely frees much, and a member may wait for days. The pause is at least
	// minIdleReclaimPause.
	idleReclaimPause    = 100
	minIdleReclaimPause = time.Minute
	// largeDeletion is the number of keys below which deletions count as ordinary traffic.
	largeDeletion = 1000
	// reclaimAfterFull is how long passes continue after the disk was full, because an operator usually
	// deletes more than the bare minimum.
	reclaimAfterFull = 10 * time.Minute
	// maxErasePause caps the reclaimPause after a pass that erased deleted collections or users.
	maxErasePause = 5 * time.Minute
)

// shortage describes the disk pressure on this member and its peers.
type shortage struct {
	full   bool // its own disk is full
	short  bool // its own disk is low on space, or was recently full
	others bool // a peer is, or recently was, out of disk space
	// deletions is the number of item keys deleted since the last pass started.
	deletions uint64
}

// pass describes a completed Reclaim pass over all stores.
type pass struct {
	took          time.Duration
	deletions     uint64 // shortage.deletions when the pass started
	before, after uint64 // total size of the stores
}

// passDue reports whether another Reclaim pass is due. ago is the time since last finished.
func (s shortage) passDue(last pass, ago time.Duration) bool {
	switch {
	case s.full, s.others && s.continuesDeletion(last):
		return true
	case s.short, s.others && s.deletions > 0:
		return ago >= reclaimPause*last.took
	case s.others:
		return ago >= max(idleReclaimPause*last.took, minIdleReclaimPause)
	}
	return false
}

// continuesDeletion reports whether the last pass only saw the start of a large deletion. The rest must be
// reclaimed without a pause, during which the operator would be advised to delete even more. Neither
// condition can hold for long, because each requires geometric change.
func (s shortage) continuesDeletion(last pass) bool {
	shrinks := s.deletions > 0 && last.after < last.before-last.before/10
	surges := s.deletions >= largeDeletion && s.deletions > 2*last.deletions
	return shrinks || surges
}

// runReclaim frees the space used by deleted data until ctx ends. Deleted collections are reclaimed
// immediately, deleted users when their erasure is due, and everything else while this member or a peer is
// low on disk space.
func (m *Member) runReclaim(ctx context.Context) {
	var ended, nextErase, shortUntil, othersUntil time.Time
	var last pass
	for range m.opts.Beat.Ticks(ctx, reclaimEvery) {
		start, disk := time.Now(), m.space.Now()
		if disk.Full {
			shortUntil = start.Add(reclaimAfterFull)
		}
		if m.othersLackRoom() {
			othersUntil = start.Add(reclaimAfterFull)
		}

		s := shortage{
			full:      disk.Full,
			short:     disk.ShortBytes() > 0 || start.Before(shortUntil),
			others:    start.Before(othersUntil),
			deletions: m.sumOfStores((*state.Store).BulkDeletions),
		}
		due := s.passDue(last, start.Sub(ended))
		m.freeing.Store(due && s.deletions > 0 || m.freesCollections(disk))

		if s.short || s.others {
			m.expireKeys()
		}
		if due {
			// An urgent pass aborts a running scrub. A disk can be low on space for months, so if every pass
			// were urgent, no scrub would ever finish.
			reclaim := (*state.Store).Reclaim
			if start.Before(shortUntil) || s.others {
				reclaim = (*state.Store).ReclaimUrgently
			}

			last = pass{deletions: s.deletions, before: m.sumOfStores((*state.Store).Bytes)}
			m.reclaim(ctx, reclaim)
			ended = time.Now()
			last.took = ended.Sub(start)
			last.after = m.sumOfStores((*state.Store).Bytes)
		}
		if begun := time.Now(); !disk.Full && !begun.Before(nextErase) {
			m.reclaim(ctx, m.eraseIfDue())
			nextErase = time.Now().Add(min(reclaimPause*time.Since(begun), maxErasePause))
		}
	}
}

// othersLackRoom reports whether a follower's disk is full, or a peer lacks the space for a snapshot from
// this member. That snapshot only shrinks once this member reclaims its deleted data.
func (m *Member) othersLackRoom() bool {
	o := m.sound()
	return o != nil && (o.Replica.Status().Rooms != nil || o.Stager.Awaited() || m.copies.Awaited())
}

// freesCollections reports whether this member is the leader and is still reclaiming the space of deleted
// collections.
func (m *Member) freesCollections(disk space.Disk) bool {
	o := m.leadership.Leads()
	if o == nil || o.Quarantine != nil || o.Replica.CheckRoomForDeletions() != nil {
		return false
	}

	erases := func(store *state.Store) bool {
		u := store.Unerased()
		return u.Urgent && u.HeldBy == ""
	}
	if !disk.Full && slices.ContainsFunc(m.stores(), erases) {
		return true
	}

	view := o.Replica.View()
	defer func() { _ = view.Close() }()
	sweeps, err := apply.Sweeps(view)
	return err == nil && sweeps > 0
}

// reclaim runs pass on the state and on each shard replica.
func (m *Member) reclaim(ctx context.Context, pass func(*state.Store, context.Context) error) {
	for _, store := range m.stores() {
		if err := pass(store, ctx); err != nil && !errors.Is(err, state.ErrClosed) {
			m.log.Warn("space of deleted data not reclaimed", slog.Any("err", err))
		}
	}
}

// requestRoom aborts the scrubs that pin obsolete files, if the disk is nearly full. It does not block.
func (m *Member) requestRoom() {
	// Low disk space alone is not a reason, because the log retained for change feeds may grow to that point.
	// Half of the remaining margin is left for the compactions that run until the scrubs have stopped.
	disk := m.space.Now()
	nearlyFull := disk.Full || disk.ShortBytes() > disk.ReserveBytes/2
	if !nearlyFull {
		return
	}
	for _, store := range m.stores() {
		store.RequestRoom()
	}
}

// expireKeys makes all members delete expired idempotency receipts, if this member is the leader. Any write
// triggers that, but a disk filled by receipts only accepts deletions, so it proposes a no-op deletion that
// every release can apply.
func (m *Member) expireKeys() {
	o := m.leadership.Leads()
	if o == nil || o.Quarantine != nil {
		return
	}
	view := o.Replica.View()
	defer func() { _ = view.Close() }()

	now := m.LogTime(view.Position().Stamp)
	_, expired, err := apply.Keys(view, ident.MakeStamp(now.UnixMilli()))
	if err == nil && expired > 0 {
		write := command.Write{Records: []command.Record{command.OutboxForget{}}}
		_, err = o.Replica.Begin(command.EncodeWrite(write), consensus.AckLeader)
	}
	if err != nil {
		m.log.Debug("expired idempotency keys not deleted", slog.Any("err", err))
	}
}

// eraseIfDue returns a pass that erases a store's deleted users once their batching delay has expired. The
// delay depends on the total size of all stores, so that the cost does not grow with the number of shards.
func (m *Member) eraseIfDue() func(*state.Store, context.Context) error {
	delay := sync.OnceValue(func() time.Duration {
		return m.opts.Retention.ErasureDelay(m.sumOfStores((*state.Store).Bytes))
	})
	return func(store *state.Store, ctx context.Context) error {
		u := store.Unerased()
		due := !u.Since.IsZero() && m.opts.Now().Sub(u.Since).Abs() >= delay() // A wrong clock may have stamped a time in the future.
		if !due && !u.Urgent {
			return nil
		}
		return store.CompactVacated(ctx)
	}
}

func (m *Member) sumOfStores(measure func(*state.Store) uint64) (sum uint64) {
	for _, store := range m.stores() {
		sum += measure(store)
	}
	return sum
}

// stores returns the state and the shard replicas, or nothing if the replica is not healthy.
func (m *Member) stores() []*state.Store {
	if o := m.sound(); o != nil {
		return append(m.copies.Stores(), o.Store)
	}
	return nil
}
