package data

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/state"
)

const (
	// maxSearchWait is how long a search waits for a core. A burst passes within it; a longer wait means lasting overload.
	maxSearchWait = 5 * time.Second
	// maxWaitingSearches only bounds the memory of the queue.
	maxWaitingSearches = 4096
)

// searches admits as many searches at a time as the member has cores. The others wait, in the order of their arrival.
type searches struct {
	running chan struct{}
	waiting atomic.Int64
}

func newSearches() *searches { return &searches{running: make(chan struct{}, runtime.GOMAXPROCS(0))} }

// BusyError refuses a search that has waited too long for a core, or that finds the queue full.
type BusyError struct {
	Waiting, Limit int
	Waited         time.Duration // 0: the queue is full
}

func (e *BusyError) Error() string {
	if e.Waited > 0 {
		return fmt.Sprintf("the search has waited %v for a core of this member, which is the limit; use another member", e.Waited)
	}
	return fmt.Sprintf("%d searches are waiting on this member, which is the limit; use another member", e.Waiting)
}

// Problem implements api.ClientError.
func (e *BusyError) Problem() *api.Problem {
	p := api.NewProblem(api.CodeOverloaded, e.Error())
	if e.Waited > 0 {
		return p.Exceeds(float64(e.Waited.Milliseconds()), float64(maxSearchWait.Milliseconds()), "ms")
	}
	return p.Exceeds(float64(e.Waiting), float64(e.Limit), "searches")
}

// errNoCore makes a read give its view back.
var errNoCore = errors.New("no core is free")

// run calls read, which waits for the state that the search needs and passes a view of it to admit before it searches. If no core
// is free, admit fails, and read is called again once one is. So a search has neither a core while it waits for the state, nor a
// view while it waits for a core. Errors: *BusyError, the cause of ctx, those of read.
func (s *searches) run(ctx context.Context, read func(admit func(*state.View) error) error) error {
	entered := false
	defer func() {
		if entered {
			<-s.running
		}
	}()
	admit := func(view *state.View) error {
		if !entered {
			select {
			case s.running <- struct{}{}:
				entered = true
			default:
				return errNoCore
			}
		}
		view.Until(ctx)
		return nil
	}
	err := read(admit)
	if errors.Is(err, errNoCore) {
		if err := s.wait(ctx); err != nil {
			return err
		}
		entered = true
		err = read(admit)
	}
	return overdue(ctx, err)
}

// wait takes a core as soon as one is free.
func (s *searches) wait(ctx context.Context) error {
	defer s.waiting.Add(-1)
	n := int(s.waiting.Add(1))
	if n > maxWaitingSearches {
		return &BusyError{Waiting: n - 1, Limit: maxWaitingSearches}
	}
	late := time.NewTimer(maxSearchWait)
	defer late.Stop()
	select {
	case s.running <- struct{}{}:
		return nil
	case <-late.C:
		return &BusyError{Waiting: n - 1, Limit: maxWaitingSearches, Waited: maxSearchWait}
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// overdue returns the cause of ctx if that is why a read has failed: which key it was reading then is of no interest.
func overdue(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); cause != nil && errors.Is(err, cause) {
		return cause
	}
	return err
}
