package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/reach"
)

// RetryTimeout is how long a method of a Collection keeps trying if its context has no deadline.
const RetryTimeout = 30 * time.Second

const (
	// keyLifetime is how long a cluster stores an idempotency key at least. A later retry might be applied again.
	keyLifetime = 12 * time.Hour

	// firstWriteTimeout is how long a member may take for a write before the next one gets it. It doubles whenever it
	// expires, so that a write to a slow cluster succeeds in the end.
	firstWriteTimeout = 5 * time.Second

	// The pause between two rounds over the endpoints doubles from minBackoff to maxBackoff.
	minBackoff = 50 * time.Millisecond
	maxBackoff = time.Second
)

// request is a request of a Collection.
type request struct {
	method, path string // the path is escaped
	query        url.Values
	body         []byte
	key          string // the idempotency key; empty: none
	repeatable   bool   // a write may be sent again although its outcome is unknown
}

// busyProxyError is a response with the status 429 or 5xx that is not from a member. Unlike other foreign responses, it may pass.
type busyProxyError struct{ status int }

func (e *busyProxyError) Error() string {
	return fmt.Sprintf("a proxy responded with HTTP %d %s", e.status, http.StatusText(e.status))
}

// attempt sends req to one endpoint.
func (c *Client) attempt(ctx context.Context, endpoint *url.URL, req request) (response, error) {
	target := endpoint.JoinPath(req.path)
	target.RawQuery = req.query.Encode()
	r, err := c.roundTrip(ctx, req.method, target, req.body, req.key)
	_, foreign := errors.AsType[*foreignError](err)
	switch {
	case foreign && (r.status == http.StatusTooManyRequests || r.status >= http.StatusInternalServerError):
		err = &busyProxyError{r.status}
	case err == nil && r.status != http.StatusNoContent && !json.Valid(r.body):
		err = &foreignError{"the response is not JSON"}
	}
	if p, ok := errors.AsType[*ProblemError](err); ok && p.Problem.RetryAfterMS == 0 {
		if seconds, err := strconv.ParseUint(r.header.Get("Retry-After"), 10, 31); err == nil {
			p.Problem.RetryAfterMS = int64(seconds) * 1000
		}
	}
	return r, err
}

// retryable reports whether the same request may succeed later.
func retryable(err error) bool {
	if _, ok := errors.AsType[unrepeatableError](err); ok {
		return false
	}
	if p, ok := errors.AsType[*ProblemError](err); ok {
		switch p.Problem.Status {
		case http.StatusMisdirectedRequest, http.StatusTooManyRequests, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
			return true
		}
		return false
	}
	// A wrong certificate, or another program at the address, is a mistake in the configuration.
	unreachable, ok := errors.AsType[*UnreachableError](err)
	return ok && slices.ContainsFunc(unreachable.Tried, func(a Attempt) bool { return a.Code != "foreign" && a.Code != string(reach.TLS) })
}

// retry calls round until it succeeds, fails for good, or ctx ends. It returns the error of the last round that ended in time, and
// with it the cause of ctx if that has ended.
func retry(ctx context.Context, round func(context.Context) error) error {
	limit := keyLifetime
	if _, ok := ctx.Deadline(); !ok {
		limit = RetryTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	deadline, _ := ctx.Deadline()

	var last error
	for backoff := minBackoff; ctx.Err() == nil; backoff = min(2*backoff, maxBackoff) {
		err := round(ctx)
		if err == nil {
			return nil
		}
		if ctx.Err() != nil {
			if last == nil && !errors.Is(err, context.Cause(ctx)) {
				last = err
			}
			break
		}
		last = err
		if !retryable(err) {
			return err
		}
		pause := backoff/2 + rand.N(backoff/2)
		if p, ok := errors.AsType[*ProblemError](err); ok {
			asked := time.Duration(p.Problem.RetryAfterMS) * time.Millisecond
			if asked > time.Until(deadline) {
				return err
			}
			pause += asked
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
	if last == nil {
		return context.Cause(ctx)
	}
	return fmt.Errorf("%w (gave up: %w)", last, context.Cause(ctx))
}

// retryRead returns the body of the first response to a request that changes nothing.
func (c *Client) retryRead(ctx context.Context, req request) (body []byte, err error) {
	err = retry(ctx, func(ctx context.Context) (err error) {
		body, _, err = race(ctx, c, func(ctx context.Context, endpoint *url.URL) ([]byte, Source, error) {
			r, err := c.attempt(ctx, endpoint, req)
			return r.body, Source{}, err
		})
		return err
	})
	return body, err
}

// retryWrite sends a write to one endpoint after the other until a member acknowledges it. Once the outcome of an attempt is
// unknown, every failure is a *LostError: that a later attempt was refused says nothing about the earlier one.
func (c *Client) retryWrite(ctx context.Context, req request) (response, error) {
	w := write{client: c, req: req, timeout: firstWriteTimeout}
	err := retry(ctx, w.round)
	if err != nil && w.lostAt != "" {
		err = &LostError{Endpoint: w.lostAt, Key: req.key, Err: err}
	}
	return w.acknowledged, err
}

// write is the state of a write between its attempts.
type write struct {
	client       *Client
	req          request
	timeout      time.Duration // of the next attempt
	lostAt       string        // the endpoint of the last attempt whose outcome is unknown; empty: there was none
	acknowledged response
}

// round tries each endpoint at most once.
func (w *write) round(ctx context.Context) error {
	c := w.client
	var failed []outcome[response]
	for _, i := range c.order() {
		start := time.Now()
		r, err := w.attempt(ctx, c.endpoints[i])
		if err == nil {
			c.prefer(i)
			w.acknowledged = r
			return nil
		}
		p, refused := errors.AsType[*ProblemError](err)
		lost := refused && p.Problem.Effect == api.EffectUnknown || !refused && r.sent
		if lost {
			w.lostAt = addressOf(c.endpoints[i])
		}
		if refused && !lost && (!retryable(err) || p.Problem.Status == http.StatusTooManyRequests) {
			return err // all members send a write to the same leader
		}
		c.prefer((i + 1) % len(c.endpoints)) // also for the next write, if this one ends here
		if lost && !w.req.repeatable {
			return unrepeatableError{err}
		}
		failed = append(failed, outcome[response]{endpoint: i, err: err, took: time.Since(start)})
		if ctx.Err() != nil {
			break
		}
	}
	return verdict(c.Endpoints(), failed)
}

func (w *write) attempt(ctx context.Context, endpoint *url.URL) (response, error) {
	if !w.req.repeatable { // to stop waiting would only make its outcome unknown
		return w.client.attempt(ctx, endpoint, w.req)
	}
	ctx, cancel := context.WithTimeout(ctx, w.timeout)
	defer cancel()
	r, err := w.client.attempt(ctx, endpoint, w.req)
	if ctx.Err() != nil {
		w.timeout *= 2
	}
	return r, err
}

// unrepeatableError ends the retries of a write, whatever its cause.
type unrepeatableError struct{ error }

// Unwrap returns the cause.
func (e unrepeatableError) Unwrap() error { return e.error }
