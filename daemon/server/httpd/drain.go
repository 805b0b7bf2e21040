package httpd

import (
	"context"
	"time"

	"github.com/tidaldb/tidal/daemon/base/beat"
)

const (
	// balancerDelay is how long a balancer may still send new connections to a member that is no longer ready.
	balancerDelay = 5 * time.Second
	drainPoll     = 100 * time.Millisecond
)

// Drain moves clients away gracefully before Stop. From now on, readiness probes fail and each response
// closes its connection. Idle connections are left open, because closing one without notice would break a
// client that does not retry. Drain returns after limit, or earlier once load balancers have had time to
// react and no idle connections remain.
func (s *Server) Drain(ctx context.Context, limit time.Duration) {
	s.reports.leaving.Store(true)
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	listener := s.listener.Load()
	for waited := beat.Sleep(ctx, balancerDelay); waited && listener != nil && listener.HasIdle(); {
		waited = beat.Sleep(ctx, drainPoll)
	}
}
