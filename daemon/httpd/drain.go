package httpd

import (
	"context"
	"time"

	"github.com/tidaldb/tidal/daemon/beat"
)

const (
	// balancerDelay is how long a balancer may still send new connections to a member that is no longer ready.
	balancerDelay = 5 * time.Second
	drainPoll     = 100 * time.Millisecond
)

// Drain lets the clients leave before Stop. The probes fail from now on, and each response closes its connection. Idle connections stay
// open, because a client that does not retry would fail on one that was closed unannounced. It returns after limit, or earlier once
// balancers have noticed and no connection is idle.
func (s *Server) Drain(ctx context.Context, limit time.Duration) {
	s.reports.leaving.Store(true)
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	listener := s.listener.Load()
	for waited := beat.Sleep(ctx, balancerDelay); waited && listener != nil && listener.HasIdle(); {
		waited = beat.Sleep(ctx, drainPoll)
	}
}
