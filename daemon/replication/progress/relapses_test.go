package progress

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// current is the report of a member of this version.
func current() api.Measurements { return api.Measurements{Links: map[string]api.LinkMeasurements{}} }

// interrupt keeps the messages of member 2 away for a time, and ends that with a report.
func (w *watched) interrupt(t *testing.T, d time.Duration, report api.Measurements) {
	t.Helper()
	w.silentSince.Store(new(time.Now()))
	pass(d)
	w.silentSince.Store(nil)
	w.hear(t, 2, report)
}

func TestMonitor_CountsEveryKindOfFailure(t *testing.T) {
	drilled := current()
	drilled.Drilled = true

	for name, c := range map[string]struct {
		fail func(*testing.T, *watched)
		want int
	}{
		"three seconds of silence": {func(t *testing.T, w *watched) { w.interrupt(t, 3*time.Second, current()) }, relapseCount},
		"a late ping":              {func(t *testing.T, w *watched) { w.interrupt(t, 1500*time.Millisecond, current()) }, 0},
		"a reset connection": {func(t *testing.T, w *watched) {
			w.breaks.Add(1)
			w.hear(t, 2, current())
		}, relapseCount},
		"a drill of the peer": {func(t *testing.T, w *watched) { w.interrupt(t, 3*time.Second, drilled) }, 0},
		"a drill of this member": {func(t *testing.T, w *watched) {
			w.drilled.Store(true)
			w.interrupt(t, 3*time.Second, current())
		}, 0},
		"the batches of a join": {func(t *testing.T, w *watched) {
			w.SetGaining(true)
			w.interrupt(t, 3*time.Second, current())
		}, 0},
		"a peer of an earlier version": {func(t *testing.T, w *watched) { w.interrupt(t, 3*time.Second, api.Measurements{}) }, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := watch(t)
			w.hear(t, 2, current())
			for range relapseCount {
				pass(5 * time.Second)
				if got := w.Judge().Of(2).Relapses; got != 0 {
					t.Errorf("%s: %d failures count before there are %d", name, got, relapseCount)
				}
				c.fail(t, w)
			}
			if got := w.Measure().Links["2"].Failures; got != c.want {
				t.Errorf("%s: %d failures count, want %d", name, got, c.want)
			}

			pass(recoverAfter)
			if got := w.Measure().Links["2"].Failures; got != 0 {
				t.Errorf("%s: %d failures count a minute later", name, got)
			}
		})
	}
}

func TestMonitor_CountsTheStallsOfItsDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := watch(t)
		for range 2 * relapseCount {
			w.hear(t, 2, current())
			w.hear(t, 3, current())
			w.hangs.Store(!w.hangs.Load())
			pass(2 * time.Second)
		}
		if got := w.Judge().Own(); got.Relapses != relapseCount || got.InTime || got.Serves {
			t.Errorf("between its stalls, it is %+v", got)
		}
	})
}

func TestMonitor_ReportsNewConnectionsThatFailTwice(t *testing.T) {
	for failing, want := range map[int64]string{2: "", 1000: "timeout"} { // There are two other voters.
		synctest.Test(t, func(t *testing.T) {
			w := watch(t)
			w.failingDials.Store(failing)
			var got string
			for range 20 {
				pass(time.Second)
				got = max(got, w.Measure().Links["2"].NewFailure)
			}
			if got != want {
				t.Errorf("after %d failures, it reports %q, want %q", failing, got, want)
			}
		})
	}
}

func TestMonitor_DoesNotCountNewConnectionsThatADrillRefuses(t *testing.T) {
	for _, ofPeer := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			w := watch(t)
			w.failingDials.Store(1000)
			drill := func(lasts bool) (got string) {
				report := current()
				report.Drilled = lasts && ofPeer
				w.drilled.Store(lasts && !ofPeer)
				for range 20 {
					w.hear(t, 2, report)
					pass(time.Second)
					got = max(got, w.Measure().Links["2"].NewFailure)
				}
				return got
			}

			if got := drill(true); got != "" {
				t.Errorf("during a drill (of the peer: %t), it reports %q", ofPeer, got)
			}
			if got := drill(false); got != "timeout" {
				t.Errorf("after a drill (of the peer: %t), it reports %q, want timeout", ofPeer, got)
			}
		})
	}
}

func TestMonitor_ReportsAFullTableOfConnectionsThatLasts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := watch(t)
		w.crowded.Store(true)
		pass(time.Second)
		if w.Measure().Full {
			t.Error("a burst of clients counts")
		}

		pass(2 * time.Second)
		if !w.Measure().Full {
			t.Error("three seconds do not count")
		}
	})
}
