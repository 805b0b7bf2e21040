package members

import (
	"context"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// The stages of a join, in order.
const (
	stageAdmit = iota
	stageSnapshot
	stageCatchUp
)

// joinProgress tracks a join in order to detect stalls. It compares numbers rather than status text, because
// a stuck member's text keeps changing as it tries other seeds and time passes. The zero value is a join that
// has not started.
type joinProgress struct {
	stage    int
	received int64   // bytes of the current snapshot received so far
	lag      *uint64 // the lowest lag seen, in entries; nil until there is a leader
}

// advance updates p from the member's status and reports whether the join has made progress.
func (p *joinProgress) advance(s api.LocalStatus) (moved bool) {
	stage := stageAdmit
	switch {
	case s.Phase == api.PhaseServing:
		stage = stageCatchUp
	case s.ID != "":
		stage = stageSnapshot
	}
	if stage > p.stage {
		p.stage, moved = stage, true
	}
	if len(s.Groups) == 0 {
		return moved
	}

	g := s.Groups[0]
	if g.Install != nil {
		moved = moved || g.Install.Bytes > p.received
		p.received = g.Install.Bytes
	}

	// A member can be catching up for a long time before its lag drops below what it was right after the
	// snapshot.
	moved = moved || s.CatchUp.Gains() && s.CatchUp.Rate > 0 && s.CatchUp.Left() > api.BehindEntries

	// Track the lag rather than the applied index. Under load, the index keeps rising even while the member
	// falls behind or cannot be promoted.
	if g.LeaderLast != nil && stage == stageCatchUp {
		if lag := *g.LeaderLast - min(g.AppliedIndex, *g.LeaderLast); p.lag == nil || lag < *p.lag {
			p.lag, moved = &lag, true
		}
	}
	return moved
}

// steadyPhase keeps a learner that has caught up in the last phase. Under load, it is a few entries behind at
// every other poll, which the leader tolerates.
type steadyPhase struct{ promoting *joinAnswer }

// of returns the phase to show for a member whose status s puts it in the phase a.
func (p *steadyPhase) of(s api.LocalStatus, a joinAnswer) joinAnswer {
	switch {
	case a.Phase == joinPromote:
		p.promoting = &a
	case p.promoting != nil && a.Role == api.RoleLearner && isNearlyCaughtUp(s):
		return *p.promoting
	default:
		p.promoting = nil
	}
	return a
}

// isNearlyCaughtUp reports whether a member follows a leader, with too little lag to count as behind.
func isNearlyCaughtUp(s api.LocalStatus) bool {
	if s.Phase != api.PhaseServing || len(s.Groups) == 0 {
		return false
	}

	g := s.Groups[0]
	return g.Quarantine == nil && g.LeaderLast != nil && *g.LeaderLast <= g.AppliedIndex+api.BehindEntries
}

// heldPromotion finds out why the leader is not promoting a learner that has caught up. Only the leader knows.
type heldPromotion struct {
	askedAt time.Time
	why     string
}

// reason returns why the promotion needs the operator's help, or "" if it does not. It reads the cluster status at most
// once a second, and not at all if the promotion is prompt.
func (h *heldPromotion) reason(ctx context.Context, c *client.Client, a joinAnswer) string {
	if a.Role != api.RoleLearner {
		return ""
	}
	if h.askedAt.IsZero() {
		h.askedAt = time.Now()
	}

	// Under heavy load, the member may fall back to catching up.
	if time.Since(h.askedAt) < time.Second || a.Phase != joinPromote && h.why == "" {
		return h.why
	}

	h.why = ""
	if s := kit.ReadHealth(ctx, c); s != nil {
		for _, r := range s.Regions {
			if p := r.PromotionPending; r.ID == a.ID && p != nil && (p.Reason == api.PendingLinks || p.Reason == api.PendingQuorum) {
				h.why = "promotion_pending: " + p.Detail
			}
		}
	}
	h.askedAt = time.Now()
	return h.why
}
