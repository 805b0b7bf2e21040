package httpd

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestMajority_OutlastsAnElection(t *testing.T) {
	t.Parallel()
	for away, want := range map[time.Duration]bool{4 * time.Second: false, 8 * time.Second: true} {
		synctest.Test(t, func(t *testing.T) {
			back := time.Now().Add(away)
			m := newMajority(t.Context(), func(context.Context) error {
				if time.Now().Before(back) {
					return context.DeadlineExceeded
				}
				return nil
			}, time.Second)
			lost := false
			for tick := time.Tick(300 * time.Millisecond); time.Since(back) < time.Second; <-tick {
				lost = m.lost() || lost
			}
			if now := m.reached(t.Context()); lost != want || !now {
				t.Errorf("without a majority for %s: cut off %t, want %t; reached afterwards %t", away, lost, want, now)
			}
		})
	}
}

// The kubelet asks every few seconds, and an operator once. Neither may get the verdict of an earlier time.
func TestMajority_WatchIsCurrentHoweverSeldomItIsAsked(t *testing.T) {
	t.Parallel()
	const s = time.Second
	for name, tc := range map[string]struct {
		from, until time.Duration // the majority is away
		asks        []time.Duration
		lost        bool // at the last of them
	}{
		"the first question":      {0, time.Hour, []time.Duration{0}, true},
		"during an election":      {10 * s, 14 * s, []time.Duration{0, 13900 * time.Millisecond}, false},
		"soon after the loss":     {10 * s, time.Hour, []time.Duration{0, 17 * s}, true},
		"long after the loss":     {10 * s, time.Hour, []time.Duration{0, 20 * s, 100 * s}, true},
		"soon after the recovery": {10 * s, 30 * s, []time.Duration{0, 20 * s, 31 * s}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			start, probes := time.Now(), atomic.Int64{}
			ctx, cancel := context.WithCancel(t.Context())
			m := newMajority(ctx, func(context.Context) error {
				if now := time.Since(start); tc.from <= now && now < tc.until {
					return context.DeadlineExceeded
				}
				probes.Add(1)
				return nil
			}, s)
			var lost bool
			for _, at := range tc.asks {
				time.Sleep(at - time.Since(start))
				for range 100 {
					lost = m.watch()
				}
			}
			if lost != tc.lost {
				t.Errorf("%s: lost = %t, want %t", name, lost, tc.lost)
			}
			if n, most := probes.Load(), int64(time.Since(start)/s)+1; n > most {
				t.Errorf("%s: the majority was asked %d times, want at most %d", name, n, most)
			}
			cancel()
		})
	}
}
