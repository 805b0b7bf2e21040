package httpd

import (
	"context"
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
