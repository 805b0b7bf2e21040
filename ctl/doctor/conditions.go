package doctor

import (
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
)

// Condition is a member's most serious problem. Higher values are worse.
type Condition int

// The conditions.
const (
	Removed      Condition = iota // no longer in the roster
	Well                          // nothing is wrong
	Drilled                       // enforcing a drill fault that does not isolate any member
	NoNewLinks                    // blamed for failures to open new peer connections
	SlowLink                      // blamed for a slow link
	WrongClock                    // clock is skewed relative to the others
	Behind                        // lagging behind the leader
	Joining                       // new, and catching up normally
	NotPromoted                   // a learner whose promotion is blocked
	NotReady                      // not ready to serve clients
	Reseeding                     // its data is being replaced
	OutboxFailed                  // rejecting writes with ack=local
	NoClients                     // at its client connection limit
	Slow                          // one stage of a write takes much longer than on the other voters
	Unlinked                      // blamed for a link that is down
	Unsteady                      // it or its links keep failing
	Crashing                      // in a crash loop
	FullDisk                      // rejecting client writes for lack of disk space
	Diverged                      // state differs from the others, and no majority agrees
	LearnerDown                   // an unreachable learner
	CutOff                        // partitioned from the leader
	Stuck                         // writes time out at one stage
	Down                          // unreachable, and not in contact with any member
	Quarantined                   // its data cannot be trusted
)

const (
	// ConnectTime is how long a member that has started may take to connect to the others.
	ConnectTime = 10 * time.Second
	// settleTime is how long after its start a member that has joined may still be catching up, although it has its vote.
	settleTime = time.Minute
)

// Conditions returns the condition of each member in s.Regions, in the same order. It relies only on the
// members' own assessments, so all observers agree, and no member appears unhealthy while the health is ok
// and all checks pass.
func Conditions(s *api.Status) []Condition {
	named := namedConditions(s)
	all := make([]Condition, len(s.Regions))
	for i, r := range s.Regions {
		all[i] = conditionOf(subject{Region: r, status: s, named: named[r.Name]})
	}
	return all
}

// namedConditions returns each member's worst condition according to the health reasons, links, views, faults
// and crash counts in s.
func namedConditions(s *api.Status) map[string]Condition {
	byReason := map[string]Condition{
		api.ReasonClockSkew: WrongClock, api.ReasonBehind: Behind, api.ReasonOutbox: OutboxFailed, api.ReasonNoClients: NoClients,
		api.ReasonSlow: Slow, api.ReasonStuck: Stuck, api.ReasonDiskHangs: Stuck, api.ReasonDiskFull: FullDisk, api.ReasonUnresolved: Diverged,
		api.ReasonLinkSlow: SlowLink, api.ReasonLinkDown: Unlinked, api.ReasonUnsteady: Unsteady,
	}
	named := map[string]Condition{}
	name := func(member string, c Condition) { named[member] = max(named[member], c) }

	for _, reason := range s.Health.Reasons {
		name(reason.Member, byReason[reason.Code])
	}
	for _, member := range closedLinks(Input{Status: *s}).members {
		name(member, NoNewLinks)
	}

	for _, side := range s.Views {
		followsAnother := s.Leader != nil && (side.Leader == nil || *side.Leader != *s.Leader)
		for _, member := range side.Members {
			if followsAnother {
				name(member, CutOff)
			}
		}
	}

	for _, r := range s.Regions {
		if len(r.Faults) > 0 && !cutsOff(s, r.Faults[0].ID) {
			name(r.Name, Drilled)
		}
		if Crashes(r) {
			name(r.Name, Crashing)
		}
	}
	return named
}

// cutsOff reports whether the drill fault with the given id has isolated a member. Members on the other side
// may enforce the same fault while being healthy.
func cutsOff(s *api.Status, fault string) bool {
	return slices.ContainsFunc(s.Regions, func(r api.Region) bool {
		return r.IsIsolated() && slices.ContainsFunc(r.Faults, func(f api.Fault) bool { return f.ID == fault })
	})
}

// isCutOff reports whether r is running but partitioned from the others. When there is no leader, lack of
// leader contact says nothing about a member's network, so the voters outside the largest connected group
// count as cut off.
func isCutOff(s *api.Status, r api.Region, named Condition) bool {
	if r.IsIsolated() && (s.Leader != nil || r.Role != api.RoleVoter && len(r.Faults) > 0) {
		return true
	}

	// A voter may also be excluded because it cannot store entries, in which case that is its condition.
	leftOut := r.IsOutOfQuorum() && (r.AppliedIndex != nil || r.Heard)
	awaitsSnapshot := r.NeedsSnapshot() || r.LacksRoomForSnapshot()
	return leftOut && !awaitsSnapshot && !r.IsCatchingUp() && named != FullDisk && named != Stuck
}

// joins reports whether r is a new member whose only problem is that it has not caught up yet.
func joins(s *api.Status, r api.Region, named Condition) bool {
	age := Uptime(r)
	connecting := r.UptimeMS != nil && age < ConnectTime && len(r.Faults) == 0
	if connecting && (named == Unlinked || named == CutOff) {
		named = Behind
	}

	hindered := named > Well && named != Behind || r.Partitioned && !connecting
	failing := r.Reseed != nil && (r.Reseed.NeedBytes > 0 || r.Reseed.Failure != nil || r.Reseed.Refused != nil)
	catchUp := r.CatchUp
	if hindered || failing || GetsNowhere(catchUp) || !r.Reachable || s.Leader == nil {
		return false
	}

	unready := r.IsUnready()
	if p := r.PromotionPending; p != nil {
		return PromotionProgresses(p.Reason) || (connecting || catchUp.Advances()) && p.Reason == api.PendingNoContact
	}

	stillJoins := catchUp != nil && catchUp.Cause == api.CatchUpJoin && (catchUp.Advances() || r.Warming)
	if r.Role == api.RoleLearner || stillJoins {
		return unready || named == Behind
	}

	first := r.BootEpoch != nil && *r.BootEpoch == 1
	if r.Role == api.RoleNonVoter && unready {
		return first && (r.Reseed == nil || r.Reseed.Reason == api.ReseedCompacted)
	}

	// The initial members are also on their first boot, but they started at the same time as the leader.
	newer := slices.ContainsFunc(s.Regions, func(other api.Region) bool { return other.IsLeader && Uptime(other) > age+ConnectTime })
	return first && newer && age < settleTime && (unready || named == Behind)
}

// PromotionProgresses reports whether a learner that is pending for this reason becomes a voter without help.
func PromotionProgresses(reason string) bool {
	return slices.Contains([]string{api.PendingInstalling, api.PendingBehind, api.PendingChangeInFlight, api.PendingUnverified, api.PendingConnecting}, reason)
}

// Joiners returns the joining members if they are the only reason why the cluster is degraded. It returns nil
// if the cluster is healthy or has any other problem.
func Joiners(s *api.Status) (names []string) {
	for i, c := range Conditions(s) {
		if c == Joining {
			names = append(names, s.Regions[i].Name)
		} else if c > Joining { // It may be the voter that a learner of the same name replaces.
			return nil
		}
	}

	aboutAnother := func(r api.Reason) bool { return !slices.Contains(names, r.Member) }
	if len(s.Health.Reasons) == 0 || slices.ContainsFunc(s.Health.Reasons, aboutAnother) {
		return nil
	}
	return names
}

// BadLinks returns the bad links between running members.
func BadLinks(s *api.Status) forecast.Links { return forecast.PictureOf(*s).LiveLinks() }

// Uptime returns the uptime of r's process, or 0 if it is unknown.
func Uptime(r api.Region) time.Duration {
	if r.UptimeMS == nil {
		return 0
	}
	return time.Duration(*r.UptimeMS) * time.Millisecond
}
