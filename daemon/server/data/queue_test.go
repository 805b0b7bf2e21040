package data

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/budget"
)

// occupy starts n searches that take the given time each, on one core. views counts the views that they hold.
func occupy(ctx context.Context, d *Data, n int, takes time.Duration, views *atomic.Int64) (wait func() []error) {
	errs := make([]error, n)
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() {
			errs[i] = d.inTurn(ctx, true, func(admit func(*state.View) error) error {
				views.Add(1)
				defer views.Add(-1)
				if err := admit(&state.View{}); err != nil {
					return err
				}
				<-time.After(takes)
				return nil
			})
		})
	}
	synctest.Wait()
	return func() []error { all.Wait(); return errs }
}

func TestSearches_WaitWithinBoundsAndWithoutAView(t *testing.T) {
	t.Parallel()
	const maxWaitingSearches = 4096
	errLate := errors.New("late")
	for name, c := range map[string]struct {
		searches           int
		takes, deadline    time.Duration
		served, busy, late int
	}{
		"a burst":          {searches: 500, takes: time.Millisecond, deadline: time.Hour, served: 500},
		"lasting overload": {searches: 10, takes: 2 * time.Second, deadline: time.Hour, served: 3, busy: 7},
		"a full queue":     {searches: maxWaitingSearches + 3, takes: time.Microsecond, deadline: time.Hour, served: maxWaitingSearches + 1, busy: 2},
		"a deadline":       {searches: 3, takes: 2 * time.Second, deadline: time.Second, served: 1, late: 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeoutCause(t.Context(), c.deadline, errLate)
			defer cancel()
			d := &Data{pool: budget.NewPool(1, responseBytes)}
			var views atomic.Int64
			wait := occupy(ctx, d, c.searches, c.takes, &views)
			if n := views.Load(); n != 1 {
				t.Errorf("%s: %d views are open while one search runs", name, n)
			}
			var served, busy, late int
			for _, err := range wait() {
				switch _, refused := errors.AsType[*budget.BusyError](err); {
				case err == nil:
					served++
				case refused:
					busy++
				case errors.Is(err, errLate):
					late++
				}
			}
			if served != c.served || busy != c.busy || late != c.late || d.pool.Usage() != (budget.Usage{}) {
				t.Errorf("%s: %d served, %d busy, %d late; left: %+v", name, served, busy, late, d.pool.Usage())
			}
		})
	}
}
