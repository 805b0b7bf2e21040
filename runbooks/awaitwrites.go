package runbooks

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
)

// awaitWrites waits for s.Writes more writes to be acknowledged, or until limited, a context derived from
// ctx, is done. If there were too few, the returned detail says how many.
func (r *Run) awaitWrites(ctx, limited context.Context, s Step) (Verdict, string) {
	from := r.clients.Acknowledged()
	var acknowledged uint64
	complete := r.awaitClients(limited, func() bool {
		acknowledged = r.clients.Acknowledged() - from
		return acknowledged >= s.Writes
	})

	counted := fmt.Sprintf("%d of %d writes were acknowledged", acknowledged, s.Writes)
	switch l, own := r.clients.(*ledger); {
	case complete:
		return Pass, ""
	case s.AnyRate && acknowledged > 0 && r.writesGoOn(ctx, min(s.Within, DefaultPause)):
		return Pass, fmt.Sprintf("writes continue, with %d acknowledged in that time", acknowledged)
	case own && len(l.unreached) > 0: // These members may have been accepting writes.
		return Inconclusive, counted + "; tidalctl cannot reach " + strings.Join(l.unreached, ", ")
	}
	return Fail, counted
}

// writesGoOn reports whether the cluster accepts a new write within the given time. A write that is already
// in flight proves nothing.
func (r *Run) writesGoOn(ctx context.Context, within time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()

	if l, own := r.clients.(*ledger); own {
		now := time.Now()
		return r.awaitClients(ctx, func() bool { return l.wroteSince(now) })
	}
	from := r.clients.Acknowledged()
	return r.awaitClients(ctx, func() bool { return r.clients.Acknowledged() > from })
}

// awaitClients reports whether done returns true before ctx ends.
func (r *Run) awaitClients(ctx context.Context, done func() bool) bool {
	for !done() {
		// Once the pause limit is exceeded, the verdict is certain. The watchdog does not interrupt a drill
		// without faults, so give up here.
		hopeless := r.Book.Fault == 0 && r.pausedTooLong()
		if hopeless || client.Sleep(ctx, pollInterval/10) != nil {
			return false
		}
	}
	return true
}
