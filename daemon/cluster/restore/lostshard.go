package restore

import (
	"context"
	"errors"
	"fmt"
	"strings"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/base/ident"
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
// reset, or is old enough that the log after it contains all of the shard's writes. If it predates a recovery, it
// must also have no write that the recovery lost.
func planLoss(backups []backup.Backup, segments []archive.Segment, loss shard.Loss) (archive.Plan, error) {
	if len(backups) == 0 {
		return archive.Plan{}, unfit("the store has no backups")
	}

	s, ours, reached := loss.Shard(), false, uint64(0)
	var forked error // why the oldest backup that a recovery rules out is unusable
	for _, b := range backups {
		if b.ClusterID != loss.Cluster {
			continue
		}
		ours = true
		if b.Index > s.Begin().Index && (b.Index < s.First.Index || len(b.Part(shardPart(loss.Number))) == 0) {
			continue
		}
		if err := checkFork(b, loss); err != nil {
			forked = err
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
		if _, isEarlier := earlierHistory(b, loss); isEarlier {
			// The last segment may go on with writes that the recovery lost.
			p.Range.LastIndex = max(b.Index, loss.Needs())
		}
		return p, nil
	}

	switch {
	case !ours:
		return archive.Plan{}, unfit("the store has backups of cluster %s, and this is cluster %s", backups[0].ClusterID, loss.Cluster)
	case reached == 0 && forked != nil:
		return archive.Plan{}, forked
	case reached == 0:
		return archive.Plan{}, unfit("no backup in the store has shard %d as it began at index %d", loss.Number, s.First.Index)
	}
	return archive.Plan{}, unfit("there is a gap: the store has shard %d up to index %d, and the logs of the members that respond continue only a copy at index %d or later",
		loss.Number, reached, loss.Needs())
}

// earlierHistory returns the history in b's description, and whether it differs from the cluster's. That description
// has the cluster id, followed after a recovery by the epoch and the nonce. Backups of version 0.1.0 have none.
func earlierHistory(b backup.Backup, loss shard.Loss) (h ident.History, isEarlier bool) {
	suffix, isNamed := strings.CutPrefix(b.History, b.ClusterID)
	if !isNamed {
		return h, false
	}

	if suffix != "" {
		if _, err := fmt.Sscanf(suffix, "%08x%016x", &h.Epoch, &h.Nonce); err != nil {
			return ident.History{}, false // Create checks the history in the data itself.
		}
	}
	return h, h.String() != loss.History
}

// checkFork returns an *UnfitError if b predates a recovery, and the members' logs cannot continue it.
func checkFork(b backup.Backup, loss shard.Loss) error {
	h, isEarlier := earlierHistory(b, loss)
	if !isEarlier {
		return nil
	}

	fork, ok := loss.Lineage.ForkFrom(h)
	switch {
	case !ok:
		return unfit("backup %s is of history %s, and the members' logs do not lead from that to the cluster's history %s", b.Short(), h, loss.History)
	case loss.Needs() > fork:
		return unfit("backup %s predates the recovery at index %d, and shard %d needs a copy at index %d or later", b.Short(), fork, loss.Number, loss.Needs())
	case b.Index >= loss.Needs() && !loss.Lineage.Continues(h, ident.EntryID{Term: b.Term, Index: b.Index}):
		return unfit("backup %s has writes that the recovery at index %d lost, and the store has no suitable earlier backup", b.Short(), fork)
	}
	return nil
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
	if err := r.isContinued(); err != nil {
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

// isContinued returns an error unless the members' logs continue the replayed data. After a recovery, the same
// indexes can refer to different entries.
func (r *lostReplay) isContinued() error {
	view := r.replicated.NewView()
	roster, err := apply.Roster(view)
	if err := errors.Join(err, view.Close()); err != nil {
		return err
	}

	last := r.store.Position().Applied
	if roster.History.String() != r.loss.History && !r.loss.Lineage.Continues(roster.History, last) {
		return unfit("it is of history %s, and the cluster's history %s does not continue its entry %s", roster.History, r.loss.History, last)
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
