// Package progress detects slow, stuck and flapping members and links (grey failures).
//
// A Meter measures the latency of one stage of the write path. Judge compares all members' measurements and
// classifies each member as well, slow or stuck. A Monitor runs on each member, where it probes the links,
// collects the peers' reports and calls Judge continuously.
package progress

import (
	"cmp"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// window is the length of a Meter's sliding window, in seconds.
const window = 10

// Window is how long a Meter remembers a piece of work.
const Window = window * time.Second

// Meter measures one stage's latency over a sliding window. It does not allocate, and is not safe for
// concurrent use. Timestamps must be non-negative readings of a monotonic clock with any origin. The zero
// value is ready to use.
type Meter struct {
	seconds [window]second

	// Like TCP's round-trip estimator, the meter only times samples of the work, so its cost does not depend
	// on the load. next is the first work that queued behind oldest. Without it, the time spent queuing
	// behind in-flight work would be missed.
	oldest, next sample
	given        uint64 // at the last call of Follow
	// before is the previous sample's latency, if more work was waiting when it finished.
	before time.Duration
}

// sample is a piece of work that is timed.
type sample struct {
	target uint64        // the position at which it is done, or 0 for no sample
	queued time.Duration // when it was handed to the stage
}

// second sums up the work that ended within one second, in milliseconds.
type second struct {
	number              int64
	sum, squares, least float64
}

// Follow updates the meter from a queue's positions: work up to given has been submitted, and work up to done
// has finished.
func (m *Meter) Follow(now time.Duration, done, given uint64) {
	// If a new leader truncated the log, the old targets will never be reached.
	m.oldest.target = min(m.oldest.target, given)
	if m.next.target > given {
		m.next = sample{}
	}

	var took time.Duration
	for m.oldest.target != 0 && done >= m.oldest.target {
		took = now - m.oldest.queued
		m.Add(now, took)
		m.oldest, m.next, m.before = m.next, sample{}, took
	}

	switch {
	case done >= given:
	case m.oldest.target == 0:
		m.oldest, m.before = sample{given, now}, took
	case m.next.target == 0 && given > m.given:
		m.next = sample{given, now}
	}
	m.given = given
}

// Abandon discards the in-flight samples, so that their latency is not recorded when they finish.
func (m *Meter) Abandon() { m.oldest, m.next, m.before = sample{}, sample{}, 0 }

// Add records work that finished at now with latency took.
func (m *Meter) Add(now, took time.Duration) {
	number := int64(now / time.Second)
	m.addTo(number, took)

	// Slow operations necessarily yield few samples. Count each in two buckets, so that two stalls affect
	// UsualMS but one does not.
	if took >= time.Second && number > 0 {
		m.addTo(number-1, took)
	}
}

func (m *Meter) addTo(number int64, took time.Duration) {
	ms := milliseconds(max(took, 1)) // Count work that finished within the clock's resolution too.
	s := &m.seconds[number%window]
	if s.number != number || s.sum == 0 {
		*s = second{number: number, least: ms}
	}

	s.least = min(s.least, ms)
	s.sum += ms
	s.squares += ms * ms
}

// Timing returns the stage's latency statistics as of now.
func (m *Meter) Timing(now time.Duration) api.Timing {
	// Each time is weighted by itself, which gives the wait of a write that arrives at a random moment. A plain mean would
	// hide one long pause behind the many quick writes that follow it.
	var times [window]float64
	least := 0.0
	for i, s := range m.seconds {
		if s.sum > 0 && int64(now/time.Second)-s.number < window {
			times[i] = s.squares / s.sum
			least = min(cmp.Or(least, s.least), s.least)
		}
	}
	slices.Sort(times[:])

	t := api.Timing{UsualMS: rounded(times[window-3]), HighMS: rounded(times[window-2]), LeastMS: rounded(least)}
	if least > 0 { // Zero is reserved for a stage that has done no work.
		t.LeastMS = max(t.LeastMS, 0.01)
	}
	if m.oldest.target != 0 {
		// A queue that is permanently behind must not look fresh whenever the meter begins to time newer work.
		t.WaitingMS = rounded(milliseconds(max(now-m.oldest.queued, m.before)))
	}
	return t
}

func milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// rounded keeps two decimals, so that reports are short.
func rounded(ms float64) float64 { return float64(int64(ms*100+0.5)) / 100 }
