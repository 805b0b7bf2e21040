package progress

import (
	"slices"
	"time"
)

const (
	// trailTime is the window for computing a rate. It is long enough to smooth out the batches on a
	// low-bandwidth link.
	trailTime = time.Minute
	// recentTime is the part of a trail that shows whether a burst of writes is over.
	recentTime = 10 * time.Second
	// markEvery is the minimum time between marks. It is slightly less than the one-second sampling interval,
	// to allow for jitter.
	markEvery = 900 * time.Millisecond
)

// trail holds a counter's recent values, oldest first.
type trail []mark

type mark struct {
	at    time.Time
	value uint64
}

// add records a value. A decrease is treated as a counter reset, and starts a new trail.
func (t *trail) add(now time.Time, value uint64) {
	if n := len(*t); n > 0 && value < (*t)[n-1].value {
		*t = nil
	}
	if t.isDue(now) {
		t.push(now, value)
	}
}

// isDue reports whether enough time has passed for another mark.
func (t trail) isDue(now time.Time) bool {
	return len(t) == 0 || now.Sub(t[len(t)-1].at) >= markEvery
}

// push appends a mark, and drops the ones that have left the window.
func (t *trail) push(now time.Time, value uint64) {
	// Two marks always stay, so that a counter whose steps take longer than trailTime has a rate too.
	*t = append(*t, mark{now, value})
	for len(*t) > 2 && now.Sub((*t)[0].at) > trailTime {
		*t = (*t)[1:]
	}
}

// span returns the time between the first mark and the last one.
func (t trail) span() time.Duration {
	if len(t) == 0 {
		return 0
	}
	return t[len(t)-1].at.Sub(t[0].at)
}

// rate returns the growth per second; 0 if there are too few marks.
func (t trail) rate() float64 {
	if t.span() <= 0 {
		return 0
	}
	growth := float64(t[len(t)-1].value) - float64(t[0].value)
	return growth / t.span().Seconds()
}

// recent returns the marks of the last recentTime.
func (t trail) recent() trail {
	first := slices.IndexFunc(t, func(m mark) bool { return t[len(t)-1].at.Sub(m.at) <= recentTime })
	return t[max(first, 0):]
}

// longestStep returns the longest time between two marks.
func (t trail) longestStep() (longest time.Duration) {
	for i := 1; i < len(t); i++ {
		longest = max(longest, t[i].at.Sub(t[i-1].at))
	}
	return longest
}

// Growth measures the growth rate of the leader's log. The zero value is ready to use. It is not safe for
// concurrent use.
type Growth struct{ indexes trail }

// Observe records the last index of the log, or 0 if that is unknown, and returns the entries per second. A burst that has ended does
// not count, because a member that catches up no longer has to outrun it.
func (g *Growth) Observe(now time.Time, last uint64) float64 {
	if last == 0 {
		g.indexes = nil
		return 0
	}

	g.indexes.add(now, last)
	return min(g.indexes.rate(), g.indexes.recent().rate())
}
