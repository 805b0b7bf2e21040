package runbooks

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
)

const (
	stallTick = 50 * time.Millisecond
	// leastStall is the shortest timer delay that counts as a stall. Shorter delays occur on any busy
	// machine.
	leastStall = 200 * time.Millisecond
	// mostStalls limits how many stalls are kept. The oldest are dropped first.
	mostStalls = 4096
	// stallAftermath is how long the members of a local cluster may need after a stall to find each other and elect a leader.
	stallAftermath = 5 * time.Second
)

// stalls detects periods in which this process did not run by measuring how late its timers fire, as jHiccup
// does. It is safe for concurrent use.
type stalls struct {
	mu    sync.Mutex
	due   time.Time // when the next tick is due; zero until measuring starts
	spans []stall
	total time.Duration
}

type stall struct{ from, to time.Time }

// watch measures until stop is called.
func (s *stalls) watch(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	s.tick(time.Now())

	var watching sync.WaitGroup
	watching.Go(func() {
		for client.Sleep(ctx, stallTick) == nil {
			s.tick(time.Now())
		}
	})
	return func() {
		cancel()
		watching.Wait()
	}
}

// tick records that the process was running at time now.
func (s *stalls) tick(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tickLocked(now)
}

func (s *stalls) tickLocked(now time.Time) {
	if late := now.Sub(s.due); !s.due.IsZero() && late >= leastStall {
		s.spans = append(s.spans[max(0, len(s.spans)+1-mostStalls):], stall{s.due, now})
		s.total += late
	}
	s.due = now.Add(stallTick)
}

// within returns the total stall time between from and to.
func (s *stalls) within(from, to time.Time) (d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.due.IsZero() { // After a stall, the caller may run before the goroutine that measures.
		s.tickLocked(time.Now())
	}

	for _, span := range s.spans {
		if span.from.Before(from) {
			span.from = from
		}
		if span.to.After(to) {
			span.to = to
		}
		d += max(0, span.to.Sub(span.from))
	}
	return d
}

func (s *stalls) sum() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.total
}

// excuse changes a failed result to inconclusive if stalls between from and to could explain it. took is how
// long the failed wait lasted; a short stall does not excuse a long wait.
func (r *Run) excuse(result *Result, took time.Duration, from, to time.Time) {
	if result.Verdict != Fail || !r.Book.Drill {
		return
	}

	stalled := r.stalls.within(from.Add(-stallAftermath), to)
	if stalled >= max(2*leastStall, took/4) {
		result.Verdict = Inconclusive
		result.Detail += fmt.Sprintf("; this machine stalled for %s, during which tidalctl did not run", tenths(stalled))
	}
}

// excuseStep makes a failed step inconclusive if a machine stall could explain the failure.
func (r *Run) excuseStep(result *Result) {
	r.excuse(result, result.EndedAt.Sub(result.StartedAt), result.StartedAt, result.EndedAt)
}

// excuseCriterion makes a failed limit or probe inconclusive if a machine stall could explain the failure.
func (r *Run) excuseCriterion(result *Result, c Criterion) {
	from, to := r.report.StartedAt, time.Now()
	took := time.Duration(c.Measured * float64(time.Millisecond))
	switch c.Name {
	case LimitFailed: // The failure rate covers the whole run.
		took = 0
	case LimitP99:
		if took < leastStall {
			return
		}
	default:
		// The steps would have been stopped by an earlier outage.
		from = r.faultsEnded.Add(-took)
		if r.breach != nil {
			from = r.breach.at.Add(-took)
		}
	}
	r.excuse(result, took, from, to)
}
