// Package progress is the one measure of a member's health. A Meter times a stage of the writes, Judge turns the times of
// all members into well, slow or stuck, and a Monitor does so continuously for one member.
//
// Callers: replica measures; member runs the Monitor; leadership, status and data read the result.
package progress

import (
	"cmp"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// window is the number of seconds that a Meter remembers.
const window = 10

// Meter times the work of one stage. It does not allocate, and is not safe for concurrent use. Its times are those of a
// monotonic clock with any origin, and not negative. The zero value has seen no work.
type Meter struct {
	seconds [window]second

	// The meter times only samples of the work, as TCP does, so its cost does not depend on the load. next is the first work that has
	// queued behind the oldest sample. Without it, the wait for the work that is under way would be missed.
	oldest, next sample
	given        uint64 // at the last call of Follow
	// before is the time of the previous sample, if more was waiting at its end.
	before time.Duration
}

// sample is a piece of work that is timed.
type sample struct {
	target uint64        // the position at which it is done; 0: there is none
	queued time.Duration // when it was handed to the stage
}

// second sums up the work that ended within one second, in milliseconds.
type second struct {
	number              int64
	sum, squares, least float64
}

// Follow takes the positions of a queue: the work up to given was handed to the stage, and that up to done is finished.
func (m *Meter) Follow(now time.Duration, done, given uint64) {
	// A log that a new leader has shortened never reaches the targets.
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

// Abandon forgets the work that is under way, so that its time is not recorded when it ends.
func (m *Meter) Abandon() { m.oldest, m.next, m.before = sample{}, sample{}, 0 }

// Add records work that has ended now.
func (m *Meter) Add(now, took time.Duration) {
	number := int64(now / time.Second)
	m.addTo(number, took)

	// Long work is rare by its nature. It counts twice, so that it is usual if it repeats, and a single stall is not.
	if took >= time.Second && number > 0 {
		m.addTo(number-1, took)
	}
}

func (m *Meter) addTo(number int64, took time.Duration) {
	ms := milliseconds(max(took, 1)) // Work that is quicker than the clock counts too.
	s := &m.seconds[number%window]
	if s.number != number || s.sum == 0 {
		*s = second{number: number, least: ms}
	}

	s.least = min(s.least, ms)
	s.sum += ms
	s.squares += ms * ms
}

// Timing returns the times of the stage.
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
	if m.oldest.target != 0 {
		// A queue that is permanently behind must not look fresh whenever the meter begins to time newer work.
		t.WaitingMS = rounded(milliseconds(max(now-m.oldest.queued, m.before)))
	}
	return t
}

func milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// rounded keeps two decimals, so that reports are short.
func rounded(ms float64) float64 { return float64(int64(ms*100+0.5)) / 100 }
