package forecast

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
)

// Checks returns the safety checks for the change, in display order. Checks that have nothing to report are left out.
// A command adds only the checks that are specific to its own mechanism, such as Raft's rules for a membership change.
func (r Result) Checks() []api.Check {
	var checks []api.Check
	if links := r.LinksCheck(); !links.OK {
		checks = append(checks, links)
	}
	return slices.Concat(checks, r.drainChecks, r.stopChecks, r.lossChecks)
}

// Objections returns the checks that fail.
func (r Result) Objections() []api.Check {
	return slices.DeleteFunc(r.Checks(), func(c api.Check) bool { return c.OK })
}

// LinksCheck returns the check that the links permit the change. An operator may override it unless writes would stop.
func (r Result) LinksCheck() api.Check {
	if r.harm == "" {
		return api.Check{Code: api.CheckLinks, OK: true, Detail: "the links between the members permit it"}
	}

	isOverridable := len(r.After.Writers) > 0 && len(r.stopChecks) == 0
	return api.Check{Code: api.CheckLinks, Detail: r.harm + "; " + r.Repair + " first", Overridable: isOverridable}
}

// Blocker returns the first check that fails and is not overridden. override lists check codes.
func Blocker(checks []api.Check, override []string) (api.Check, bool) {
	for _, c := range checks {
		isOverridden := c.Overridable && slices.Contains(override, c.Code)
		if !c.OK && !isOverridden {
			return c, true
		}
	}
	return api.Check{}, false
}

// stopChecks returns the checks that the cluster can spare member. after is the cluster without it.
func stopChecks(member string, before Picture, after settled) []api.Check {
	outlook := after.outlook()
	q := outlook.Quorum
	majority := api.Check{
		Code: api.CheckQuorum, OK: true, Measured: new(float64(q.Up)), Threshold: new(float64(q.Needed)), Unit: "voters",
		Detail: fmt.Sprintf("without %s, %d of %d voters are up, and %d are needed", member, q.Up, q.Voters, q.Needed),
	}
	switch {
	case len(outlook.Writers) == 0:
		majority.OK = false
		majority.Detail += ", so writes would stop"
	case outlook.Late && !before.settle(before.Leader, false).late():
		majority = api.Check{Code: api.CheckQuorum, Detail: "without " + member + ", " + after.risk()}
	}

	total := len(before.Shards)
	if total == 0 {
		return []api.Check{majority}
	}

	// The reported state of the member's replicas is ignored, because the observer may be unable to reach it.
	lost := 0
	for _, shard := range before.Shards {
		mayServe := !before.member(member).Down && slices.Contains(shard.Assigned, member)
		if mayServe && slices.Contains(outlook.LostShards, shard.Number) {
			lost++
		}
	}

	shards := api.Check{
		Code: api.CheckShards, OK: lost == 0, Measured: new(float64(total - lost)), Threshold: new(float64(total)), Unit: "shards",
		Detail: "no shard depends on " + member,
	}
	if lost > 0 {
		shards.Detail = fmt.Sprintf("%s has the only readable replica of %d of %d shards", member, lost, total)
	}
	return []api.Check{majority, shards}
}

// drainChecks returns the check that c and the recorded drains do no harm together, or nothing if no member is drained.
// now and after treat the drained members as down, and alone is the outcome of c if they keep running.
func drainChecks(c Change, drains []api.Drain, now, after, alone settled) []api.Check {
	others := c.otherDrains(drains)
	if harm := harmOfDrains(now, after, alone); harm != "" {
		return []api.Check{{Code: api.CheckDrained, Detail: describeDrains(others) + "; without the drained members, " + harm, Overridable: true}}
	}

	isNextLeader := func(d api.Drain) bool { return d.Member == c.Leader }
	if i := slices.IndexFunc(drains, isNextLeader); i >= 0 {
		return []api.Check{{Code: api.CheckDrained, OK: true, Warning: true, Detail: drains[i].Text() + ", so it may not lead for long"}}
	}

	if len(others) == 0 {
		return nil
	}
	return []api.Check{{Code: api.CheckDrained, OK: true, Detail: describeDrains(others)}}
}

// harmOfDrains describes the harm that a change does only in combination with the drains, or returns "".
func harmOfDrains(now, after, alone settled) string {
	before := now.outlook()
	together := after.outlook()
	apart := alone.outlook()

	// If the drains alone would stop writes, a change that leaves the quorum no worse may be the repair.
	weakensQuorum := together.Quorum.Up-together.Quorum.Needed < before.Quorum.Up-before.Quorum.Needed
	isToBlame := len(before.Writers) > 0 || weakensQuorum
	if len(together.Writers) == 0 && len(apart.Writers) > 0 && isToBlame {
		return "this change would stop writes (" + after.whyNoWrites(together.Quorum) + ")"
	}

	lost := slices.DeleteFunc(together.LostShards, func(number int) bool {
		return slices.Contains(apart.LostShards, number) || slices.Contains(before.LostShards, number)
	})
	if len(lost) > 0 {
		return "this change would leave " + shardNames(lost) + " without a readable replica"
	}

	if together.Late && !apart.Late && !before.Late {
		return after.risk()
	}
	return ""
}

func describeDrains(drains []api.Drain) string {
	var texts []string
	for _, d := range drains[:min(len(drains), mostNamed)] {
		texts = append(texts, d.Text())
	}
	if more := len(drains) - mostNamed; more > 0 {
		texts = append(texts, fmt.Sprint("and ", more, " more"))
	}
	return strings.Join(texts, ", ")
}

// CanSpare reports whether member could be drained if all members and links were healthy, and no other member drained.
// If not, waiting does not help.
func (p Picture) CanSpare(member string) bool {
	// A learner is about to become a voter.
	if slices.ContainsFunc(p.Members, func(m Member) bool { return m.Learner }) {
		return true
	}

	healthy := Picture{Leader: p.Leader}
	for _, m := range p.Members {
		sound := Sound(m.Name, m.Voter)
		sound.Down = m.Down && m.Name == member
		healthy.Members = append(healthy.Members, sound)
	}
	for _, shard := range p.Shards {
		shard.Holders = shard.Assigned
		healthy.Shards = append(healthy.Shards, shard)
	}
	return len(Of(healthy, Drain(member)).Objections()) == 0
}
