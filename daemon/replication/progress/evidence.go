package progress

import (
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// leader returns the current leader, or 0.
func (j *Judgement) leader() ident.MemberID {
	for _, id := range j.order {
		if j.members[id].Leader {
			return id
		}
	}
	return 0
}

// leadersReport returns the current leader's measurements, or nil if there is no leader or its reports have stopped.
func (j *Judgement) leadersReport() *api.Measurements { return j.Heard(j.leader()) }

// evidence is what the current reports can show about a member. A missing report shows nothing.
type evidence struct {
	own     *api.Measurements // its own report; nil if there is none, or its replica does no work
	network bool              // whether the current leader's report measures its replication too
}

// evidenceOn returns what the current reports can show about member id.
func (j *Judgement) evidenceOn(id ident.MemberID) evidence {
	m := j.members[id]
	if !m.reports() || m.Measured.Reseeds { // A closed or quarantined replica looks healthy, because it does no work.
		return evidence{}
	}

	leaders := j.leadersReport()
	if leaders == nil {
		return evidence{own: m.Measured}
	}

	// A leader does not measure itself, and measures a non-voter only while it lags.
	_, isMeasured := leaders.Acks[m.ID]
	return evidence{own: m.Measured, network: isMeasured || m.Leader || !m.Voter}
}

// covers reports whether e would reveal trouble if it were still present.
func (e evidence) covers(trouble api.Trouble) bool {
	switch {
	case trouble.Condition == api.TroubleSilent: // Any report ends a silence.
		return true
	case isOverNetwork(trouble):
		return e.network
	case e.own == nil:
		return false
	case trouble.Stage == api.StageSync:
		return hasImproved(e.own.Sync, trouble)
	case trouble.Stage == api.StageApply:
		return hasImproved(e.own.Apply, trouble)
	}
	return true
}

// hasImproved reports whether a stage has recently done work, and was much faster than during trouble. An idle stage is
// never judged to be slow, and nor is one whose peers are no faster.
func hasImproved(t api.Timing, trouble api.Trouble) bool {
	// Some work is quick even on a slow disk, because it needs no sync. So the slow work must have left the window too.
	isInTime := max(t.LeastMS, t.HighMS, t.WaitingMS) < inTimeMS
	return t.LeastMS > 0 && t.LeastMS <= trouble.TookMS/2 && isInTime
}

// isOverNetwork reports whether trouble is measured against the leader.
func isOverNetwork(trouble api.Trouble) bool {
	byCondition := trouble.Condition == api.TroubleLinks || trouble.Condition == api.TroubleBehind
	return byCondition || trouble.Stage == api.StageReplicate || trouble.Stage == api.StageForward
}
