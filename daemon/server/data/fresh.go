package data

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
)

// This file implements bounded staleness reads. The only proof of freshness is a completed linearizable read,
// after which the state includes every write acknowledged before that read started. The start is measured
// locally, before the request is sent, so a late response, a pause or a slow apply can only make the proof
// look older. Heartbeats prove nothing, because they may have been delayed.

const (
	// A member renews its confirmation at intervals of renewEvery, until renewFor has passed since its last
	// bounded staleness read.
	renewEvery = time.Second
	renewFor   = 10 * time.Minute
)

// confirmation records that replica has applied index, and therefore every write acknowledged before began.
type confirmation struct {
	replica Replica // A replica that is opened later may have an older state.
	began   time.Time
	index   uint64
}

// age returns the time since c.began by the monotonic or the wall clock, whichever is greater, because the
// monotonic clock stops while a machine is suspended.
func (c *confirmation) age() time.Duration {
	return max(time.Since(c.began), time.Since(c.began.Round(0)))
}

// freshness is the state shared by bounded staleness reads.
type freshness struct {
	latest atomic.Pointer[confirmation] // nil until the first confirmation
	used   atomic.Bool                  // a bounded read has arrived since KeepFresh last looked
	wanted chan struct{}                // wakes KeepFresh; capacity 1
}

// awaitFresh returns an index that r has applied and that includes every write acknowledged more than maxLag
// before the call. If no quorum confirms one in time, it returns an *api.Problem with api.CodeTooStale.
func (d *Data) awaitFresh(ctx context.Context, r Replica, maxLag time.Duration) (uint64, error) {
	f := &d.freshness
	f.used.Store(true)
	c := f.latest.Load()
	known := c != nil && c.replica == r
	if !known || c.age() > min(maxLag/2, 2*renewEvery) {
		beat.Wake(f.wanted)
	}
	if known && c.age() <= maxLag {
		return c.index, nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, d.opts.QuorumTimeout, ErrQuorumTimeout)
	defer cancel()
	index, err := f.confirm(ctx, r)
	if errors.Is(err, ErrQuorumTimeout) {
		return 0, api.NewProblem(api.CodeTooStale, fmt.Sprintf("%s is cut off or behind, and may lack writes that are older than max_lag (%s); ask another member", d.name, maxLag.Round(time.Microsecond)))
	}
	return index, err
}

// confirm performs a linearizable read, records the confirmation, and returns its index.
func (f *freshness) confirm(ctx context.Context, r Replica) (uint64, error) {
	began := time.Now()
	index, err := r.ReadIndex(ctx)
	if err != nil {
		return 0, err
	}
	if err := r.WaitApplied(ctx, index); err != nil {
		return 0, err
	}
	f.latest.Store(&confirmation{r, began, index}) // Overwriting a newer confirmation costs at most an extra round trip.
	return index, nil
}

// KeepFresh renews the confirmation in the background so that reads with a MaxLag need no round trip. It goes
// idle when there are no such reads, and returns when ctx is done.
func (d *Data) KeepFresh(ctx context.Context) {
	f := &d.freshness
	var until time.Time
	var due <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-f.wanted:
		case <-due:
		}
		if r, err := d.opts.Replica(); err == nil {
			_, _ = f.confirm(ctx, r) // On failure the old confirmation expires, and reads report the error.
		}
		if f.used.Swap(false) {
			until = time.Now().Add(renewFor)
		}
		due = nil
		if time.Now().Before(until) {
			due = time.After(renewEvery)
		}
	}
}
