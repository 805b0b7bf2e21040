package panel

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/query/recommend"
	"github.com/tidaldb/tidal/daemon/state/budget"
	"github.com/tidaldb/tidal/daemon/state/memory"
	"github.com/tidaldb/tidal/testenv"
)

// A daily and a weekly reader find the panel in memory. A panel without readers costs nothing, and its next reader gets all of it.
func TestUse_RetiresAPanelWithoutReaders(t *testing.T) {
	testenv.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		const day = 24 * time.Hour
		g, c := newGroup(t, 0, "a"), collection(0)
		entries := smallEntries + 200
		var records []command.Record
		for n := range entries {
			records = append(records, signal("a", n/100, n%1000, "view"))
		}
		g.write(records...)
		g.use(c, Options{})

		for i, step := range []struct {
			pause  time.Duration
			isKept bool
		}{{day, true}, {7 * day, true}, {7 * day, true}, {30 * day, false}, {day, true}} {
			beat.Sleep(t.Context(), step.pause)
			for item := range 2 {
				g.write(signal("a", 10_000+i, item, "view"))
				beat.Sleep(t.Context(), time.Second)
				entries++
			}

			if bytes := g.budget.Usage()[memory.Samples].Bytes; (bytes > 0) != step.isKept {
				t.Fatalf("after %v without a reader, the panel takes %d bytes", step.pause, bytes)
			}
			if _, got, ready := g.use(c, Options{}); !ready || got != entries {
				t.Fatalf("after %v without a reader, the panel is ready: %t, with %d entries; want %d", step.pause, ready, got, entries)
			}
		}
	})
}

// If the build of a retired panel takes too long, its reader goes on without the panel while there is time for that.
func TestUse_WaitsForARetiredPanelWithinItsDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, c := newGroup(t, 0, "a"), collection(0)
		view := g.view()
		w, err := watchIn(view, c, 0)
		check(t, err)
		w.rebuilding = t.Context()
		w.large = true // No task builds the panel.

		for timeout, want := range map[time.Duration]time.Duration{time.Second: time.Second / 2, time.Minute: longestWait} {
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			view.Charge(budget.Until(ctx))
			began := time.Now()
			ready, err := Use(view, c, Options{}, func(*recommend.Panel) {})
			if waited := time.Since(began); ready || err != nil || waited != want {
				t.Errorf("with a timeout of %v, Use returns %t and %v after %v; want false and no error after %v", timeout, ready, err, waited, want)
			}
			cancel()
		}
	})
}
