package runbooks

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
)

// awaitWrites waits for the writes of a step until limited ends, which is derived from ctx. It also says how many were acknowledged,
// if that is fewer than the step asks for.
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
	case own && len(l.unreached) > 0: // These members may have taken writes.
		return Inconclusive, counted + "; tidalctl cannot reach " + strings.Join(l.unreached, ", ")
	}
	return Fail, counted
}

// writesGoOn reports whether the cluster takes another write in time. A response that is already on its way shows nothing.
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
		// After a pause above the limit the verdict is certain. The watchdog does not end the step of a drill without faults.
		hopeless := r.Book.Fault == 0 && r.pausedTooLong()
		if hopeless || client.Sleep(ctx, pollInterval/10) != nil {
			return false
		}
	}
	return true
}
