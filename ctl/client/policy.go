package client

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/reach"
)

// This file is the retry policy: Retryable says which failures are retried, and backoff says after how long.

// Retryable reports whether a request that failed with err may succeed if it is retried. This is true for:
//
//   - a problem that is marked retryable or has status 421, 429 or 5xx. That includes 507, because disk space
//     can be freed.
//   - a *LostError. The caller must make sure that the request is safe to retry, for example with an
//     idempotency key.
//   - an *UnreachableError, unless every endpoint failed with a TLS error or is not a Tidal server. Those are
//     configuration errors.
func Retryable(err error) bool {
	if _, lost := errors.AsType[*LostError](err); lost {
		return true
	}
	if p, ok := errors.AsType[*api.Problem](err); ok {
		return p.Retryable || p.Status == http.StatusMisdirectedRequest || busy(p.Status)
	}
	e, ok := errors.AsType[*UnreachableError](err)
	return ok && (e.mayPass || slices.ContainsFunc(e.Tried, func(a Attempt) bool { return a.Code != "foreign" && a.Code != string(reach.TLS) }))
}

// busy reports whether an HTTP status blames the server and not the request.
func busy(status int) bool {
	return status == http.StatusTooManyRequests || status >= http.StatusInternalServerError
}

// finalRefusal reports whether err is a non-retryable rejection from a member. No other error stops a stream,
// which may run for months and must survive certificate renewals.
func finalRefusal(err error) bool {
	_, refused := errors.AsType[*ProblemError](err)
	return refused && !Retryable(err)
}

const (
	minBackoff = 50 * time.Millisecond
	maxBackoff = time.Second

	// streamBackoffFactor slows down reconnections: all consumers of a member lose their streams at once, and each reports it.
	streamBackoffFactor = 4
)

// backoff implements exponential backoff with jitter. Its value is the upper bound of the last delay, or 0
// before the first.
type backoff time.Duration

// next doubles the bound, up to maxBackoff, and returns a random delay between half the bound and the full
// bound.
func (b *backoff) next() time.Duration {
	bound := min(max(2*time.Duration(*b), minBackoff), maxBackoff)
	*b = backoff(bound)
	return bound/2 + rand.N(bound/2)
}

// beforeReconnect waits before a stream is opened again. It ignores Retry-After, because the stream goes to another member.
func (b *backoff) beforeReconnect(ctx context.Context) error {
	return Sleep(ctx, streamBackoffFactor*b.next())
}

// Sleep waits for d. If ctx is done first, it returns context.Cause(ctx).
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(d):
		return nil
	}
}

// Retrier applies the retry policy to the requests of one job. Its zero value retries until the context ends. It is not safe for
// concurrent use.
//
// Once a request has succeeded, the configuration is known to be right. From then on every *UnreachableError is retried, so a long
// job outlasts the renewal of a certificate.
type Retrier struct {
	// Patience is how long requests may fail without any progress. If it is not positive, there is no limit.
	Patience time.Duration
	// Also selects errors that are retried although they are not Retryable. It may be nil.
	Also func(error) bool
	// Failing is called with the first retried error since the job last made progress. It may be nil.
	Failing func(error)

	succeeded    bool
	failingSince time.Time // zero if no request has failed since the job last made progress
	backoff      backoff
}

// Progressed records that the job has advanced, which resets the patience and the backoff.
func (r *Retrier) Progressed() { r.succeeded, r.failingSince, r.backoff = true, time.Time{}, 0 }

// Check records a request's result and returns an error if the job should give up. It does not wait, so it
// suits callers that poll at their own interval. A successful request does not count as progress; call
// Progressed for that.
func (r *Retrier) Check(result error) error {
	if result == nil {
		r.succeeded = true
		return nil
	}
	if permanent, ok := errors.AsType[permanentError](result); ok {
		return permanent.error
	}
	_, silent := errors.AsType[*UnreachableError](result)
	again := Retryable(result) || silent && r.succeeded || r.Also != nil && r.Also(result)
	if !again {
		return result
	}
	if r.failingSince.IsZero() {
		r.failingSince = time.Now()
		if r.Failing != nil {
			r.Failing(result)
		}
	}
	if r.Patience > 0 && time.Since(r.failingSince) >= r.Patience {
		return fmt.Errorf("no progress for %s: %w", r.Patience, result)
	}
	return nil
}

// Pause calls Check with failure, and then waits before the retry: up to a second, plus any Retry-After
// delay. If Retry-After exceeds r.Patience or ctx's deadline, it returns failure immediately. If ctx is done,
// it returns context.Cause(ctx).
func (r *Retrier) Pause(ctx context.Context, failure error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err := r.Check(failure); err != nil {
		return err
	}
	pause := r.backoff.next()
	if p, ok := errors.AsType[*api.Problem](failure); ok {
		asked := time.Duration(p.RetryAfterMS) * time.Millisecond
		if deadline, ends := ctx.Deadline(); ends && asked > time.Until(deadline) || r.Patience > 0 && asked > r.Patience {
			return failure
		}
		pause += asked
	}
	return Sleep(ctx, pause)
}

// Do calls request until it succeeds, or until Pause returns an error.
func (r *Retrier) Do(ctx context.Context, request func(context.Context) error) error {
	for ctx.Err() == nil {
		result := request(ctx)
		if result == nil {
			return r.Check(nil)
		}
		if err := r.Pause(ctx, result); err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}

// Permanent wraps err, which must not be nil, so that a Retrier returns it instead of retrying.
func Permanent(err error) error { return permanentError{err} }

type permanentError struct{ error }

func (e permanentError) Unwrap() error { return e.error }
