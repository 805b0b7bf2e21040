package data

import (
	"context"
	"errors"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/beat"
	"github.com/tidaldb/tidal/daemon/query"
)

// This file lets a read wait for what it must not lack. It has neither a view nor a core meanwhile, and each attempt has the whole time
// that shards get.

const (
	// A read looks at the index after firstIndexPoll, and then half as often each time, down to once in lastIndexPoll.
	firstIndexPoll, lastIndexPoll = 2 * time.Millisecond, 100 * time.Millisecond
	// A read gives up waiting when a part of its time is left, so that the client learns what it has waited for.
	reserveParts, maxReserve = 10, 250 * time.Millisecond

	// buildingPoll is how long an exact feed waits after errBuilding.
	buildingPoll = 50 * time.Millisecond
)

// errBuilding ends the read of an exact feed while a panel of users is being built.
var errBuilding = errors.New("the panel of users is being built")

// mayBuild reports whether waiting gives all parts their panels. It does not beside an earlier version. The read has then considered all
// items, and programs must work during an upgrade.
func (p *partSet) mayBuild() bool { return p.shards == nil || !p.shards.former }

// copiesBehindError wraps the *ShardUnavailableError of shards whose holders seem to be well, so that they may yet reach an index.
type copiesBehindError struct {
	error
	index uint64
}

func (e *copiesBehindError) Unwrap() error { return e.error }

// areOnlyBehind reports whether each shard that has not responded has a holder that is neither silent nor stuck.
func (s *scatter) areOnlyBehind() bool {
	for _, number := range s.unavailable() {
		if holders := s.owner.holders(s.placement, number, 0); len(holders) == 0 || holders[0].doubtful() {
			return false
		}
	}
	return true
}

// readWaiting is readParts, but waits for the panel of users and for the items that are pending when the read arrives, if it needs them.
// A client that names the index of its write also waits for copies of shards that are behind.
// Errors: those of readParts. That is a *query.IndexBehindError if the deadline of ctx comes first.
func (d *Data) readWaiting(ctx context.Context, how plan, run func(partSet) error) (Reflected, []api.UnavailableShard, error) {
	var backlog query.Backlog
	isWaiting, namesWrite := false, how.MinIndex > 0
	attempt := func(p partSet) (err error) {
		// Copies of shards index the items of a write when they apply it. They fall behind only for a change of the settings and for the
		// removal of long texts, so a read of shards waits until they have caught up.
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

		_, isBehind := errors.AsType[*query.IndexBehindError](err)
		if copies, ok := errors.AsType[*copiesBehindError](err); ok {
			// The target stays, or a copy with a steady lag would never reach it.
			err, isBehind, how.awaited = copies.error, namesWrite, copies.index
		}
		if !isBehind {
			return ref, missing, err
		}

		if !isWaiting {
			isWaiting = true
			// The leader need not confirm each attempt.
			how.Linearizable, how.MaxLag, how.MinIndex = false, 0, max(how.MinIndex, ref.AppliedIndex, ref.fresh)
			continue // The next attempt notes the backlog, which must not grow meanwhile.
		}
		if !sleepBefore(ctx, began, pause) {
			return ref, missing, err
		}
		pause = min(2*pause, lastIndexPoll)
	}
}

// sleepBefore pauses a read that began at a time. It reports false once only the reserve of its time is left.
func sleepBefore(ctx context.Context, began time.Time, pause time.Duration) bool {
	if deadline, ends := ctx.Deadline(); ends {
		pause = min(pause, time.Until(deadline)-min(deadline.Sub(began)/reserveParts, maxReserve))
	}
	return pause > 0 && beat.Sleep(ctx, pause)
}
