package lifecycle

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/replica"
	"github.com/tidaldb/tidal/daemon/replication/snapshot"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/wal"
)

// starved reports whether the replica is behind its leader and lacks the disk space for the missing entries.
func (r *reseeder) starved() bool {
	s, _ := r.m.Status()
	return r.m.opts.Space.Now().Exhausted && s.Replica.LeaderLast > s.Replica.Last
}

// room returns the disk space available for a snapshot before a transfer starts, for snapshot.Request.Room.
func (r *reseeder) room() uint64 {
	disk, reserve := r.m.opts.Space.Now(), r.m.opts.Space.FollowingRoom()
	if disk.TotalBytes == 0 {
		return 0
	}
	return max(disk.FreeBytes, reserve+1) - reserve
}

// tidy deletes a partial snapshot that did not fit, and the data retained from earlier quarantines.
func (r *reseeder) tidy() error {
	r.endFetch()
	_, err := r.m.ClearKept()
	return err
}

// makeRoom frees disk space for a snapshot. It always calls tidy first. If that is not enough, it deletes the
// state, provided that the leader permits it, and if necessary the shard replicas (see copiesMayGo) and the log
// (see logMayGo) too. If the snapshot would still not fit, it keeps them all and returns a *snapshot.NoRoomError.
// need is the space required, or 0 to estimate it.
func (r *reseeder) makeRoom(ctx context.Context, leader source, need uint64) error {
	m, opts := r.m, &r.m.opts
	tidied := r.tidy()
	reply, probed := opts.Cluster.Probe(ctx, leader.Addr)
	gen, _, err := m.files.Current()
	size, stateErr := m.files.SizeOf(m.files.StateDir(gen))
	logSize, logErr := m.files.SizeOf(m.files.LogDir(gen))
	if err := errors.Join(tidied, probed, err, stateErr, logErr); err != nil {
		return err
	}
	opts.Space.Measure()
	disk, own, o := opts.Space.Now(), uint64(size), m.Participating()
	need = cmp.Or(need, reply.StateBytes+opts.Space.FollowingRoom())
	if disk.FreeBytes >= need && !disk.Exhausted {
		return nil
	}
	withCopies := disk.FreeBytes+own < need && r.copiesMayGo(reply.ShardHolders)
	if withCopies {
		own += opts.Copies.Bytes()
	}
	withLog := disk.FreeBytes+own < need && logMayGo(o)
	if withLog {
		own += uint64(logSize)
	}
	nothingLeft := o != nil && o.Store.IsStandIn() && (!withCopies || opts.Copies.Bytes() == 0)
	if reply.StateBytes == 0 || nothingLeft { // Without the size of its state, the leader cannot confirm that deleting is safe.
		own = 0
	}
	if own == 0 || disk.FreeBytes+own < need {
		if o == nil {
			r.reportLack(ctx, leader)
		}
		return &snapshot.NoRoomError{Need: need - own, Free: disk.FreeBytes}
	}
	if err := r.permit(ctx, leader, true); err != nil {
		return err
	}
	m.log.Warn("state given up to make room for a snapshot", slog.Uint64("bytes", own),
		slog.Bool("with_copies", withCopies), slog.Bool("with_log", withLog))
	err = r.giveUp(o, gen, withCopies, withLog)
	opts.Space.Measure()
	r.barrier = nil
	m.Open(nil)
	if now, _ := m.Positions(); now != nil {
		opts.Network.Opened(leader.ID, now)
	}
	return err
}

// reportLack notifies the leader that this member needs a smaller snapshot, so that the leader reclaims the
// space of deleted data. An open replica reports a full disk in its Raft responses, but a closed one can only
// signal it by requesting a snapshot that does not fit.
func (r *reseeder) reportLack(ctx context.Context, leader source) {
	if _, err := snapshot.Needed(ctx, leader, snapshot.Request{Always: true, Room: r.room()}); err != nil {
		r.m.log.Debug("lack of room not reported", slog.Any("err", err)) // The next attempt reports it again.
	}
}

// unblock is like makeRoom, for a quarantined replica whose disk is too full even to record the pending
// reseed. Nothing else would ever free that disk, because the replica can neither reopen nor apply deletions.
func (r *reseeder) unblock(ctx context.Context, o *Opening) error {
	d := &r.m.decision
	heals := o.Quarantine != nil && o.Quarantine.Cause.Conduct().Heals && d.expelled() == nil
	r.m.opts.Space.Measure() // The last measurement may be from before the disk overflowed.
	if !heals || !d.allowed() || !r.m.opts.Space.Now().Exhausted {
		return nil
	}

	leader, err := r.source(ctx, o)
	if err != nil {
		return err
	}
	return r.makeRoom(ctx, leader, 0)
}

// copiesMayGo reports whether the shard replicas may be deleted. holders lists the members in the leader's
// placement.
//
// A replica that can still catch up from the log protects its shard against a disk loss. It is therefore kept
// until the placement drops it, which only happens once its replacement is ready. This member lacks the space
// to apply that entry, so it relies on the leader's placement.
func (r *reseeder) copiesMayGo(holders []ident.MemberID) bool {
	replaced := len(holders) > 0 && !slices.Contains(holders, r.m.opts.Self)
	return r.compacted || replaced
}

// logMayGo reports whether the log of o, which is nil for a closed replica, may be deleted along with the state. A
// quarantined replica never truncates its log, so nothing else would free that space. A sound replica does, and a
// placeholder needs its log to vote.
func logMayGo(o *Opening) bool {
	return o == nil || o.Quarantine != nil && !o.Store.IsStandIn()
}

// maxEntryBytes returns replica.Options.MaxEntryBytes for the given log and store.
//
// While the state is a placeholder, the log is never truncated. If it could grow freely, the leader's backlog
// would permanently consume the space that was freed for the snapshot. It is therefore limited to the space
// that a transfer sets aside for entries.
func (m *Maintainer) maxEntryBytes(log *wal.Log, store *state.Store) int64 {
	allowed := int64(m.opts.Space.EntryRoom())
	if !store.IsStandIn() || allowed == 0 {
		return 0
	}
	stored := log.BytesFrom(store.Position().Applied.Index + 1)
	return max(allowed-stored, 1)
}

// giveUp closes the replica and deletes the state of gen, and optionally the shard replicas and the log. If the log
// stays, and o is non-nil and still readable, the state is replaced by a placeholder with only the position and the
// roster, so that the replica can keep voting. A crash leaves the old data, the placeholder, or data that does not open,
// which is reseeded like any corrupt data.
//
// It writes nothing before it has deleted everything, because the disk may have no space at all.
func (r *reseeder) giveUp(o *Opening, gen datadir.Generation, withCopies, withLog bool) error {
	m, dir := r.m, r.m.files.StateDir(gen)

	// The position is read once the replica has stopped, so that the placeholder covers every applied entry. The next
	// opening raises the commit index to it.
	var at state.Position
	var roster []byte
	_, err := m.closeReplica(func(*wal.Log) error {
		// The state may be a placeholder already, whose views have no position.
		at = o.Store.Position()

		view := o.Store.NewView()
		value, _, err := view.Get(entity.RosterKey())
		roster = bytes.Clone(value)
		if errors.Join(err, view.Close()) != nil {
			roster = nil
		}
		return nil
	})
	if err != nil {
		return err
	}

	err = m.files.Empty(dir)
	if withCopies {
		err = errors.Join(err, m.opts.Copies.GiveUp())
	}
	if withLog {
		return errors.Join(err, m.files.Empty(m.files.LogDir(gen)), m.decision.loseLog())
	}
	if err != nil || roster == nil {
		return err
	}

	return state.Create(state.Options{FS: m.opts.FS, Dir: dir, Foreground: m.opts.Foreground}, at, func(b *state.Batch) error {
		b.StandIn()
		b.Set(entity.RosterKey(), roster)
		return nil
	})
}

// dispensable runs on the leader, and reports whether, without asker, a majority has all data and every shard
// has a replica. Members with a pending reseed do not count. A member marks its reseed as pending before it
// asks, and the others are probed afterwards, so two members can never rely on each other.
func (s *supplier) dispensable(ctx context.Context, now replica.Status, asker ident.MemberID) bool {
	sound := map[ident.MemberID]bool{s.opts.Self: s.current.Sound() != nil}
	for _, x := range s.opts.Cluster.Roster().Members {
		matters := x.Role != membership.RoleNonVoter || x.HoldShards
		if matters && x.ID != asker && now.ProgressOf(x.ID).Follows() {
			reply, err := s.opts.Cluster.Probe(ctx, x.GRPCAddr)
			sound[x.ID] = err == nil && reply.ID == x.ID && reply.Leader == s.opts.Self && !reply.Quarantined && !reply.Reseeds
		}
	}
	return membership.QuorumOf(now.Conf, func(id ident.MemberID) bool {
		return sound[id] && (id == s.opts.Self || now.ProgressOf(id).Match >= now.Commit)
	}).Reached() && s.opts.Copies.Covered(sound, now.First)
}
