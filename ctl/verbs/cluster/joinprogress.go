package cluster

import "github.com/tidaldb/tidal/daemon/api"

// The stages of a join, in their order.
const (
	stageAdmit = iota
	stageSnapshot
	stageCatchUp
)

// joinProgress is how far a join has come. It goes by numbers, because the text of a member that is stuck keeps changing: it names
// another seed, or a longer time. The zero joinProgress has not begun.
type joinProgress struct {
	stage    int
	received int64   // of the snapshot that is being sent
	lag      *uint64 // the fewest entries by which the member was behind; nil: it has had no leader
}

// advance takes in the status of the member, and reports whether the join has made progress.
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

	// A member may gain on the leader for long before its lag is lower than just after its snapshot.
	moved = moved || s.CatchUp.Gains() && s.CatchUp.Rate > 0 && s.CatchUp.Left() > api.BehindEntries

	// Under load a member applies entries all the time, also while it falls behind or cannot be promoted.
	if g.LeaderLast != nil && stage == stageCatchUp {
		if lag := *g.LeaderLast - min(g.AppliedIndex, *g.LeaderLast); p.lag == nil || lag < *p.lag {
			p.lag, moved = &lag, true
		}
	}
	return moved
}
