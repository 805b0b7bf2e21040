package status

import (
	"context"
	"time"

	"github.com/tidaldb/tidal/daemon/base/reach"
)

const (
	// responseReserve is the maximum part of the caller's timeout that is reserved for sending the response
	// back.
	responseReserve = 500 * time.Millisecond

	// defaultStatusTimeout is the default of ClusterOptions.StatusTimeout.
	defaultStatusTimeout = 500 * time.Millisecond
)

// A limit sets the timeout for a request to the member at addr. No limit waits longer than StatusTimeout for
// a silent member.
type limit func(ctx context.Context, addr string) (context.Context, context.CancelFunc)

// toShow is the limit for a report that is only displayed. It grows with the member's network latency, within
// the caller's deadline.
func (c *Cluster) toShow(ctx context.Context, addr string) (context.Context, context.CancelFunc) {
	if c.opts.StatusTimeout < defaultStatusTimeout { // The operator prefers a quick status to a complete one.
		return context.WithTimeout(ctx, c.opts.StatusTimeout)
	}

	// Set the upper bound as a deadline, so that it is propagated to the other member.
	ctx, cancelBound := context.WithTimeout(ctx, max(c.opts.StatusTimeout, spare(ctx, c.opts.FanOut)))
	ctx, cancel := reach.WithLimit(ctx, c.opts.StatusTimeout, func() time.Duration { return c.opts.Distance(addr).Patience() })
	return ctx, func() {
		cancel()
		cancelBound()
	}
}

// toDecide is the limit for a report on which a change depends. A member whose messages arrive is not down, however slow its link is.
func (c *Cluster) toDecide(ctx context.Context, addr string) (context.Context, context.CancelFunc) {
	return reach.WithLimit(ctx, c.opts.StatusTimeout, func() time.Duration {
		distance := c.opts.Distance(addr)
		if distance.Heard {
			return max(distance.Patience(), c.opts.FanOut)
		}
		return distance.Patience()
	})
}

// Within limits requests to other members to FanOut, or to part of the caller's remaining time if that is
// shorter. This way one silent member cannot make the caller miss all the others' reports.
func (c *Cluster) Within(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, spare(ctx, c.opts.FanOut))
}

// withinRelayed is like Within, for a request that makes the other member query further members.
func (c *Cluster) withinRelayed(ctx context.Context) (context.Context, context.CancelFunc) {
	var farthest time.Duration
	for _, m := range c.self.opts.Member.Roster().Core() {
		farthest = max(farthest, c.opts.Distance(m.GRPCAddr).Patience())
	}
	return context.WithTimeout(ctx, spare(ctx, c.opts.FanOut+2*farthest))
}

// spare returns wait, or less if the caller would otherwise have no time left to receive the response.
func spare(ctx context.Context, wait time.Duration) time.Duration {
	until, ends := ctx.Deadline()
	if !ends {
		return wait
	}

	left := time.Until(until)
	return min(wait, left-min(left/4, responseReserve))
}

// Half returns a context that expires after half of the time remaining in ctx. It is for inspecting the
// cluster while leaving time to act on the result.
func Half(ctx context.Context) (context.Context, context.CancelFunc) {
	until, ends := ctx.Deadline()
	if !ends {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, time.Until(until)/2)
}
