package member

import (
	"context"
	"log/slog"
	"runtime"
	"time"

	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/datadir/space"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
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
	// indexPatience is how long items may arrive faster than they are indexed. Then the steps become twice as large.
	indexPatience = 5 * time.Minute
)

// indexPace chooses the sizes of index records, from the first one until nothing is left. The zero indexPace is at the first one.
type indexPace struct {
	commits [2]time.Duration // of the last two records, because one may have waited for a large write
	doubled uint             // how often patience has ended

	// So many items were left at the time since.
	left  uint64
	since time.Time
}

// applied notes a record that took the time commit until it was applied, and how many items were left before it.
func (p *indexPace) applied(now time.Time, commit time.Duration, left uint64) {
	p.commits = [2]time.Duration{commit, p.commits[0]}
	if now.Sub(p.since) < indexPatience {
		return
	}
	if !p.since.IsZero() && left > p.left && indexFew<<p.doubled < apply.StepItems {
		p.doubled++
	}
	p.left, p.since = left, now
}

// step returns the number of items for the next record. No client has written for the time quiet.
func (p *indexPace) step(quiet time.Duration) uint64 {
	if quiet >= indexQuiet {
		return apply.StepItems
	}
	few := max(uint64(min(p.commits[0], p.commits[1])/indexItemTime), indexFew)
	return min(few<<p.doubled, apply.StepItems)
}

// indexer has all members do what is left for the search indexes and of deleted collections, while this member leads.
type indexer struct {
	leads func() *lifecycle.Opening // nil: this member does not lead
	disk  func() space.Disk
	log   *slog.Logger

	// writes is the number of entries of clients that the replica had answered at the last check, and wrote is when it changed.
	writes uint64
	wrote  time.Time

	swept bool // the last record was a sweep
}

// run appends index records, one after the other, until ctx ends.
func (x *indexer) run(ctx context.Context, b beat.Beat) {
	for range b.Ticks(ctx, indexEvery) {
		var pace indexPace
		for {
			applied, left := x.next(pace.step(x.quiet()))
			start := time.Now()
			if applied == nil || applied(ctx) != nil {
				break // nothing is left, or this member does not lead, or it stops
			}
			commit := time.Since(start)
			pace.applied(start, commit, left)
			// Half of the time is for other writes, and for members that are behind.
			if x.hasNoRival() {
				commit = 0
			}
			if !beat.Sleep(ctx, commit) {
				return
			}
		}
	}
}

// hasNoRival reports whether no client writes, no other member has to keep up, and reads have another core.
func (x *indexer) hasNoRival() bool {
	o := x.leads()
	isAlone := o != nil && o.Quarantine == nil && len(o.Replica.Status().Progress) == 0
	return isAlone && runtime.GOMAXPROCS(0) > 1 && x.quiet() >= indexQuiet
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

// next appends a record that makes all members index at most so many items, and merge postings; or, in turns with
// that, one that makes them sweep deleted collections for about as long. applied waits until this member has applied it;
// nil: there was nothing to append. left is about how many items are not indexed yet.
func (x *indexer) next(items uint64) (applied func(context.Context) error, left uint64) {
	o := x.leads()
	if o == nil || o.Quarantine != nil {
		return nil, 0
	}
	view := o.Replica.View()
	defer view.Close()
	behind, err := apply.Behind(view)
	if err == nil && behind {
		left, err = apply.Unindexed(view)
	}
	var sweeps int
	if err == nil {
		sweeps, err = apply.Sweeps(view)
	}
	if err != nil || !behind && sweeps == 0 {
		return nil, 0 // an error stops the replica too, and is reported there
	}
	var record command.Record = command.Index{Most: min(items, x.disk().ItemsAtOnce())}
	if x.swept = sweeps > 0 && (!behind || !x.swept); x.swept {
		record = command.Sweep{Most: items * apply.SweepKeysPerItem}
	}
	wait, err := o.Replica.Begin(command.EncodeWrite(command.Write{Records: []command.Record{record}}), consensus.AckQuorum)
	if err != nil {
		x.log.Debug("index record not appended", slog.Any("err", err))
		return nil, 0
	}
	return func(ctx context.Context) error {
		_, err := wait(ctx)
		return err
	}, left
}
