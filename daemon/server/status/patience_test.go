package status

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/transport/peer"
)

func TestLimits_GrowOnlyForAMemberThatRuns(t *testing.T) {
	const ms = time.Millisecond
	for name, tc := range map[string]struct {
		setting          time.Duration
		distance         peer.Distance
		toShow, toDecide time.Duration
	}{
		"silent":               {0, peer.Distance{}, 500 * ms, 500 * ms},
		"near":                 {0, peer.Distance{RoundTrip: ms, Heard: true}, 500 * ms, 2000 * ms},
		"far":                  {0, peer.Distance{RoundTrip: 300 * ms, Heard: true}, 1800 * ms, 2000 * ms},
		"far, without streams": {0, peer.Distance{RoundTrip: 300 * ms}, 1800 * ms, 1800 * ms},
		"slow":                 {0, peer.Distance{RoundTrip: 700 * ms, Heard: true}, 2000 * ms, 4200 * ms},
		"a short setting":      {100 * ms, peer.Distance{RoundTrip: 300 * ms, Heard: true}, 100 * ms, 2000 * ms},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := NewCluster(nil, ClusterOptions{StatusTimeout: tc.setting, Distance: func(string) peer.Distance { return tc.distance }})
			lasts := func(within limit) time.Duration {
				began := time.Now()
				ctx, cancel := within(t.Context(), "b:9601")
				defer cancel()
				<-ctx.Done()
				return time.Since(began)
			}

			if show, decide := lasts(c.toShow), lasts(c.toDecide); show != tc.toShow || decide != tc.toDecide {
				t.Errorf("%s: the limits are %s and %s, want %s and %s", name, show, decide, tc.toShow, tc.toDecide)
			}
		})
	}
}
