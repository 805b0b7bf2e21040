package load

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

const (
	// requestTimeout bounds a request to an endpoint that has stopped responding. A full part then needs about 30 kB/s.
	requestTimeout = 30 * time.Second

	minBackoff = 50 * time.Millisecond
	maxBackoff = 2 * time.Second
)

// retrier decides whether and when a failed request is repeated.
type retrier struct {
	patience time.Duration // negative: unlimited
	since    time.Time     // of the first failure after the last progress; zero: there was none
	backoff  time.Duration
}

// progressed resets the back-off and the patience.
func (r *retrier) progressed() { r.since, r.backoff = time.Time{}, 0 }

// do calls request until it succeeds or must not be repeated.
func (r *retrier) do(ctx context.Context, request func(context.Context) error) error {
	for {
		attempt, cancel := context.WithTimeout(ctx, requestTimeout)
		failure := request(attempt)
		cancel()
		if failure == nil || moved(failure) {
			return failure
		}
		if err := r.pause(ctx, failure); err != nil {
			return err
		}
	}
}

// pause waits before the request that failed is repeated, or returns the error that ends the load.
func (r *retrier) pause(ctx context.Context, failure error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if !transient(failure) {
		return failure
	}
	if r.since.IsZero() {
		r.since = time.Now()
	}
	if r.patience > 0 && time.Since(r.since) >= r.patience {
		return fmt.Errorf("no progress for %s: %w", r.patience, failure)
	}
	r.backoff = min(max(2*r.backoff, minBackoff), maxBackoff)
	wait := r.backoff/2 + rand.N(r.backoff/2)
	if p, ok := errors.AsType[*api.Problem](failure); ok {
		wait = max(wait, min(time.Duration(p.RetryAfterMS)*time.Millisecond, maxBackoff))
	}
	select {
	case <-time.After(wait):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// transient reports whether a request may succeed when it is repeated.
func transient(err error) bool {
	if _, lost := errors.AsType[*client.LostError](err); lost {
		return true
	}
	p, ok := errors.AsType[*api.Problem](err)
	return client.Transient(err) || moved(err) || ok && p.Retryable
}

// moved reports that the source is not where the request expected it.
func moved(err error) bool { return hasCode(err, api.CodeSourceMoved) }

// unsupported reports that the cluster has a member that cannot store positions.
func unsupported(err error) bool {
	return hasCode(err, api.CodeNoRoute) || hasCode(err, api.CodeCapabilityMissing)
}

func hasCode(err error, code api.Code) bool {
	p, ok := errors.AsType[*api.Problem](err)
	return ok && p.Code == code
}
