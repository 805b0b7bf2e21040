package logtime_test

import (
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/member/logtime"
)

const (
	day   = 24 * time.Hour
	drift = 500 * time.Millisecond
)

var start = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// run reads c every second from one moment of the monotonic clock to another, while the middle clock is off by
// off, and returns how far log time is ahead of the time that has passed since start.
func run(c *logtime.Clock, from, to, off time.Duration, agree bool) time.Duration {
	var now time.Time
	for at := from; at <= to; at += time.Second {
		now, _ = c.Now(at, 0, func() (time.Time, bool) { return start.Add(at + off), agree })
	}
	return now.Sub(start.Add(to))
}

func within(t *testing.T, what string, got, low, high time.Duration) {
	t.Helper()
	if got < low || got > high {
		t.Errorf("%s: log time is off by %s, want %s to %s", what, got, low, high)
	}
}

// A jump of any clock has no effect; a lasting difference is followed slowly, and then taken over.
func TestClock_FollowsSlowly(t *testing.T) {
	t.Parallel()
	for _, off := range []time.Duration{day, -day} {
		var c logtime.Clock
		within(t, "at the start", run(&c, 0, time.Minute, 0, true), 0, 0)
		within(t, "while the clocks are a day off", run(&c, time.Minute, 11*time.Minute, off, true), -time.Second, time.Second)
		within(t, "afterwards", run(&c, 11*time.Minute, 30*time.Minute, 0, true), 0, 0)
		within(t, "just before a lasting difference is taken over", run(&c, 30*time.Minute, 44*time.Minute, off, true), -time.Second, time.Second)
		within(t, "a lasting difference", run(&c, 44*time.Minute, 46*time.Minute, off, true), off, off)
	}
}

func TestClock_CorrectsSmallDifferences(t *testing.T) {
	t.Parallel()
	var c logtime.Clock
	run(&c, 0, time.Minute, 0, true)
	within(t, "after 100 s", run(&c, time.Minute, 160*time.Second, 200*time.Millisecond, true), 49*time.Millisecond, 52*time.Millisecond)
	within(t, "after 500 s", run(&c, 160*time.Second, 560*time.Second, 200*time.Millisecond, true), 200*time.Millisecond, 200*time.Millisecond)
}

// In 12 hours that a key is kept, log time gains 22 s at most, whatever the clocks do for less than Patience.
func TestClock_KeepsKeysForTheirTime(t *testing.T) {
	t.Parallel()
	var c logtime.Clock
	run(&c, 0, time.Minute, 0, true)
	at := time.Minute
	for at < 12*time.Hour {
		run(&c, at, at+14*time.Minute, day, true)
		run(&c, at+14*time.Minute, at+15*time.Minute, 0, false) // they disagree
		at += 15 * time.Minute
	}
	within(t, "after 12 hours", run(&c, at, at, 0, false), 0, 22*time.Second)
}

// Until the clocks of the voters agree, a leader goes on from the last stamp of the log.
func TestClock_ContinuesTheLog(t *testing.T) {
	t.Parallel()
	none := func() (time.Time, bool) { return start.Add(day), false }
	var c logtime.Clock
	if now, ok := c.Now(time.Second, 0, none); ok {
		t.Errorf("Now() = %s before anything is known", now)
	}
	last := ident.MakeStamp(start.UnixMilli())
	for _, tc := range []struct {
		elapsed time.Duration
		last    ident.Stamp
		want    time.Duration // after start
	}{{time.Minute, last, 0}, {time.Minute + time.Second, last, time.Second}, {2 * time.Minute, 0, time.Minute}, {3 * time.Minute, ident.MakeStamp(start.Add(time.Hour).UnixMilli()), time.Hour}} {
		if now, ok := c.Now(tc.elapsed, tc.last, none); !ok || !now.Equal(start.Add(tc.want)) {
			t.Errorf("after %s, last %s: Now() = %s, want %s after the start", tc.elapsed, tc.last, now, tc.want)
		}
	}
	agreed := func() (time.Time, bool) { return start.Add(3 * day), true }
	if now, ok := c.Now(3*time.Minute+time.Millisecond, last, agreed); !ok || !now.Equal(start.Add(3*day)) {
		t.Errorf("Now() = %s once the clocks agree, want 3 days after the start", now)
	}
}

func TestMiddle(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	for _, tc := range []struct {
		name   string
		known  []time.Duration
		voters int
		want   time.Duration
		ok     bool
	}{
		{"none", nil, 0, 0, false},
		{"alone", []time.Duration{day}, 1, day, true},
		{"two that agree", []time.Duration{0, 100 * ms}, 2, 100 * ms, true},
		{"two that do not", []time.Duration{0, day}, 2, 0, false},
		{"two of three", []time.Duration{0, day}, 3, 0, false},
		{"one of three", []time.Duration{0}, 3, 0, false},
		{"one is wrong", []time.Duration{day, 0, 10 * ms}, 3, 10 * ms, true},
		{"one is behind", []time.Duration{-day, 0, 10 * ms}, 3, 0, true},
		{"two of four are wrong", []time.Duration{0, day, 0, day}, 4, 0, false},
		{"two of five are wrong", []time.Duration{day, day, 0, 0, 0}, 5, 0, true},
		{"all differ", []time.Duration{0, time.Minute, time.Hour}, 3, 0, false},
	} {
		var known []logtime.Reading
		for _, off := range tc.known {
			known = append(known, logtime.Reading{Time: start.Add(off)})
		}
		got, ok := logtime.Middle(known, tc.voters, drift)
		if ok != tc.ok || ok && !got.Time.Equal(start.Add(tc.want)) {
			t.Errorf("%s: %s, %t, want %s, %t", tc.name, got.Time.Sub(start), ok, tc.want, tc.ok)
		}
	}
}

// The order in which the clocks are known does not matter.
func TestMiddle_OfClocksThatShowTheSame(t *testing.T) {
	t.Parallel()
	a, b := logtime.Reading{Time: start}, logtime.Reading{Time: start, Error: time.Second}
	one, _ := logtime.Middle([]logtime.Reading{a, b}, 2, drift)
	other, _ := logtime.Middle([]logtime.Reading{b, a}, 2, drift)
	if one != other {
		t.Errorf("Middle = %v, then %v", one, other)
	}
}
