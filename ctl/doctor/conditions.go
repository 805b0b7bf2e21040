package doctor

import (
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
)

// Condition is the one thing that is most wrong with a member. A greater one is worse.
type Condition int

// The conditions.
const (
	Removed      Condition = iota // from the roster
	Well                          // nothing is wrong
	Drilled                       // it keeps up the fault of a drill that cuts no member off
	NoNewLinks                    // it is to blame for new connections between members that fail
	SlowLink                      // it is to blame for a slow link
	WrongClock                    // by the clocks of the others
	Behind                        // the leader
	Joining                       // it is new, and catches up without help
	NotPromoted                   // it is a learner that will not become a voter without help
	NotReady                      // for clients
	Reseeding                     // its data is being replaced
	OutboxFailed                  // it takes no writes with ack=local
	NoClients                     // all its connections for clients are in use
	Slow                          // one stage of a write takes much longer than on the other voters
	Unlinked                      // it is to blame for a link that is down
	Unsteady                      // it or its links keep failing
	Crashing                      // again and again
	FullDisk                      // it takes no writes of clients
	Diverged                      // its state differs from others, and no majority says which is right
	LearnerDown                   // it does not respond, and has no vote
	CutOff                        // from the leader
	Stuck                         // writes time out at one stage
	Down                          // it does not respond, and no member hears it
	Quarantined                   // its data cannot be trusted
)

const (
	// ConnectTime is how long a member that has started may take to connect to the others.
	ConnectTime = 10 * time.Second
	// settleTime is how long after its start a member that has joined may still be catching up, although it has its vote.
	settleTime = time.Minute
)

// Conditions returns the condition of each row of a status, in their order. It adds no judgement to that of the members, so every
// observer comes to the same result, and no member is in trouble while the health is ok and all checks pass.
func Conditions(s *api.Status) []Condition {
	named := namedConditions(s)
	all := make([]Condition, len(s.Regions))
	for i, r := range s.Regions {
		all[i] = conditionOf(s, r, named[r.Name])
	}
	return all
}

// conditionOf returns the condition of a row. named is what the rest of the status says about the member.
func conditionOf(s *api.Status, r api.Region, named Condition) Condition {
	switch {
	case r.Role == api.RoleRemoved:
		return Removed
	case r.Quarantine != nil:
		return Quarantined
	case !r.Reachable && !r.Heard && r.Role == api.RoleLearner:
		return LearnerDown
	case !r.Reachable && !r.Heard:
		return Down
	case joins(s, r, named):
		return Joining
	case isCutOff(s, r, named):
		return CutOff
	case named >= OutboxFailed:
		return named
	case r.Reseed != nil && r.Reseed.NeedBytes > 0:
		return FullDisk
	case r.ReseedRequired:
		return Reseeding
	case r.PromotionPending != nil:
		return NotPromoted
	case r.Ready != nil && !*r.Ready, r.Up != nil && !*r.Up && r.AppliedIndex == nil:
		return NotReady
	}
	return max(named, Well)
}

// namedConditions returns what a status says about members beside their rows.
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

// cutsOff reports whether the fault of a drill has cut a member off. The other side may keep the fault up too, and nothing is wrong with it.
func cutsOff(s *api.Status, fault string) bool {
	return slices.ContainsFunc(s.Regions, func(r api.Region) bool {
		return r.Reachable && r.Partitioned && slices.ContainsFunc(r.Faults, func(f api.Fault) bool { return f.ID == fault })
	})
}

// isCutOff reports whether a member that runs does not work together with the others. Without a leader, no member has contact with one,
// which says nothing about its network. Then the voters outside the largest side are cut off.
func isCutOff(s *api.Status, r api.Region, named Condition) bool {
	if r.Partitioned && r.Reachable && (s.Leader != nil || r.Role != api.RoleVoter && len(r.Faults) > 0) {
		return true
	}

	// A voter may also be left out because it stores nothing, and then that is its condition.
	leftOut := r.Up != nil && !*r.Up && (r.AppliedIndex != nil || r.Heard)
	awaitsSnapshot := r.Reseed != nil && (r.Reseed.Reason == api.ReseedCompacted || r.Reseed.NeedBytes > 0)
	return leftOut && !awaitsSnapshot && named != FullDisk && named != Stuck
}

// joins reports whether a member is new, and nothing is wrong with it but that it has yet to catch up.
func joins(s *api.Status, r api.Region, named Condition) bool {
	age := Uptime(r)
	connecting := r.UptimeMS != nil && age < ConnectTime && len(r.Faults) == 0
	if connecting && (named == Unlinked || named == CutOff) {
		named = Behind
	}

	hindered := named > Well && named != Behind || r.Partitioned && !connecting
	failing := r.Reseed != nil && (r.Reseed.NeedBytes > 0 || r.Reseed.Failure != nil || r.Reseed.Refused != nil)
	catchUp := CatchUpOf(r)
	if hindered || failing || GetsNowhere(catchUp) || !r.Reachable || s.Leader == nil {
		return false
	}

	unready := r.Ready != nil && !*r.Ready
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

	// The founders of a cluster have their first start too, but at the same time as their leader.
	newer := slices.ContainsFunc(s.Regions, func(other api.Region) bool { return other.IsLeader && Uptime(other) > age+ConnectTime })
	return first && newer && age < settleTime && (unready || named == Behind)
}

// PromotionProgresses reports whether a learner that is pending for this reason becomes a voter without help.
func PromotionProgresses(reason string) bool {
	return slices.Contains([]string{api.PendingInstalling, api.PendingBehind, api.PendingChangeInFlight, api.PendingUnverified}, reason)
}

// Joiners returns the members whose join is all that the health complains of; none if it has any other reason, or no reason.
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

// BadLinks returns the bad links between the members that run. For a status of an earlier version, those are the links that are down.
func BadLinks(s *api.Status) forecast.Links { return forecast.PictureOf(*s).LiveLinks() }

// Uptime returns how long the process of a member has run; 0 if that is not known.
func Uptime(r api.Region) time.Duration {
	if r.UptimeMS == nil {
		return 0
	}
	return time.Duration(*r.UptimeMS) * time.Millisecond
}
