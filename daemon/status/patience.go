package status

import (
	"context"
	"time"

	"github.com/tidaldb/tidal/daemon/reach"
)

const (
	// responseReserve is what a request to other members leaves, at most, of the caller's time for the response to travel.
	responseReserve = 500 * time.Millisecond

	// defaultStatusTimeout is the default of ClusterOptions.StatusTimeout.
	defaultStatusTimeout = 500 * time.Millisecond
)

// A limit bounds a request to the member at addr. No limit waits longer than StatusTimeout for a member that is silent.
type limit func(ctx context.Context, addr string) (context.Context, context.CancelFunc)

// toShow is the limit for a report that is only shown. It grows with the distance of the member, as far as the caller has time.
func (c *Cluster) toShow(ctx context.Context, addr string) (context.Context, context.CancelFunc) {
	if c.opts.StatusTimeout < defaultStatusTimeout { // The operator prefers a quick status to a complete one.
		return context.WithTimeout(ctx, c.opts.StatusTimeout)
	}

	// The upper bound is a deadline, so that the request tells the other member how long it is waited for.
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

// Within bounds requests to other members by FanOut, and by a part of the time that the caller gave where that is less: a
// member that is silent must not cost the caller what all the others report.
func (c *Cluster) Within(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, spare(ctx, c.opts.FanOut))
}

// withinRelayed is Within for a request that the other member can only answer after it has asked further members.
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

// Half returns a context that ends after half of the time that ctx has left. A look at the cluster leaves the rest to what depends on it.
func Half(ctx context.Context) (context.Context, context.CancelFunc) {
	until, ends := ctx.Deadline()
	if !ends {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, time.Until(until)/2)
}
