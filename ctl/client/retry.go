package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// RetryTimeout is how long a method of a Collection keeps trying if its context has no deadline.
const RetryTimeout = 30 * time.Second

const (
	// keyLifetime is how long a cluster stores an idempotency key at least. A later retry might be applied again.
	keyLifetime = 12 * time.Hour

	// firstWriteTimeout is how long a member may take for a write before the next one gets it. It doubles whenever it
	// expires, so that a write to a slow cluster succeeds in the end.
	firstWriteTimeout = 5 * time.Second
)

// request is a request of a Collection.
type request struct {
	method, path string // the path is escaped
	query        url.Values
	body         []byte
	key          string      // the idempotency key; empty: none
	repeatable   bool        // a write may be sent again although its outcome is unknown
	lane         lane        // of a write that may be joined with others; zero: it may not
	condition    http.Header // If-Match and If-None-Match; nil: none
	recordKey    bool        // its record has an idempotency key of its own
	token        string      // the API key; empty: the present key of the client
}

// attempt sends req to one endpoint.
func (c *Client) attempt(ctx context.Context, endpoint *url.URL, req request) (response, error) {
	header := http.Header{}
	maps.Copy(header, req.condition)
	if req.key != "" {
		header.Set("Idempotency-Key", req.key)
	}
	if req.token != "" {
		header.Set("Authorization", "Bearer "+req.token)
	}
	r, err := c.roundTrip(ctx, req.method, resolve(endpoint, req.path, req.query), req.body, header)
	if err == nil && r.status != http.StatusNoContent && !json.Valid(r.body) {
		err = foreignErrorf("the response is not JSON")
	}
	if p, ok := errors.AsType[*ProblemError](err); ok && p.Problem.RetryAfterMS == 0 {
		if seconds, err := strconv.ParseUint(r.header.Get("Retry-After"), 10, 31); err == nil {
			p.Problem.RetryAfterMS = int64(seconds) * 1000
		}
	}
	return r, err
}

// Retry calls request until it succeeds or fails with an error that is not Retryable. It gives up when ctx ends, or after RetryTimeout
// if ctx has no deadline, and then returns the last error together with the cause of ctx.
func Retry(ctx context.Context, request func(context.Context) error) error {
	limit := keyLifetime
	if _, ok := ctx.Deadline(); !ok {
		limit = RetryTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	var last error
	err := new(Retrier).Do(ctx, func(ctx context.Context) error {
		err := request(ctx)
		// An attempt that the end of ctx has cut short says less than the one before.
		if ctx.Err() == nil || last == nil && !errors.Is(err, context.Cause(ctx)) {
			last = err
		}
		return err
	})
	if err == nil || last == nil || ctx.Err() == nil {
		return err
	}
	return fmt.Errorf("%w (gave up: %w)", last, context.Cause(ctx))
}

// retryRead returns the body of the first response to a request that changes nothing.
func (c *Client) retryRead(ctx context.Context, req request) (body []byte, err error) {
	err = Retry(ctx, func(ctx context.Context) (err error) {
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
	err := w.run(ctx)
	return w.response, err
}

// write is the state of a write between its attempts.
type write struct {
	client        *Client
	req           request
	timeout       time.Duration // of the next attempt
	lostAt        string        // the endpoint of the last attempt whose outcome is unknown; empty: there was none
	response      response      // of the last attempt
	position      int           // of the record in the joined request that response belongs to, from 1; 0: the request was its own
	fenced        bool          // the joined request that the key names can no longer be applied
	appliedBefore bool          // that request was applied; response has only a later index
}

// run is retryWrite. Only the first round is joined, so that a call that fails is retried by its own deadline.
func (w *write) run(ctx context.Context) error {
	join := w.client.joiner != nil && w.req.lane != lane{}
	err := Retry(ctx, func(ctx context.Context) error {
		if join {
			join = false
			return w.client.joiner.round(ctx, w)
		}
		return w.alone(ctx)
	})
	if err != nil && w.lostAt != "" {
		err = &LostError{Endpoint: w.lostAt, Key: w.req.key, Err: err}
	}
	return err
}

// round tries each endpoint at most once.
func (w *write) round(ctx context.Context) error {
	c := w.client
	failed := make([]failure, len(c.endpoints))
	for _, i := range c.order() {
		start := time.Now()
		r, err := w.attempt(ctx, c.endpoints[i])
		w.response = r
		if err == nil {
			c.prefer(i)
			return nil
		}
		p, refused := errors.AsType[*ProblemError](err)
		lost := refused && p.Problem.Effect == api.EffectUnknown || !refused && r.sent
		// net/http repeats a request with a key if a used connection breaks, so a refusal may follow a success.
		if lost || r.resent && w.req.key != "" {
			w.lostAt = addressOf(c.endpoints[i])
		}
		if refused && !lost && p.Problem.Status != http.StatusServiceUnavailable && p.Problem.Status != http.StatusMisdirectedRequest {
			return err // all members send a write to the same leader
		}
		c.prefer((i + 1) % len(c.endpoints)) // also for the next write, if this one ends here
		if lost && !w.req.repeatable {
			return Permanent(err)
		}
		failed[i] = failure{c.endpoints[i].String(), err, time.Since(start)}
		if ctx.Err() != nil {
			break
		}
	}
	return verdict(failed)
}

func (w *write) attempt(ctx context.Context, endpoint *url.URL) (response, error) {
	// Without the capability secrets, a cluster does not recognize a repetition with another secret of the API key. So once an
	// attempt may have been applied, the write keeps the secret of that attempt, even if the client has got the next one meanwhile.
	if w.lostAt == "" {
		w.req.token = w.client.credentials().Token
	}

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
