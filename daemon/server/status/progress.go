package status

import (
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/replication/progress"
)

// Progress returns this member's assessment of its own health.
func (s *Self) Progress() api.MemberProgress {
	if s.opts.Progress == nil {
		return progress.Well()
	}
	return s.opts.Progress.Judged().Own()
}

// progressOf returns r's health assessment. A long wait for the disk makes a member stuck even before it has been judged.
func (v *view) progressOf(r *Report) api.MemberProgress {
	if r.isStuckInstalling() {
		return *r.Local.Progress
	}

	p, ok := v.progress[r]
	if !ok {
		p = progress.Well()
	}

	if g := r.group(); g != nil && g.UnsyncedMS >= progress.StuckMS {
		p.Condition, p.Stage, p.InTime = api.ConditionStuck, api.StageSync, false
		p.Sync.WaitingMS = float64(g.UnsyncedMS)
	}
	return p
}

// isStuckInstalling reports whether r's member is stuck although its replica is closed, which only a stalled install causes.
func (r *Report) isStuckInstalling() bool {
	return r.Local != nil && r.closed() && r.Local.Progress != nil && r.Local.Progress.Condition == api.ConditionStuck
}

// leaderOutOfReach reports whether the leader does not respond, and no member that measures its progress can forward to it.
func (v *view) leaderOutOfReach() bool {
	if leader := v.leading(); leader == nil || leader.Local != nil {
		return false
	}

	for r, p := range v.progress {
		if r != v.leading() && p.Forward.WaitingMS < progress.StuckMS {
			return false
		}
	}
	return len(v.progress) > 0
}

// lacksOldEntries reports whether a member is seconds behind the leader, although none of its stages is to blame.
func (v *view) lacksOldEntries(r *api.Region) bool {
	leader := v.leading()
	if leader == nil || leader.Local == nil || leader.Local.Measurements == nil || r.Progress == nil {
		return false
	}

	blameless := r.Progress.Condition == api.ConditionWell || r.CatchUp.Gains()
	return blameless && slices.Contains(leader.Local.Measurements.Behind, r.ID)
}

// storesNothing reports whether entries no longer reach the log of a member with this progress.
func storesNothing(p api.MemberProgress) bool {
	return p.Condition == api.ConditionStuck && (p.Stage == api.StageSync || p.Stage == api.StageReplicate)
}

// unwell returns the health finding for a slow or stuck member, unless one of its other findings explains it.
func (v *view) unwell(r *Report) (reason api.Reason, found bool) {
	p := v.progressOf(r)
	if p.Condition == api.ConditionWell {
		return api.Reason{}, false
	}

	reason = api.Reason{Code: api.ReasonSlow, Member: r.Member.Name, Detail: progressText(p)}
	if p.Condition == api.ConditionStuck {
		reason.Code = api.ReasonStuck
	}
	if reason.Code == api.ReasonStuck && p.Stage == api.StageSync {
		reason.Code, reason.Detail = api.ReasonDiskHangs, fmt.Sprintf("an append has waited for %d s", int(p.Sync.WaitingMS)/1000)
		return reason, true
	}

	if r.isStuckInstalling() {
		reason.Detail = fmt.Sprintf("stuck: installing a snapshot has made no progress for %.0f s", p.Sync.WaitingMS/1000)
		return reason, true
	}

	if r.Local == nil { // It is only reachable indirectly.
		return reason, !v.catchUpOf(r).Explains(p)
	}

	full := r.Local.Disk != nil && r.Local.Disk.Full
	catchesUp := !r.Local.Ready && (p.Stage == api.StageReplicate || p.Condition == api.ConditionSlow)

	// Writes never depend on a member without a vote, so any of its delays is excused while it gains.
	catchUp := v.catchUpOf(r)
	gains := r.Member.Role != api.RoleVoter && catchUp.Gains()
	explained := full || catchesUp || gains || catchUp.Explains(p)
	return reason, !explained && r.Sound() && !r.awaitsSnapshot()
}

// progressText describes a member's condition, as in "slow: syncing its disk takes 812 ms".
func progressText(p api.MemberProgress) string {
	timing := p.Of(p.Stage)
	switch p.Condition {
	case api.ConditionSlow:
		return api.StageText(p.Condition, p.Stage, timing.UsualMS)
	case api.ConditionStuck:
		return api.StageText(p.Condition, p.Stage, timing.LongestMS())
	}
	return "well"
}

const fullOfClients = "it has reached its client connection limit, so it refuses new clients"

// WritesCheck returns a failing /readyz/writes check while clients should use another member. Otherwise found
// is false.
func (s *Self) WritesCheck() (check api.ReadyCheck, found bool) {
	p := s.Progress()
	var cause string
	switch {
	case p.Condition == api.ConditionStuck:
		cause = "this member is " + progressText(p)
	case p.Full:
		cause = fullOfClients
	case p.Relapses > 0 && !p.InTime:
		cause = fmt.Sprintf("this member or its links have failed %d times within minutes", p.Relapses)
	default: // The cause is at the leader.
		p.Condition, p.Stage = api.ConditionStuck, api.StageForward
		cause = "this member is " + progressText(p)
	}
	return api.ReadyCheck{Name: "progress", Detail: cause + "; see tidalctl status"}, !p.Serves
}

// SpareCheck returns a failing /readyz/writes check on one follower while bad links leave the cluster with no
// spare voter. On all other members, found is false.
func (s *Self) SpareCheck() (check api.ReadyCheck, found bool) {
	const detail = "bad links between this member and other voters leave the cluster with no spare voter; see tidalctl status"
	return api.ReadyCheck{Name: "links", Detail: detail}, s.opts.Progress != nil && s.opts.Progress.Judge().IsWithdrawn()
}

func timingText(t api.Timing) string {
	switch {
	case t.WaitingMS > t.UsualMS && t.WaitingMS >= 100:
		return fmt.Sprintf("work has waited for %.0f ms", t.WaitingMS)
	case t.UsualMS == 0:
		return "there was too little work to measure"
	}
	return fmt.Sprintf("it usually takes %.1f ms", t.UsualMS)
}

// whyProgress breaks down a member's write latency by stage.
func whyProgress(local api.LocalStatus) []api.Question {
	p := local.Progress
	if p == nil {
		return nil
	}

	q := api.Question{Question: api.WhyProgress, OK: p.Condition == api.ConditionWell, Detail: "it is " + progressText(*p)}
	if q.OK { // The timings say nothing about the member's data, which may be corrupt.
		q.Detail = "no stage of its writes is slow or stuck"
	}
	for _, stage := range api.Stages() {
		timing := p.Of(stage)
		ok := stage != p.Stage && timing.WaitingMS < progress.StuckMS
		q.Checks = append(q.Checks, api.Check{Code: stage, OK: ok, Detail: timingText(timing), Measured: new(timing.LongestMS()), Unit: "ms"})
	}
	if p.Restarts > 0 {
		q.OK, q.Detail = false, "it is in a crash loop"
		q.Checks = append(q.Checks, api.Check{Code: "restarts", Detail: fmt.Sprintf("it has crashed %d times within minutes", p.Restarts)})
	}
	if p.Relapses > 0 && p.Restarts == 0 {
		q.OK, q.Detail = false, "it keeps failing"
		detail := fmt.Sprintf("it has stalled, or its links have failed, %d times within minutes", p.Relapses)
		q.Checks = append(q.Checks, api.Check{Code: "relapses", Detail: detail})
	}
	if p.Full {
		q.OK, q.Detail = false, "it refuses new clients"
		q.Checks = append(q.Checks, api.Check{Code: "connections", Detail: fullOfClients})
	}
	if p.Draining {
		q.OK, q.Detail = false, "it is stopping"
		q.Checks = append(q.Checks, api.Check{Code: "draining", Detail: "it is draining client connections, for at most http.drain"})
	}
	return []api.Question{q}
}
