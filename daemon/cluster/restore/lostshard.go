package restore

import (
	"context"
	"errors"
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/replication/apply/feeder"
	"github.com/tidaldb/tidal/daemon/state"
)

// UnfitError explains why a backup store cannot restore a lost shard with all its writes.
type UnfitError struct{ Reason string }

func (e *UnfitError) Error() string { return e.Reason }

func unfit(format string, args ...any) error { return &UnfitError{fmt.Sprintf(format, args...)} }

// LostShard rebuilds one replica of a lost shard for a running cluster. Unlike a restored cluster, the
// replica keeps its log indexes, so that a member can catch it up from the logs like any stale replica.
type LostShard struct {
	// Plan holds the backup, and only the segments needed to reach the cluster's logs.
	Plan archive.Plan

	loss shard.Loss
	from backup.Store
}

// OpenLostShard finds the newest backup in from that can rebuild the shard described by loss. It returns an
// *UnfitError if there is none.
func OpenLostShard(ctx context.Context, from backup.Store, loss shard.Loss) (*LostShard, error) {
	c, err := backup.Scan(ctx, from)
	if err != nil {
		return nil, err
	}
	segments, err := archive.List(ctx, from)
	if err != nil {
		return nil, err
	}
	plan, err := planLoss(c.All(), segments, loss)
	if err != nil && len(c.Damaged) > 0 { // The corrupt backup may be the one with the shard, and another store may have it intact.
		return nil, fmt.Errorf("%w; without it, %s", &c.Damaged[0], err.Error())
	}
	if err != nil {
		return nil, err
	}
	return &LostShard{Plan: plan, loss: loss, from: from}, nil
}

// planLoss picks the newest usable backup. A backup is usable if it contains the shard as last created or
// reset, or is old enough that the log after it contains all of the shard's writes.
func planLoss(backups []backup.Backup, segments []archive.Segment, loss shard.Loss) (archive.Plan, error) {
	if len(backups) == 0 {
		return archive.Plan{}, unfit("the store has no backups")
	}
	s, ours, reached := loss.Shard(), false, uint64(0)
	for _, b := range backups {
		if b.ClusterID != loss.Cluster {
			continue
		}
		ours = true
		if b.Index > s.Begin().Index && (b.Index < s.First.Index || len(b.Part(shardPart(loss.Number))) == 0) {
			continue
		}
		p, _ := archive.Continue(b, segments)
		reached = max(reached, p.Range.LastIndex)
		if p.Range.LastIndex < loss.Needs() {
			continue
		}
		needed := 0
		for p.Range.LastIndex = b.Index; p.Range.LastIndex < loss.Needs(); needed++ {
			p.Range.LastIndex = p.Segments[needed].Last
		}
		p.Segments = p.Segments[:needed]
		return p, nil
	}
	switch {
	case !ours:
		return archive.Plan{}, unfit("the store has backups of cluster %s, and this is cluster %s", backups[0].ClusterID, loss.Cluster)
	case reached == 0:
		return archive.Plan{}, unfit("no backup in the store has shard %d as it began at index %d", loss.Number, s.First.Index)
	}
	return archive.Plan{}, unfit("there is a gap: the store has shard %d up to index %d, and the logs of the members that respond continue only a copy at index %d or later",
		loss.Number, reached, loss.Needs())
}

// Create durably builds the replica in o.Dir. It also restores the backup's replicated state into scratch,
// because only that determines which log records were void. progress is called with each index reached. The
// caller must remove scratch, and also o.Dir after an error.
//
// It returns an *UnfitError if the backup does not match the cluster, and a *backup.DamagedError if it is
// corrupt.
func (l *LostShard) Create(ctx context.Context, o state.Options, scratch string, progress func(index uint64)) error {
	if err := l.create(ctx, o, scratch, progress); err != nil {
		return fmt.Errorf("backup %s: %w", l.Plan.Backup.Short(), err)
	}
	return state.Inspect(o.FS, o.Dir, func(v *state.View) error { return apply.Scrub(v, nil) })
}

func (l *LostShard) create(ctx context.Context, o state.Options, scratch string, progress func(uint64)) (err error) {
	b := attempt{Backup: l.Plan.Backup, of: &Backup{from: l.from}}
	beside := o
	beside.Dir = scratch
	r := lostReplay{loss: l.loss, copy: feeder.Copy{Shard: l.loss.Number}}
	r.replicated, err = b.open(ctx, beside, b.stateFiles())
	if err != nil {
		return err
	}
	defer closing.Into(&err, r.replicated)
	if err := r.sameHistory(); err != nil {
		return err
	}
	r.machine, err = apply.New(r.replicated)
	if err != nil {
		return err
	}
	if s := l.loss.Shard(); b.Index > s.Begin().Index {
		r.store, err = b.open(ctx, o, b.Part(shardPart(l.loss.Number)))
	} else {
		empty := state.Position{Applied: s.Begin(), Conf: r.replicated.Position().Conf}
		if err := state.Create(o, empty, func(*state.Batch) error { return nil }); err != nil {
			return err
		}
		r.store, err = state.Open(o)
	}
	if err != nil {
		return err
	}
	defer closing.Into(&err, r.store)
	r.copy.Copy, err = apply.NewCopy(r.store)
	if err != nil {
		return err
	}
	log := &archive.LogReader{From: l.from, Base: b.Backup, Segments: l.Plan.Segments}
	err = log.Read(ctx, r.replicated.Position().Applied.Index, l.Plan.Range.LastIndex, ofRaft(func(entries []*pb.Entry) error {
		defer progress(entries[len(entries)-1].GetIndex())
		return r.apply(entries)
	}))
	if err != nil {
		return err
	}
	if err := r.sameShard(); err != nil {
		return err
	}
	_, err = r.store.Flush()
	return err
}

// lostReplay applies the log to the replicated state and the shard replica in lockstep.
type lostReplay struct {
	loss              shard.Loss
	replicated, store *state.Store
	machine           *apply.Machine
	copy              feeder.Copy
}

// sameHistory rejects a state from before a recovery, because the same indexes then refer to different
// entries.
func (r *lostReplay) sameHistory() error {
	view := r.replicated.NewView()
	roster, err := apply.Roster(view)
	if err := errors.Join(err, view.Close()); err != nil {
		return err
	}
	if was := roster.History.String(); was != r.loss.History {
		return unfit("it is of history %s, and the cluster has history %s since it was recovered", was, r.loss.History)
	}
	return nil
}

// sameShard returns an error if the shard has been reset since the member described it.
func (r *lostReplay) sameShard() error {
	view := r.replicated.NewView()
	p, err := apply.Placement(view)
	if err := errors.Join(err, view.Close()); err != nil {
		return err
	}
	if n := r.loss.Number; n > len(p.Shards) || p.Shards[n-1].First != r.loss.Shard().First {
		return unfit("its shard %d is not the one that began at index %d", n, r.loss.Shard().First.Index)
	}
	return nil
}

func (r *lostReplay) apply(entries []*pb.Entry) (err error) {
	if err := r.machine.Apply([]*apply.Run{{Entries: entries}}); err != nil {
		return err
	}
	view := r.replicated.NewView()
	defer closing.Into(&err, view)
	schemas, err := apply.LoadShardSchemas(view)
	if err != nil {
		return err
	}
	f := feeder.Feeder{Copies: []*feeder.Copy{&r.copy}, Placement: r.loss.Placement, Schemas: schemas}
	_, err = f.FeedFrom(view, entries) // A backup's shard is ahead of its state, so it may already include some of the entries.
	return err
}
