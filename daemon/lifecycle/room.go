package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/membership"
	"github.com/tidaldb/tidal/daemon/replica"
	"github.com/tidaldb/tidal/daemon/snapshot"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/wal"
)

// starved reports whether the replica is behind its leader, and has no room for the entries that it lacks.
func (r *reseeder) starved() bool {
	s, _ := r.m.Status()
	return r.m.opts.Space.Now().Exhausted && s.Replica.LeaderLast > s.Replica.Last
}

// room returns the value of snapshot.Request.Room before a transfer has begun.
func (r *reseeder) room() uint64 {
	disk, reserve := r.m.opts.Space.Now(), r.m.opts.Space.FollowingRoom()
	if disk.TotalBytes == 0 {
		return 0
	}
	return max(disk.FreeBytes, reserve+1) - reserve
}

// tidy deletes the part of a snapshot that did not fit, and what earlier quarantines kept.
func (r *reseeder) tidy() error {
	r.endFetch()
	_, err := r.m.ClearKept()
	return err
}

// makeRoom gives up the state if a snapshot fits in its place and the leader permits that. The copies of shards go too if that is
// necessary, see copiesMayGo. need is the free space for the snapshot; 0: it is estimated. If the
// snapshot would not fit anyway, the data stays, and the error is a *snapshot.NoRoomError.
func (r *reseeder) makeRoom(ctx context.Context, leader source, need uint64) error {
	m, opts := r.m, &r.m.opts
	tidied := r.tidy()
	reply, probed := opts.Cluster.Probe(ctx, leader.Addr)
	gen, _, err := m.files.Current()
	dir := m.files.StateDir(gen)
	size, measured := m.files.SizeOf(dir)
	if err := errors.Join(tidied, probed, err, measured); err != nil {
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
	nothingLeft := o != nil && o.Store.IsStandIn() && (!withCopies || opts.Copies.Bytes() == 0)
	if reply.StateBytes == 0 || nothingLeft { // A leader of an earlier release confirms nothing.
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
	m.log.Warn("state given up to make room for a snapshot", slog.Uint64("bytes", own), slog.Bool("with_copies", withCopies))
	err = r.giveUp(o, dir)
	if withCopies {
		err = errors.Join(err, opts.Copies.GiveUp())
	}
	opts.Space.Measure()
	r.barrier = nil
	m.Open(nil)
	if now, _ := m.Positions(); now != nil {
		opts.Network.Opened(leader.ID, now)
	}
	return err
}

// reportLack tells the leader that this member waits for a smaller snapshot, so that it gives back the space of deleted data. An open
// replica reports its full disk in its responses. A closed one can only ask for a snapshot that does not fit.
func (r *reseeder) reportLack(ctx context.Context, leader source) {
	if _, err := snapshot.Needed(ctx, leader, snapshot.Request{Always: true, Room: r.room()}); err != nil {
		r.m.log.Debug("lack of room not reported", slog.Any("err", err)) // The next attempt reports it again.
	}
}

// unblock is makeRoom for a quarantined replica whose disk does not even take the file of its reseed. Nothing else would ever free
// that disk: the replica can neither be opened again nor apply deletions.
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

// copiesMayGo reports whether the copies of shards may be given up. holders are the members that the leader's placement names; a
// leader of an earlier release sends none.
//
// A copy that the log can still update protects its shard against the loss of a disk. So it stays until the placement has dropped it,
// which happens only when its replacement is ready. This member has no room to apply that entry, and therefore asks the leader.
func (r *reseeder) copiesMayGo(holders []ident.MemberID) bool {
	replaced := len(holders) > 0 && !slices.Contains(holders, r.m.opts.Self)
	return r.compacted || replaced
}

// maxEntryBytes returns the value of replica.Options.MaxEntryBytes for a log and its state.
//
// The log of a stand-in is never shortened. If it could grow, the leader's backlog would take the space that the state has left for
// the snapshot, and no deletion would free it again. So it gets only the space that a transfer leaves for entries.
func (m *Maintainer) maxEntryBytes(log *wal.Log, store *state.Store) int64 {
	allowed := int64(m.opts.Space.EntryRoom())
	if !store.IsStandIn() || allowed == 0 {
		return 0
	}
	stored := log.BytesFrom(store.Position().Applied.Index + 1)
	return max(allowed-stored, 1)
}

// giveUp closes the replica and deletes its state in dir. If o, which may be nil, can still be read, a stand-in with the position and the
// roster takes the place of the state, so that the replica continues to vote. After a crash the directory has the old state, the
// stand-in, or a state that does not open, which a reseed replaces like any damaged one.
func (r *reseeder) giveUp(o *Opening, dir string) error {
	var at state.Position
	var roster []byte
	if o != nil {
		view := o.Store.NewView()
		value, _, err := view.Get(entity.RosterKey())
		at, roster = view.Position(), append(roster, value...)
		if errors.Join(err, view.Close()) != nil {
			roster = nil
		}
	}
	_, err := r.m.closeReplica(func(log *wal.Log) error { return r.commitInLog(log, o.Replica.Status().Applied) })
	if err == nil {
		err = r.m.files.Empty(dir)
	}
	if err != nil || roster == nil {
		return err
	}
	return state.Create(state.Options{FS: r.m.opts.FS, Dir: dir, Foreground: r.m.opts.Foreground}, at, func(b *state.Batch) error {
		b.StandIn()
		b.Set(entity.RosterKey(), roster)
		return nil
	})
}

// dispensable reports, on the leader, whether a majority has everything and each shard has a copy without asker. A member with a pending
// reseed does not count. Its reseed is pending before it asks and is probed after the other has asked, so two members never count on
// each other.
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
