package reach

import (
	"context"
	"sync"
	"time"
)

// reviewEvery is how often an extended timeout is recomputed. It can shrink, for example when a member stops
// sending.
const reviewEvery = 100 * time.Millisecond

// AfterLimit is an adaptive timeout: it calls expire once both least and needed() have elapsed, counting from
// now. needed is first called after least, so it can use measurements taken in the meantime, and a fast
// response never calls it.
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

// WithLimit is like context.WithTimeout, but with the adaptive timeout of AfterLimit. The context has no
// deadline of its own, because the deadline is not known in advance.
func WithLimit(parent context.Context, least time.Duration, needed func() time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	stop := AfterLimit(least, needed, func() { cancel(context.DeadlineExceeded) })
	return limited{ctx}, func() {
		stop()
		cancel(nil)
	}
}

// limited is a context that reports its expiry as a timeout rather than a cancellation.
type limited struct{ context.Context }

// Err implements context.Context.
func (c limited) Err() error {
	if context.Cause(c.Context) == context.DeadlineExceeded { //nolint:errorlint // Another cause that wraps it is the parent's.
		return context.DeadlineExceeded
	}
	return c.Context.Err()
}
