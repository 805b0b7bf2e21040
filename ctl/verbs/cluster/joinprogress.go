package cluster

import "github.com/tidaldb/tidal/daemon/api"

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
