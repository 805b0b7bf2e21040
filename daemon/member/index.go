package member

import (
	"context"
	"log/slog"
	"time"

	"github.com/tidaldb/tidal/daemon/apply"
	"github.com/tidaldb/tidal/daemon/beat"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/consensus"
	"github.com/tidaldb/tidal/daemon/lifecycle"
)

const (
	// indexEvery is how often the leader checks whether the search indexes are behind.
	indexEvery = 500 * time.Millisecond
	// indexQuiet is how long no client must have written until the steps are large. Writes behind a step wait for it.
	indexQuiet = time.Second
	// While clients write, a step has indexFew items. If a commit is slow anyway, as between regions, the step has one item
	// for each indexItemTime of it. So the index grows by about 1,000 items per second or more, up to commits of 128 ms.
	indexFew      = 16
	indexItemTime = 500 * time.Microsecond
)

// indexStep returns the number of items for the next index record. No client has written for the time quiet, and an index
// record takes the time commit until it is applied.
func indexStep(quiet, commit time.Duration) uint64 {
	if quiet >= indexQuiet {
		return apply.StepItems
	}
	return uint64(min(max(commit/indexItemTime, indexFew), apply.StepItems))
}

// indexer has all members do what is left for the search indexes, while this member leads.
type indexer struct {
	leads func() *lifecycle.Opening // nil: this member does not lead
	log   *slog.Logger

	// writes is the number of entries of clients that the replica had answered at the last check, and wrote is when it changed.
	writes uint64
	wrote  time.Time
}

// run appends index records, one after the other, until ctx ends.
func (x *indexer) run(ctx context.Context, b beat.Beat) {
	pulse := b.Every(indexEvery)
	defer pulse.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-pulse.C:
			pulse.Took()
		}
		var last, before time.Duration // of two records, because one may have waited for a large write
		for {
			applied := x.next(indexStep(x.quiet(), min(last, before)))
			start := time.Now()
			if applied == nil || applied(ctx) != nil {
				break // nothing is left, or this member does not lead, or it stops
			}
			last, before = time.Since(start), last
			select { // half of the time is for other writes, and for members that are behind
			case <-ctx.Done():
				return
			case <-time.After(last):
			}
		}
	}
}

// quiet returns for how long no client has written at this member as the leader.
func (x *indexer) quiet() time.Duration {
	if o := x.leads(); o != nil && o.Quarantine == nil {
		if writes, _, _ := o.Replica.Load(); writes != x.writes {
			x.writes, x.wrote = writes, time.Now()
		}
	}
	return time.Since(x.wrote)
}

// next appends a record that makes all members index at most so many items, and merge postings. applied waits until this member has applied it;
// nil: there was nothing to append.
func (x *indexer) next(items uint64) (applied func(context.Context) error) {
	o := x.leads()
	if o == nil || o.Quarantine != nil {
		return nil
	}
	view := o.Replica.View()
	defer view.Close()
	if behind, err := apply.Behind(view); err != nil || !behind {
		return nil // an error stops the replica too, and is reported there
	}
	wait, err := o.Replica.Begin(command.EncodeWrite(command.Write{Records: []command.Record{command.Index{Most: items}}}), consensus.AckQuorum)
	if err != nil {
		x.log.Debug("index record not appended", slog.Any("err", err))
		return nil
	}
	return func(ctx context.Context) error {
		_, err := wait(ctx)
		return err
	}
}
