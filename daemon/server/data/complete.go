package data

import (
	"context"
	"errors"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/query"
)

// This file lets a read wait until its result can be complete. While waiting, the read holds neither a view
// nor a core, and each attempt gets the full shard deadline.

const (
	// A read polls the index with exponential backoff from firstIndexPoll to lastIndexPoll.
	firstIndexPoll, lastIndexPoll = 2 * time.Millisecond, 100 * time.Millisecond
	// A read stops waiting shortly before its deadline, so that the client gets an error that explains the
	// wait.
	reserveParts, maxReserve = 10, 250 * time.Millisecond

	// buildingPoll is how long an exact feed waits after errBuilding.
	buildingPoll = 50 * time.Millisecond
)

// errBuilding aborts an exact feed while a user panel is being built.
var errBuilding = errors.New("the panel of users is being built")

// copiesBehindError wraps a *ShardUnavailableError for shards whose replicas appear healthy, and so may still
// catch up to index.
type copiesBehindError struct {
	error
	index uint64
}

func (e *copiesBehindError) Unwrap() error { return e.error }

// areOnlyBehind reports whether every unavailable shard has a holder that is neither unresponsive nor stuck,
// and so should eventually catch up.
func (s *scatter) areOnlyBehind() bool {
	for _, number := range s.unavailable() {
		if holders := s.owner.holders(s.placement, number, 0); len(holders) == 0 || holders[0].doubtful() {
			return false
		}
	}
	return true
}

// readWaiting is like readParts, but waits, if necessary, for the user panel and for the items that were
// pending when the read arrived. If the client passes the index of its write, it also waits for lagging shard
// replicas. If the shards have used other settings than this member, it repeats the read. It returns a
// *query.IndexBehindError if indexing does not catch up before ctx's deadline.
func (d *Data) readWaiting(ctx context.Context, how plan, run func(partSet) error) (Reflected, []api.UnavailableShard, error) {
	var backlog query.Backlog
	var patience settingsPatience
	isWaiting, namesWrite := false, how.MinIndex > 0
	attempt := func(p partSet) (err error) {
		// Shard replicas index items as they apply each write. They fall behind only after a settings change
		// or the removal of long texts, so a sharded read waits until they have fully caught up.
		if !isWaiting || p.shards != nil {
			return run(p)
		}

		var unindexed uint64
		backlog, unindexed, err = query.BacklogOf(p.view, p.c, backlog)
		if err == nil && unindexed > 0 {
			err = &query.IndexBehindError{Unindexed: unindexed}
		}
		if err != nil {
			return err
		}
		p.hasWaited = true
		return run(p)
	}

	for began, pause := time.Now(), firstIndexPoll; ; {
		ref, missing, err := d.readParts(ctx, how, attempt)
		if errors.Is(err, errBuilding) {
			if !beat.Sleep(ctx, buildingPoll) {
				return ref, missing, context.Cause(ctx)
			}
			continue
		}

		if changed, ok := errors.AsType[*settingsChangedError](err); ok {
			if !patience.lasts(changed) || !sleepBefore(ctx, began, pause) {
				return ref, missing, changed.error
			}
			pause = min(2*pause, lastIndexPoll)
			continue
		}

		_, isBehind := errors.AsType[*query.IndexBehindError](err)
		if copies, ok := errors.AsType[*copiesBehindError](err); ok {
			// Keep the same target, or a replica with a steady lag would never reach it.
			err, isBehind, how.awaited = copies.error, namesWrite, copies.index
		}
		if !isBehind {
			return ref, missing, err
		}

		if !isWaiting {
			isWaiting = true
			// The leader need not confirm each attempt.
			how.Linearizable, how.MaxLag, how.MinIndex = false, 0, max(how.MinIndex, ref.AppliedIndex, ref.fresh)
			continue // Retry immediately, to record the backlog before it grows.
		}
		if !sleepBefore(ctx, began, pause) {
			return ref, missing, err
		}
		pause = min(2*pause, lastIndexPoll)
	}
}

// sleepBefore pauses a read that started at began. It returns false once only the read's reserve time is
// left.
func sleepBefore(ctx context.Context, began time.Time, pause time.Duration) bool {
	if deadline, ends := ctx.Deadline(); ends {
		pause = min(pause, time.Until(deadline)-min(deadline.Sub(began)/reserveParts, maxReserve))
	}
	return pause > 0 && beat.Sleep(ctx, pause)
}
