package ops

import (
	"context"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/daemon/beat"
	"github.com/tidaldb/tidal/daemon/status"
)

const (
	// healWait is how long a command waits for links to come up after a member starts or a drill ends. Such
	// links are reported as down until the next ping.
	healWait = 2500 * time.Millisecond
	healPoll = 200 * time.Millisecond
)

// picture returns a model of the cluster for forecasting. It uses at most half of the time remaining in ctx.
func (s *shared) picture(ctx context.Context) forecast.Picture {
	wait := healWait
	if until, ends := ctx.Deadline(); ends {
		wait = min(wait, time.Until(until)/8)
	}
	ctx, cancel := status.Half(ctx)
	defer cancel()

	for began := time.Now(); ; {
		p, healing := s.opts.Cluster.Picture(ctx)

		// The last poll must not be cut short, or slow members would be missing from it.
		if !healing || time.Since(began)+healPoll > wait || !beat.Sleep(ctx, healPoll) {
			return p
		}
	}
}

// firstFailure returns the index of the first check that blocks a command, or -1. Only the links check can be
// overridden.
func firstFailure(checks []api.Check, override []string) int {
	return slices.IndexFunc(checks, func(c api.Check) bool {
		overridden := c.Code == api.CheckLinks && c.Overridable && slices.Contains(override, c.Code)
		return !c.OK && !overridden
	})
}

// overridden converts a request's override_links flag to a list of overridden checks.
func overridden(links bool) []string {
	if !links {
		return nil
	}
	return []string{api.CheckLinks}
}
