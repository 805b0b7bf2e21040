package httpd

import (
	"testing"
	"testing/synctest"
	"time"
)

// Parts are applied one after the other, so each waits for those before it.
func TestWindow_KeepsPartsWithinTheQuorumTimeout(t *testing.T) {
	for _, c := range []struct {
		first, final time.Duration // that the first and the last parts need to be applied
		wantOpen     int
	}{
		{time.Millisecond, 10 * time.Millisecond, widestWindow},
		{time.Millisecond, time.Second, narrowestWindow},
		{time.Second, time.Second, narrowestWindow}, // deletions in a large collection
	} {
		synctest.Test(t, func(t *testing.T) {
			const parts = 500
			w, begun := newWindow(), make(chan time.Time, widestWindow)
			var longest time.Duration
			done := make(chan struct{})
			go func() {
				defer close(done)
				for n := range parts {
					began := <-begun
					time.Sleep(c.first + (c.final-c.first)*time.Duration(n)/parts)
					longest = max(longest, time.Since(began))
					w.leave(time.Since(began))
				}
			}()
			for range parts {
				w.enter()
				begun <- time.Now()
			}
			<-done
			if w.open != c.wantOpen || longest >= 3*time.Second {
				t.Errorf("at %s for each part, %d are under way and one waited %s; want %d, and less than 3s", c.final, w.open, longest, c.wantOpen)
			}
		})
	}
}
