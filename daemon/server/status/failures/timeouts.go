package failures

import (
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/journal"
)

// timeouts finds the periods in which most of the writes that reach the leader time out.
//
// It is Kadane's maximum subarray algorithm, where a timeout counts as +1 and any other write as -1. A period begins
// with a timeout, is dropped when its sum falls to zero, and ends where its sum is highest.
type timeouts struct {
	startedAt time.Time // when the first write that timed out arrived; zero if there is no period
	firstAt   time.Time // when that write timed out
	peakAt    time.Time // when the sum was highest

	sum, peak int64
	succeeded uint64 // the total of the other writes, at the last timeout

	// confirmed is the part of the period during which this member is known to have been the leader, once that is long
	// enough to be an outage.
	confirmed *api.Outage
}

// fail counts a timeout. succeeded is the total number of writes that have not failed since the member started.
func (t *timeouts) fail(now time.Time, w Write, succeeded uint64) {
	t.sum -= int64(succeeded - t.succeeded)
	t.succeeded = succeeded

	// A confirmed period is left for tick to end.
	if t.confirmed == nil && (t.startedAt.IsZero() || t.sum <= 0) {
		*t = timeouts{startedAt: now.Add(-w.Took), firstAt: now, succeeded: succeeded}
	}

	t.sum++
	if t.sum > t.peak {
		t.peak = t.sum
		t.peakAt = now
	}
}

// tick returns the event for an outage that has ended, or nil.
func (t *timeouts) tick(now time.Time, leads bool) journal.Fact {
	if t.startedAt.IsZero() {
		return nil
	}
	if !leads {
		return t.end()
	}

	// The timeouts themselves must span an outage. A leader that wakes from a freeze fails all its waiting writes at
	// once, although another member may have taken over long ago.
	if t.peakAt.Sub(t.firstAt) > api.ShortestOutage {
		t.confirmed = &api.Outage{
			StartedAt:  t.startedAt.UTC().Truncate(time.Millisecond),
			DurationMS: t.peakAt.Sub(t.startedAt).Milliseconds(),
			Cause:      api.OutageTimeouts,
			Members:    []string{},
		}
	}

	if now.Sub(t.peakAt) > api.ShortestOutage {
		return t.end()
	}
	return nil
}

// end closes the period, and returns its event if it was an outage.
func (t *timeouts) end() journal.Fact {
	confirmed := t.confirmed
	*t = timeouts{}
	if confirmed == nil {
		return nil
	}
	return journal.WritesTimedOut(*confirmed)
}
