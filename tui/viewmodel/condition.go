package viewmodel

import (
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// Severity says how much something deserves to be looked at.
type Severity int

// The severities, least first.
const (
	Info Severity = iota
	Warn
	Crit
)

// slowAnswer is how long an answer may take before the way to a member is called slow. Regions are up to 250 ms
// apart, and a member that collects the status gives up after 500 ms.
const slowAnswer = 300 * time.Millisecond

// condition is the one thing that is most wrong with a member, least first.
type condition int

const (
	gone    condition = iota // removed from the roster
	well                     // nothing is wrong
	leading                  // nothing is wrong, and it leads
	waiting                  // it holds writes until there is a leader
	slow
	faulty // it keeps up a fault of a drill that cuts no member off
	skewed // its clock is wrong
	behind
	promoting // a learner that will vote
	stuck     // a learner that will not become a voter soon without help
	notReady
	reseeding
	slowStage // one stage of a write takes much longer than on the other voters
	crashLoop
	fullDisk
	diverged // its state differs from others, and no majority says which is right
	downLearner
	cutOff
	stuckStage // writes time out at one stage
	down
	quarantined
)

// severity returns how bad a condition is.
func (c condition) severity() Severity {
	switch {
	case c >= cutOff:
		return Crit
	case c >= waiting && c != promoting && c != reseeding:
		return Warn
	}
	return Info
}

// CutOff reports whether a member is cut off from a leader. Without a leader, no member has contact with one, which says nothing
// about its network.
func CutOff(r *api.Region, leader *string) bool {
	return r.Partitioned && (leader != nil || len(r.Faults) > 0)
}

// judge returns what judges the rows of a status.
func judge(s *api.Status) func(*api.Region) condition {
	found := findings(s)
	return func(r *api.Region) condition { return worstOf(r, found[r.Name], s.Leader) }
}

// worstOf judges a row by what it says and by what the status found about the member.
func worstOf(r *api.Region, found condition, leader *string) condition {
	switch {
	case r.Role == api.RoleRemoved:
		return gone
	case r.Quarantine != nil:
		return quarantined
	case !r.Reachable && r.Role == api.RoleLearner:
		return downLearner
	case !r.Reachable:
		return down
	case r.Partitioned && (leader != nil || r.Role != api.RoleVoter && CutOff(r, leader)):
		return cutOff
	case found >= slowStage:
		return found
	case r.Reseed != nil && r.Reseed.NeedBytes > 0:
		return fullDisk
	case r.ReseedRequired:
		return reseeding
	case r.PromotionPending != nil && !catchesUp(r.PromotionPending.Reason):
		return stuck
	case r.PromotionPending != nil:
		return promoting
	case r.Ready != nil && !*r.Ready:
		return notReady
	case found > slow:
		return found
	case r.TookMS != nil && *r.TookMS > slowAnswer.Milliseconds():
		return slow
	case Waiting(*r) != "":
		return waiting
	case r.IsLeader:
		return leading
	}
	return well
}

// catchesUp reports whether a learner that is pending for this reason becomes a voter without help.
func catchesUp(reason string) bool {
	return reason == api.PendingInstalling || reason == api.PendingBehind || reason == api.PendingChangeInFlight
}

// findings returns what the status found about members and their rows alone do not say.
func findings(s *api.Status) map[string]condition {
	found := map[string]condition{}
	find := func(member string, c condition) { found[member] = max(found[member], c) }
	for _, r := range s.Health.Reasons {
		switch r.Code {
		case "divergence_unresolved":
			find(r.Member, diverged)
		case "disk_full":
			find(r.Member, fullDisk)
		case api.ReasonSlow:
			find(r.Member, slowStage)
		case api.ReasonStuck, api.ReasonDiskHangs:
			find(r.Member, stuckStage)
		case "member_behind":
			find(r.Member, behind)
		case "clock_skew":
			find(r.Member, skewed)
		}
	}
	voters, up := ballot(s)
	for _, r := range voters[up:] { // a row must not look well while the picture leaves the voter out
		switch {
		case found[r.Name] == fullDisk, r.Reseed != nil && r.Reseed.Reason == api.ReseedCompacted: // its row says why
		case r.AppliedIndex != nil && s.Quorum.Voters > 0:
			find(r.Name, cutOff)
		case r.Reachable && r.AppliedIndex == nil:
			find(r.Name, notReady)
		}
	}
	for _, side := range s.Views {
		if s.Leader == nil || side.Leader != nil && *side.Leader == *s.Leader {
			continue
		}
		for _, name := range side.Members { // they follow another leader, or none
			find(name, cutOff)
		}
	}
	for i := range s.Regions {
		if r := &s.Regions[i]; len(r.Faults) > 0 && !cutsOff(s, r.Faults[0].ID) {
			find(r.Name, faulty)
		}
		if r := &s.Regions[i]; crashes(r) {
			find(r.Name, crashLoop)
		}
	}
	return found
}

// cutsOff reports whether a member is cut off from the leader while a fault is in force that it takes part
// in. The other side may keep the fault up too, and nothing is wrong with it.
func cutsOff(s *api.Status, fault string) bool {
	for i := range s.Regions {
		r := &s.Regions[i]
		if r.Reachable && r.Partitioned && slices.ContainsFunc(r.Faults, func(f api.Fault) bool { return f.ID == fault }) {
			return true
		}
	}
	return false
}
