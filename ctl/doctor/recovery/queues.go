package recovery

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
)

// Queue is the ack=local writes that only one member has.
type Queue struct {
	Member string
	Writes int
}

// LoneQueues returns the queued writes of the running members that p gives up, unless a remaining member has them too. The
// operator stops those members and empties their directories. If their files are gone, even the stop loses the queue.
func LoneQueues(p api.RecoverPlan, statuses []api.LocalStatus) (queues []Queue) {
	var kept []api.OutboxChain
	for _, m := range append([]api.RecoverMember{p.Survivor}, p.Keeps...) {
		if s, isRunning := statusOf(p, m, statuses); isRunning && s.Outbox.Error == nil {
			kept = append(kept, s.Outbox.Chains...)
		}
	}

	for _, m := range p.GivesUp {
		s, _ := statusOf(p, m, statuses)
		writes := s.Outbox.Pending
		for _, chain := range s.Outbox.Chains {
			includesChain := func(other api.OutboxChain) bool { return other.Origin == chain.Origin && other.Last >= chain.Last }
			if slices.ContainsFunc(kept, includesChain) {
				writes -= chain.Pending
			}
		}

		if writes > 0 {
			queues = append(queues, Queue{Member: m.Name, Writes: writes})
		}
	}
	return queues
}

// Undelivered returns queues without the writes that status reports to be in the log. A member whose replica is closed cannot
// see which of its writes have been delivered.
func Undelivered(queues []Queue, status api.Status) (undelivered []Queue) {
	for _, q := range queues {
		for _, r := range status.Regions {
			if r.Name == q.Member && r.Outbox != nil && r.Outbox.Undelivered != nil {
				q.Writes = min(q.Writes, *r.Outbox.Undelivered)
			}
		}

		if q.Writes > 0 {
			undelivered = append(undelivered, q)
		}
	}
	return undelivered
}
