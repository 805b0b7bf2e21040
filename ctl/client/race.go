package client

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/url"
	"runtime/debug"
	"sync"
	"time"
)

// outcome is what came of asking one endpoint.
type outcome[T any] struct {
	failure  // its err is nil if the endpoint has responded
	endpoint int
	value    T
	source   Source
	panicked *panicError
}

// panicError carries a panic to the goroutine of the caller. In its own goroutine, the panic would end the process
// before callers could clean up, for example restore a terminal.
type panicError struct {
	value any
	stack []byte
}

func (e *panicError) Error() string { return fmt.Sprint(e.value) }

// Stack returns the stack of the panic.
func (e *panicError) Stack() []byte { return e.stack }

// race asks the endpoint that responded last. If that fails or is silent for hedgeAfter, it asks all others at once.
// It returns the first response; without any, the most informative error, where the refusal of a member comes before
// silence. When race returns, none of its requests is still running.
func race[T any](ctx context.Context, c *Client, ask func(context.Context, *url.URL) (T, Source, error)) (T, Source, error) {
	return raceWithin(ctx, c, EndpointTimeout, ask)
}

// raceWithin is race with another limit for each endpoint.
func raceWithin[T any](ctx context.Context, c *Client, limit time.Duration, ask func(context.Context, *url.URL) (T, Source, error)) (T, Source, error) {
	caller := ctx
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()

	results := make(chan outcome[T], len(c.endpoints))
	launch := func(endpoint int, delay time.Duration) {
		running.Go(func() {
			ctx, cancel := forMember(ctx, limit)
			defer cancel()
			start := time.Now()
			_ = Sleep(ctx, delay) // if ctx has ended, ask reports that
			r := outcome[T]{endpoint: endpoint}
			defer func() {
				if v := recover(); v != nil {
					r.panicked = &panicError{v, debug.Stack()}
				}
				results <- r
			}()
			r.value, r.source, r.err = ask(ctx, c.endpoints[endpoint])
			r.address, r.took = c.endpoints[endpoint].String(), time.Since(start)
		})
	}

	// The hedged requests need time to finish, so a short deadline starts them sooner.
	began := time.Now()
	deadline, _ := ctx.Deadline()
	available := deadline.Sub(began)
	hedgeDelay := min(hedgeAfter, c.timeout/4, available/2)
	jitter := max(min(maxJitter, available/10), time.Nanosecond)

	waiting := c.order()
	first := waiting[0]
	launch(first, 0)
	waiting = waiting[1:]
	pending := 1
	launchRest := func() {
		for _, endpoint := range waiting {
			launch(endpoint, rand.N(jitter))
		}
		pending += len(waiting)
		waiting = nil
	}

	hedge := time.NewTimer(hedgeDelay)
	defer hedge.Stop()
	failed := make([]failure, len(c.endpoints))
	for pending > 0 {
		select {
		case <-hedge.C:
			launchRest()
		case r := <-results:
			pending--
			if r.panicked != nil {
				panic(r.panicked)
			}
			if r.err == nil {
				c.prefer(r.endpoint)
				return r.value, r.source, nil
			}
			if p, ok := errors.AsType[*ProblemError](r.err); ok && !p.otherMayAnswer() {
				return r.value, r.source, r.err
			}
			failed[r.endpoint] = r.failure
			launchRest()
		}
	}
	var none T
	if caller.Err() != nil && !errors.Is(caller.Err(), context.DeadlineExceeded) {
		c.abandoned(first, began)
		return none, Source{}, context.Cause(caller)
	}
	return none, Source{}, verdict(failed)
}

// failuresOf returns the failures among outcomes.
func failuresOf[T any](outcomes []outcome[T]) (failed []failure) {
	for _, o := range outcomes {
		if o.err != nil {
			failed = append(failed, o.failure)
		}
	}
	return failed
}

// order returns the indexes of all endpoints, the preferred one first, the others as given.
func (c *Client) order() []int {
	c.mu.Lock()
	defer c.mu.Unlock()
	order := []int{c.mu.preferred}
	for i := range c.endpoints {
		if i != c.mu.preferred {
			order = append(order, i)
		}
	}
	return order
}

func (c *Client) prefer(endpoint int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.preferred = endpoint
	c.mu.abandonedWait = 0
	c.mu.countedUntil = time.Now()
}

// abandoned records that the caller cancelled a read that had been waiting for endpoint since began.
//
// If callers always give up before a read is hedged, cancellations are the only sign of a hanging member. A single
// quick one, as in autocomplete, means nothing, and overlapping waits count once.
func (c *Client) abandoned(endpoint int, began time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if endpoint != c.mu.preferred {
		return
	}

	now := time.Now()
	c.mu.abandonedWait += min(now.Sub(began), now.Sub(c.mu.countedUntil))
	c.mu.countedUntil = now
	if c.mu.abandonedWait >= maxAbandonedWait {
		c.mu.preferred = (endpoint + 1) % len(c.endpoints)
		c.mu.abandonedWait = 0
	}
}
