package members

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/daemon/api"
)

// memberSet is the desired size of a group of members named like StatefulSet pods: name-0, name-1 and so on.
type memberSet struct {
	name   string
	count  int
	voters bool
}

// ordinal returns member's index in the set, or -1 if it does not belong to the set.
func (set memberSet) ordinal(member string) int {
	digits, ok := strings.CutPrefix(member, set.name+"-")
	n, err := strconv.Atoi(digits)
	if !ok || err != nil || n < 0 || strconv.Itoa(n) != digits {
		return -1
	}
	return n
}

// scaleGoal is the desired state for "members scale".
type scaleGoal struct {
	sets []memberSet
	// prepare is set before the replica count changes, when no member is expected to start or stop yet.
	prepare bool
	// anyHealth is set if the cluster need not be healthy.
	anyHealth bool
	// sameVersion is set if the members are to run the version of this program.
	sameVersion bool
}

// checksRestarts reports whether the members must be able to restart. A rollback is exempt, because it may be the cure.
func (g scaleGoal) checksRestarts() bool { return g.prepare && !g.anyHealth }

// scaleState is the cluster as "members scale" sees it.
type scaleState struct {
	api.Status
	// holders is the set of non-voters that are configured to hold shard replicas.
	holders map[string]bool
	// upgrade has the cluster's capabilities. It is read only for scaleGoal.sameVersion.
	upgrade api.Upgrade
}

// scaleWait is the action for a step that only waits. All other actions change the cluster.
const scaleWait = "wait"

// scaleStep is a change to one member, or a condition to wait for.
type scaleStep struct {
	Action string `json:"action"` // demote, promote, remove, finalize or wait
	Member string `json:"member,omitempty"`
	Detail string `json:"detail"`
}

// steps returns the steps needed to get from state to the goal, or none if it has been reached. The caller
// must reread the status after taking the first step.
//
// A member that is still reachable is never removed, because it would reject the requests that a load
// balancer keeps sending until its next probe. It is demoted instead: a non-voter still serves requests, and
// the quorum no longer depends on it.
func (g scaleGoal) steps(state scaleState) []scaleStep {
	s := state.Status
	if s.Leader == nil || !s.Consistent {
		if g.prepare && g.anyHealth && !g.hasSurplus(s) {
			return nil // A rollback may be what brings the leader back.
		}
		return []scaleStep{{Action: scaleWait, Detail: "the cluster has no leader that all members follow"}}
	}
	var removals, roles, waits []scaleStep
	for _, set := range g.sets {
		present := map[int]bool{}
		for _, r := range slices.Backward(s.Regions) {
			n := set.ordinal(r.Name)
			if n < 0 || r.Role == api.RoleRemoved {
				continue
			}
			present[n] = present[n] || r.Role != api.RoleLearner
			switch {
			case n < set.count:
				if set.voters && r.Role == api.RoleNonVoter && !g.prepare {
					roles = append(roles, scaleStep{"promote", r.Name, r.Name + " is staying, so it must be a voter"})
				}
			case r.IsDown():
				removals = append(removals, scaleStep{"remove", r.Name, r.Name + " is surplus and has stopped"})
			case r.Role == api.RoleLearner:
				waits = append(waits, scaleStep{scaleWait, r.Name, r.Name + " is still joining"})
			case r.Role == api.RoleVoter || state.holders[r.Name]:
				roles = append(roles, scaleStep{"demote", r.Name, r.Name + " is surplus, and must give up its vote and its shards"})
			case holdsACopy(s, r.Name):
				waits = append(waits, scaleStep{scaleWait, r.Name, r.Name + " still holds shard replicas"})
			case !g.prepare:
				waits = append(waits, scaleStep{scaleWait, r.Name, r.Name + " is still running; lower the replica count"})
			}
		}
		for n := 0; n < set.count && !g.prepare; n++ {
			if !present[n] {
				waits = append(waits, awaitJoin(set.name+"-"+strconv.Itoa(n)))
			}
		}
	}
	// Remove stopped members even if the cluster is unhealthy, because their absence is what degrades it.
	steps := removals
	if v := verdict.OfStatus(s); !v.Healthy && !g.anyHealth {
		why := cmp.Or(strings.Join(doctor.Reasons(s.Health.Reasons), "; "), doctor.Voters(s.Quorum))
		steps = append(steps, scaleStep{Action: scaleWait, Detail: "the health is " + v.Level + ": " + strings.Join(strings.Fields(why), " ")})
	}
	steps = slices.Concat(steps, roles, waits)

	// Finalizing cannot be undone, so it comes after everything that could fail.
	if g.sameVersion && !g.prepare {
		steps = append(steps, g.upgradeSteps(state)...)
	}
	return steps
}

// isSettled reports whether steps describe a healthy cluster that has no stopped members left to remove.
func isSettled(steps []scaleStep) bool {
	return !slices.ContainsFunc(steps, func(step scaleStep) bool {
		awaitsHealth := step.Action == scaleWait && step.Member == ""
		return awaitsHealth || step.Action == "remove"
	})
}

// awaitJoin returns the step that waits for a new member.
func awaitJoin(name string) scaleStep {
	return scaleStep{scaleWait, name, name + " has not joined yet"}
}

// hasSurplus reports whether any member's ordinal is beyond its set's desired size.
func (g scaleGoal) hasSurplus(s api.Status) bool {
	for _, set := range g.sets {
		for _, r := range s.Regions {
			if set.ordinal(r.Name) >= set.count {
				return true
			}
		}
	}
	return false
}

func holdsACopy(s api.Status, member string) bool {
	for _, shard := range s.Shards {
		for _, c := range shard.Copies {
			if c.Member == member {
				return true
			}
		}
	}
	return false
}
