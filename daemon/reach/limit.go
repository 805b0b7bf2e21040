package reach

import (
	"context"
	"sync"
	"time"
)

// reviewEvery is how often a limit that was extended is computed again. It can shrink, for example when a member stops sending.
const reviewEvery = 100 * time.Millisecond

// AfterLimit calls expire once both least and the result of needed have passed. Both count from now. needed is first called when least
// has passed, so it can use what was measured meanwhile, and a quick response costs no measurement.
func AfterLimit(least time.Duration, needed func() time.Duration, expire func()) (stop func()) {
	began := time.Now()

	var mu sync.Mutex
	var timer *time.Timer
	var stopped bool
	review := func() {
		left := needed() - time.Since(began)
		if left <= 0 {
			expire()
			return
		}

		mu.Lock()
		defer mu.Unlock()
		if !stopped {
			timer.Reset(min(left, reviewEvery))
		}
	}

	mu.Lock()
	defer mu.Unlock()
	timer = time.AfterFunc(least, review)
	return func() {
		mu.Lock()
		defer mu.Unlock()
		stopped = true
		timer.Stop()
	}
}

// WithLimit is context.WithTimeout for the limit of AfterLimit. The context gets no deadline of its own, because that is not known yet.
func WithLimit(parent context.Context, least time.Duration, needed func() time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	stop := AfterLimit(least, needed, func() { cancel(context.DeadlineExceeded) })
	return limited{ctx}, func() {
		stop()
		cancel(nil)
	}
}

// limited is a context that reports the end of its limit as a timeout, and not as a cancellation.
type limited struct{ context.Context }

// Err implements context.Context.
func (c limited) Err() error {
	if context.Cause(c.Context) == context.DeadlineExceeded { //nolint:errorlint // Another cause that wraps it is the parent's.
		return context.DeadlineExceeded
	}
	return c.Context.Err()
}
