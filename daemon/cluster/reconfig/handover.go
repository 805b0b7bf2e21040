package reconfig

import (
	"cmp"
	"slices"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/model/membership"
)

// contactWithin is the minimum time for which a leader counts as new.
const contactWithin = time.Second

// isNew reports whether the leader has only just been elected. If so, healthy members may not have responded
// to it yet, and requests that were queued at the previous leader may still be in transit.
func isNew(v membership.View) bool { return v.Now.Sub(v.Led) < max(contactWithin, v.Policy.Round) }

// missesMembers reports whether a check failed because a member is not responding to or following the leader.
// During a leadership change, such a failure is not evidence against the member.
func missesMembers(checks []membership.Check) bool {
	gates := []string{membership.GateContact, membership.GatePresent, membership.GateNew, membership.GateRest, membership.GateConnected, api.CheckLastCopy}
	return slices.ContainsFunc(checks, func(c membership.Check) bool { return !c.OK && slices.Contains(gates, c.Code) })
}

// isMoving reports whether a leadership change has started, for any reason, since this round of decisions
// began.
func (l *leader) isMoving(o *lifecycle.Opening) bool {
	s := o.Replica.Status()
	return s.State != raft.StateLeader || s.Term != l.term || s.Transferee != 0
}

// handsOver reports whether a transfer started by handOver may still succeed. The replica's status reflects
// the transfer too late to be used for this.
func (l *leader) handsOver(v membership.View) bool {
	return !l.handing.IsZero() && v.Now.Sub(l.handing) < l.opts.Handover
}

// handOver transfers leadership because request x must be carried out by a different leader. It reports
// whether the transfer may still succeed. After the transfer, x fails with an error that identifies the new
// leader.
//
// A new leader serves its other requests first. Otherwise two members that are both about to lose their votes
// could pass leadership back and forth forever.
func (l *leader) handOver(o *lifecycle.Opening, x *Request, v membership.View) bool {
	if x.handedOver {
		return false
	}
	if isNew(v) {
		return true
	}
	successors := l.opts.Successors(o.Replica.Status())
	if len(successors) == 0 {
		return false
	}
	if predicted := x.change.Forecast; predicted != nil {
		if chosen, ok := v.Roster.Named(predicted.Successor); ok && slices.Contains(successors, chosen.ID) {
			successors = slices.Insert(successors, 0, chosen.ID)
		}
	}

	waiting := l.requests.all()
	stays := slices.IndexFunc(successors, func(id ident.MemberID) bool {
		m, _ := v.Roster.Member(id)
		return !slices.ContainsFunc(waiting, func(x *Request) bool { return x.unseats == m.Name })
	})
	x.handedOver, l.handing = true, v.Now
	o.Replica.Transfer(successors[max(stays, 0)], api.Succession{Reason: cmp.Or(x.succession, api.SuccessionRemoval)})
	return true
}
