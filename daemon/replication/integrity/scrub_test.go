package integrity

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// A limiter delays a reader that is faster than its pace, and releases it at the end.
func TestLimiter(t *testing.T) {
	t.Parallel()
	p := newLimiter(10 << 20)
	start := time.Now()
	for range 16 {
		if err := p.wait(t.Context(), clockBytes); err != nil {
			t.Fatal(err)
		}
	}
	if took := time.Since(start); took < 80*time.Millisecond {
		t.Errorf("1 MiB at 10 MiB a second took %s", took)
	}
	if err := newLimiter(-1).wait(t.Context(), 1<<40); err != nil {
		t.Errorf("without a limit: %v", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := newLimiter(1).wait(ctx, 1<<30); !errors.Is(err, context.Canceled) {
		t.Errorf("at the end: %v", err)
	}
}

// Members that start together begin their first passes one after the other, where the passes leave room for it.
func TestPace_First(t *testing.T) {
	day := Pace{Every: 24 * time.Hour, After: time.Minute}
	for _, c := range []struct {
		pace       Pace
		nth, count int
		want       time.Duration
	}{
		{day, 0, 0, time.Minute},
		{day, 0, 1, time.Minute},
		{day, 0, 3, time.Minute},
		{day, 2, 3, 21 * time.Minute},
		{Pace{Every: 3 * time.Second, After: 3 * time.Second}, 2, 3, 5 * time.Second},
		{Pace{Every: time.Hour, After: time.Minute}, 6, 7, time.Minute + 6*time.Hour/7},
	} {
		if got := c.pace.First(c.nth, c.count); got.Round(time.Second) != c.want.Round(time.Second) {
			t.Errorf("%+v: the first pass of member %d of %d after %s, want %s", c.pace, c.nth, c.count, got, c.want)
		}
	}
}

func TestLimiter_RestsOnAStarvedMember(t *testing.T) {
	for heldUp, want := range map[time.Duration]time.Duration{
		10 * time.Millisecond:  0,
		101 * time.Millisecond: 900 * time.Millisecond,
		time.Minute:            longestRest,
	} {
		synctest.Test(t, func(t *testing.T) {
			l := newLimiter(1000 * clockBytes)
			<-time.After(heldUp)

			start := time.Now()
			if err := l.wait(t.Context(), clockBytes); err != nil || time.Since(start) != want {
				t.Errorf("a reader that was held up for %v rests for %v (%v), want %v", heldUp, time.Since(start), err, want)
			}
		})
	}
}
