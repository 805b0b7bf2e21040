package ops

import (
	"context"
	"time"

	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/server/status"
)

const (
	// healWait is how long a command waits for links to come up after a member starts or a drill ends. Such
	// links are reported as down until the next ping.
	healWait = 2500 * time.Millisecond
	healPoll = 200 * time.Millisecond
)

// picture returns a model of the cluster for a safety check. A quiet cluster shows little about its disks, so it first
// probes the voters and the members named in also.
func (s *shared) picture(ctx context.Context, also ...string) forecast.Picture {
	s.probe(ctx, also...)
	return s.reportedPicture(ctx)
}

// reportedPicture returns a model of the cluster from the members' reports. It uses at most half of the time remaining
// in ctx.
func (s *shared) reportedPicture(ctx context.Context) forecast.Picture {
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

// overridden converts a request's override flags, by check code, to a list of overridden checks.
func overridden(flags map[string]bool) (codes []string) {
	for code, isSet := range flags {
		if isSet {
			codes = append(codes, code)
		}
	}
	return codes
}
