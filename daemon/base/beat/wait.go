package beat

import (
	"context"
	"iter"
	"time"
)

// Ticks yields a tick every d until ctx ends. d must be positive. Ticks are dropped if the loop is slow.
func (b Beat) Ticks(ctx context.Context, d time.Duration) iter.Seq[time.Time] {
	return func(yield func(time.Time) bool) {
		pulse := b.Every(d)
		defer pulse.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case now := <-pulse.C:
				pulse.Took()
				if !yield(now) {
					return
				}
			}
		}
	}
}

// Sleep waits for d. It returns false if ctx ends first.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// Wake signals the goroutine that receives from c, which must have a capacity of 1. It does not block,
// because one pending signal is enough.
func Wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
