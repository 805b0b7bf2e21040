package progress

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestProbes_TakeNoOutageForTheSpeedOfALink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := watch(t)
		for range 2 {
			w.drilled.Store(true)
			w.refusedVia.Store(new("b"))
			pass(2500 * time.Millisecond)
			if got := w.Judge().Own().Forward; got.WaitingMS < 1000 {
				t.Errorf("during the outage, forwarding has %+v", got)
			}

			w.drilled.Store(false)
			w.refusedVia.Store(new(""))
			pass(1500 * time.Millisecond)
		}

		if got := w.Judge().Own().Forward; got.WorstMS() > floorMS || got.WaitingMS > 0 {
			t.Errorf("after the repair, forwarding has %+v", got)
		}
	})
}

func TestProbes_FindLinksThatDropLargePackets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := watch(t)
		pass(time.Second)
		w.dropsLarge.Store(true)
		pass(largeEvery + StuckMS*time.Millisecond + time.Second)

		// The small probes that arrive meanwhile must not clear the finding.
		for range 20 {
			for id, link := range w.Measure().Links {
				if !link.DropsLarge || link.Forward.WaitingMS < StuckMS {
					t.Fatalf("the link with member %s is %+v", id, link)
				}
			}
			pass(time.Second)
		}

		w.dropsLarge.Store(false)
		pass(StuckMS*time.Millisecond + time.Second)
		for id, link := range w.Measure().Links {
			if link.DropsLarge || link.Forward.WorstMS() > floorMS {
				t.Errorf("after the repair, the link with member %s is %+v", id, link)
			}
		}
	})
}

// A large entry blocks the leader's stream on such a link, so the Raft messages stop as they would in a partition.
func TestProbes_FindALinkThatDropsLargePacketsWhileItsStreamIsBlocked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := watch(t)
		w.leader.Store(2)
		pass(time.Second)

		w.dropsLarge.Store(true)
		w.silentSince.Store(new(time.Now()))
		pass(largeEvery + StuckMS*time.Millisecond + time.Second)

		if link := w.Measure().Links["2"]; !link.DropsLarge {
			t.Errorf("the link with the leader is %+v", link)
		}
	})
}

// Large writes block the connection that they share with the small probes, so no large probe is sent until they stop.
func TestProbes_KeepALinkBadUntilALargeProbeHasPassed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := watch(t)
		pass(time.Second)
		w.dropsLarge.Store(true)
		w.refusedVia.Store(new("b"))
		pass(2 * largeEvery)

		w.refusedVia.Store(new(""))
		for began := time.Now(); time.Since(began) < largeEvery; pass(judgeEvery) {
			if link := w.Measure().Links["2"]; link.Forward.WaitingMS < StuckMS {
				t.Fatalf("%s after the last large write, the link with the leader is %+v", time.Since(began), link)
			}
		}
	})
}

func TestProbes_ClearALinkWhenForwardingWorksAgain(t *testing.T) {
	for name, unconnected := range map[string]bool{"the large probe passes": false, "the large probe gets no connection": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := watch(t)
				w.unconnected.Store(unconnected)
				w.refusedVia.Store(new("b"))
				pass(2 * largeEvery)

				w.refusedVia.Store(new(""))
				pass(2500 * time.Millisecond)
				if link := w.Measure().Links["2"]; link.Forward.WaitingMS > 0 {
					t.Errorf("after the repair, the link with the leader is %+v", link)
				}
			})
		})
	}
}

func TestProbes_TakeNoFailedConnectionForAWrongMTU(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := watch(t)
		w.unconnected.Store(true)
		pass(3 * largeEvery)

		for id, link := range w.Measure().Links {
			if link.DropsLarge || link.Forward.WaitingMS > 0 {
				t.Errorf("the link with member %s is %+v", id, link)
			}
		}
	})
}

func TestProbes_CostFewBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := watch(t)
		pass(100 * time.Second)
		if perSecond := w.paddingSent.Load() / 100; perSecond > 3000 {
			t.Errorf("a follower sends %d bytes of padding a second to two voters, want 3000 at most", perSecond)
		}
	})
}
