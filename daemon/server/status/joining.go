package status

import (
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/progress"
)

// The leader sees little of a joining member's progress. The member does not respond to Raft messages until
// it has installed its snapshot, and after that heartbeats queue behind batches of entries. The status
// therefore relies on the member's own progress reports.

// catchUpOf returns r's catch-up progress, re-evaluated against the other members' reports, or nil if r
// reports none.
func (v *view) catchUpOf(r *Report) *api.CatchUp {
	// A status request may time out behind the data, while the member's reports travel the other way.
	if v.heard[r] && r.Gossip != nil {
		return v.withLeadersEstimate(r, r.Gossip.CatchUp)
	}
	if r.Local == nil || r.Local.CatchUp == nil || r.Empty || r.Former {
		return nil
	}

	c := *r.Local.CatchUp
	leader := v.leads()
	switch {
	case leader == nil:
	case c.Phase == api.CatchUpRequest && v.awaitsItsTurn(r, leader):
		c.Condition = api.CatchUpAdvancing
	case c.Phase == api.CatchUpLog && leader.EntriesPerSecond != nil && v.last != nil && r.group() != nil:
		lag := *v.last - min(*v.last, r.group().AppliedIndex)
		c = progress.Against(c, lag, *leader.EntriesPerSecond)
		if r.Local.Measurements != nil && leader.Measurements != nil {
			c = progress.ByVolume(c, *r.Local.Measurements, *leader.Measurements)
		}
	}
	return v.withLeadersEstimate(r, &c)
}

// withLeadersEstimate returns r's progress c with the leader's estimate of the time left, if there is one. Only
// the leader has the missing entries' sizes.
func (v *view) withLeadersEstimate(r *Report, c *api.CatchUp) *api.CatchUp {
	leader := v.leads()
	applies := c != nil && c.Phase == api.CatchUpLog && c.Condition != api.CatchUpStalled
	if !applies || leader == nil || leader.Measurements == nil {
		return c
	}

	estimated := *c
	switch eta, known := leader.Measurements.CatchUpETAMS[r.Member.ID]; {
	case eta == api.NeverMS:
		estimated.Condition = api.CatchUpFollowing
		if c.Left() > api.BehindEntries {
			estimated.Condition = api.CatchUpFallingBehind
		}
		estimated.ETAMS = nil
	case known:
		estimated.Condition = api.CatchUpAdvancing
		estimated.ETAMS = &eta
	}
	return &estimated
}

// hasBacklog reports whether r is catching up, and still lacks entries that are seconds old.
func (v *view) hasBacklog(r *Report) bool {
	leader := v.leads()
	isBehind := leader != nil && leader.Measurements != nil && slices.Contains(leader.Measurements.Behind, r.Member.ID)
	return isBehind && v.catchUpOf(r).Gains()
}

// awaitsItsTurn reports whether the leader is still preparing r's snapshot, or is busy with other members'
// snapshots.
func (v *view) awaitsItsTurn(r *Report, leader *api.LocalStatus) bool {
	receives := func(other Report) bool {
		return other.Local != nil && other.Local.CatchUp.Advances() && other.Local.CatchUp.Phase == api.CatchUpSnapshot
	}
	return leader.Pending[r.Member.ID].Reason == api.PendingInstalling || slices.ContainsFunc(v.rows, receives)
}

// hasJustReopened reports whether r installed a snapshot so recently that its new replica may not have received a
// heartbeat yet.
func (r *Report) hasJustReopened() bool {
	c := r.Local.CatchUp
	installed := c != nil && (c.Phase == api.CatchUpInstall || c.Phase == api.CatchUpLog)
	return installed && c.IdleMS <= contactLost.Milliseconds()
}

// cutOff is like Report.cutOff, but returns false for a member that is gaining on the leader, because one
// batch of entries can take that long. A voter must also be receiving data from the leader.
func (v *view) cutOff(r *Report) bool {
	if !r.cutOff() || !v.catchUpOf(r).Gains() {
		return r.cutOff()
	}

	leader := v.leading()
	receives := leader != nil && r.hears(leader, linkLost)
	return r.Member.Role == api.RoleVoter && !receives
}

// withoutFilledLinks drops the link faults that a non-voting member's catch-up explains. The transfer slows
// all of its links, and on the link to the leader, other messages queue behind the entries for seconds.
func (v *view) withoutFilledLinks(links forecast.Links) forecast.Links {
	for i := range v.rows {
		r := &v.rows[i]
		c := v.catchUpOf(r)
		if v.isVoter(r.Member.Name) || !c.Advances() {
			continue
		}

		links = slices.DeleteFunc(links, func(l api.BadLink) bool {
			hasOwnCause := l.Drill || l.DropsLarge || l.Failures > 0 || l.NewFailure != ""
			carriesEntries := c.Gains() && l.Touches(v.nameOf(v.leader))
			return l.Touches(r.Member.Name) && !hasOwnCause && (!l.Broken() || carriesEntries)
		})
	}
	return links
}

// reconciled returns p, the leader's reason for not promoting the named learner, corrected with the learner's
// own progress report c.
func reconciled(p api.Pending, name string, c *api.CatchUp) api.Pending {
	// The other reasons either are unrelated to catching up, or already describe it.
	aboutProgress := []string{api.PendingNoContact, api.PendingBehind, api.PendingFallingBehind}
	if c == nil || !slices.Contains(aboutProgress, p.Reason) {
		return p
	}

	switch {
	case c.Gains():
		p.Reason = api.PendingBehind
		p.Detail = fmt.Sprintf("%s is %d entries behind the leader, and is catching up", name, c.Left())
	case c.Advances():
		p.Reason = api.PendingInstalling
		p.Detail = name + " cannot accept entries until it has installed its snapshot"
	case c.Condition == api.CatchUpFallingBehind && c.Phase == api.CatchUpSnapshot:
		p.Reason = api.PendingFallingBehind
		p.Detail = name + " is receiving its snapshot more slowly than new entries are written"
	case c.Condition == api.CatchUpFallingBehind:
		p.Reason = api.PendingFallingBehind
		p.Detail = fmt.Sprintf("%s is %d entries behind the leader, and applies them no faster than they are written", name, c.Left())
	default:
		return p
	}

	// The leader's own rate fluctuates with each batch, and would contradict the reason.
	p.Rate = nil
	p.ETAMS = nil
	if c.Phase == api.CatchUpLog && c.ETAMS != nil && *c.ETAMS > 0 {
		p.Rate = new(float64(c.Left()) * 1000 / float64(*c.ETAMS))
		p.ETAMS = c.ETAMS
	}
	return p
}

// explainCatchUp corrects the leader's part of w using the learner's status row, as reconciled does for a
// status.
func explainCatchUp(w *api.Why, row api.Region) {
	if w.Pending == nil {
		return
	}

	w.Pending = new(reconciled(*w.Pending, row.Name, row.CatchUp))
	if !row.CatchUp.Advances() {
		return
	}

	for _, q := range w.Questions {
		for i := 0; q.Question == api.WhyVoter && i < len(q.Checks); i++ {
			check := &q.Checks[i]
			switch {
			case check.Code == membership.GateContact && !check.OK && w.Pending.Reason != api.PendingTLS:
				check.Detail = row.Name + " will respond to the leader once it has stored the data in transit"
			case check.Code == membership.GateInstall && check.OK && !row.CatchUp.Gains():
				check.OK = false
				check.Detail = row.Name + " has yet to install its snapshot"
			}
		}
	}
}
