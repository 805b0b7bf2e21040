package changefeed

import (
	"context"
	"math"
	"sync"

	"golang.org/x/sync/semaphore"
)

// exclusive is the weight of a writer in a Lock's semaphore. Each reader has the weight 1.
const exclusive = math.MaxInt64

// Lock is a readers-writer lock that may be held during a quorum write. Unlike with sync.RWMutex, a waiter gives up when
// its context ends, so abandoned requests do not queue up behind a write that has no quorum. The zero value is unlocked.
type Lock struct {
	once     sync.Once
	weighted *semaphore.Weighted
}

func (l *Lock) acquire(ctx context.Context, weight int64) (release func(), err error) {
	l.once.Do(func() { l.weighted = semaphore.NewWeighted(exclusive) })
	if l.weighted.Acquire(ctx, weight) != nil {
		return nil, context.Cause(ctx)
	}
	return func() { l.weighted.Release(weight) }, nil
}

// Exclusive locks l for writing. It returns the cause of ctx if that ends first.
func (l *Lock) Exclusive(ctx context.Context) (release func(), err error) {
	return l.acquire(ctx, exclusive)
}

// Shared locks l for reading. It returns the cause of ctx if that ends first.
func (l *Lock) Shared(ctx context.Context) (release func(), err error) { return l.acquire(ctx, 1) }
