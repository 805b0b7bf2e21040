package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"log/slog"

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

// tidy deletes the part of a snapshot that did not fit, and what earlier quarantines kept.
func (r *reseeder) tidy() error {
	r.endFetch()
	_, err := r.m.ClearKept()
	return err
}

// makeRoom gives up the state if a snapshot fits in its place and the leader permits that. The copies of shards go too if that is
// necessary, and the leader's log can no longer update them. need is the free space for the snapshot; 0: it is estimated. If the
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
	withCopies := r.compacted && disk.FreeBytes+own < need
	if withCopies {
		own += opts.Copies.Bytes()
	}
	if reply.StateBytes == 0 || o != nil && o.Store.IsStandIn() { // A leader of an earlier release confirms nothing.
		own = 0
	}
	if own == 0 || disk.FreeBytes+own < need {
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
	for _, x := range s.opts.Cluster.Roster().Core() {
		if x.ID != asker && now.ProgressOf(x.ID).Follows() {
			reply, err := s.opts.Cluster.Probe(ctx, x.GRPCAddr)
			sound[x.ID] = err == nil && reply.ID == x.ID && reply.Leader == s.opts.Self && !reply.Quarantined && !reply.Reseeds
		}
	}
	return membership.QuorumOf(now.Conf, func(id ident.MemberID) bool {
		return sound[id] && (id == s.opts.Self || now.ProgressOf(id).Match >= now.Commit)
	}).Reached() && s.opts.Copies.Covered(sound, now.First)
}
