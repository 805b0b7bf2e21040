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
	// keyLifetime is how long a cluster is guaranteed to keep an idempotency key. A later retry could be
	// applied twice.
	keyLifetime = 12 * time.Hour

	// firstWriteTimeout is how long a write waits for a member before failing over to the next. The timeout
	// doubles each time it expires, so that writes to a slow cluster eventually succeed.
	firstWriteTimeout = 5 * time.Second
)

// request describes an HTTP request made by a Collection.
type request struct {
	method, path string // the path is escaped
	query        url.Values
	body         []byte
	key          string      // the idempotency key, if any
	repeatable   bool        // whether the write is safe to retry when its outcome is unknown
	lane         lane        // the batching lane, or zero if the write must be sent alone
	condition    http.Header // the If-Match and If-None-Match headers, if any
	recordKey    bool        // its record has an idempotency key of its own
	token        string      // the API key, or empty to use the client's current key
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
	if req.path == pathIngest {
		header.Set("Content-Type", api.NDJSONType)
		header.Set("Accept", acceptLines)
	}

	r, err := c.roundTrip(ctx, req.method, resolve(endpoint, req.path, req.query), req.body, header)
	switch {
	case err != nil:
	case req.path == pathIngest: // A stream reports its failure in its last line.
		_, err = sumAcks(r.body, endpoint.Host)
	case r.status != http.StatusNoContent && !json.Valid(r.body):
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
	ctx, cancel := withRetryTimeout(ctx)
	defer cancel()

	var last error
	err := new(Retrier).Do(ctx, func(ctx context.Context) error {
		err := request(ctx)
		// If ctx interrupted this attempt, the previous attempt's error is more informative.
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

// withRetryTimeout limits ctx to RetryTimeout if it has no deadline, and to keyLifetime otherwise.
func withRetryTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, ok := ctx.Deadline(); ok {
		return context.WithTimeout(ctx, keyLifetime)
	}
	return context.WithTimeout(ctx, RetryTimeout)
}

// retryRead sends a read-only request with hedging and retries, and returns the response body.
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

// retryWrite tries each endpoint in turn until a member acknowledges req. Once any attempt has an unknown
// outcome, every failure is reported as a *LostError, because that attempt may have been applied even if
// later ones were rejected.
func (c *Client) retryWrite(ctx context.Context, req request) (response, error) {
	w := write{client: c, req: req, timeout: firstWriteTimeout}
	err := w.run(ctx)
	return w.response, err
}

// write is the state of a write between its attempts.
type write struct {
	client        *Client
	req           request
	timeout       time.Duration // the next attempt's timeout
	lostAt        string        // the last endpoint at which an attempt had an unknown outcome, if any
	response      response      // the last attempt's response
	position      int           // the record's 1-based position in the batch that response belongs to, or 0 if it was sent alone
	fenced        bool          // the batch that the key refers to can no longer be applied
	appliedBefore bool          // the batch was already applied, and response only provides a later index
}

// run sends the write with retries. Only the first round is batched, so that each failed call retries under
// its own deadline.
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
		// net/http resends a request with an idempotency key if a reused connection breaks, so a rejection
		// may follow a success.
		if lost || r.resent && w.req.key != "" {
			w.lostAt = addressOf(c.endpoints[i])
		}
		if refused && !lost && p.Problem.Status != http.StatusServiceUnavailable && p.Problem.Status != http.StatusMisdirectedRequest {
			return err // all members send a write to the same leader
		}
		c.prefer((i + 1) % len(c.endpoints)) // This carries over to the next write, even if this one gives up.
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
	// Without the "secrets" capability, a cluster does not recognize a retry that uses a different secret for
	// the same API key. Once an attempt may have been applied, keep using its secret even if the client's key
	// has since been rotated.
	if w.lostAt == "" {
		w.req.token = w.client.credentials().Token
	}

	if !w.req.repeatable { // Timing out would only leave the outcome unknown.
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
