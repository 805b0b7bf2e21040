package status

import (
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/outbox"
)

// OutboxOf describes the writes that a member has accepted without a leader.
func OutboxOf(s outbox.Status, now time.Time) api.Outbox {
	out := api.Outbox{Pending: s.Pending, Foreign: s.Foreign, Bytes: s.Bytes, MaxBytes: s.MaxBytes, Forked: []string{}, Rejected: s.Rejected}
	if s.Oldest != 0 {
		at := time.UnixMilli(s.Oldest.Millis()).UTC()
		out.OldestAt = &at
		out.OldestAgeMS = new(millisSince(at, now))
	}
	for _, span := range s.Spans {
		out.Chains = append(out.Chains, api.OutboxChain{Origin: span.Origin.String(), Last: span.Last, Pending: span.Ops})
	}
	for _, origin := range s.Forked {
		out.Forked = append(out.Forked, origin.String())
	}
	if s.Failed != nil {
		out.Error = new(s.Failed.Error())
	}
	return out
}

// Undelivered returns how many operations in any member's outbox are missing from this member's state. A member that is cut
// off does not learn that another one has delivered its operations, so its own count can be too high.
func (s *Self) Undelivered(o api.Outbox) int {
	box, err := s.opts.Member.Outbox()
	if err != nil {
		return o.Pending
	}

	var spans []outbox.Span
	for _, chain := range o.Chains {
		if origin, err := ident.ParseIncarnation(chain.Origin); err == nil {
			spans = append(spans, outbox.Span{Origin: origin, Last: chain.Last, Ops: chain.Pending})
		}
	}
	return max(o.Pending-box.DeliveredOf(spans), 0)
}
