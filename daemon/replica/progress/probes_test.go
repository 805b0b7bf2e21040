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
