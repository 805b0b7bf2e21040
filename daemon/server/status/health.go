package status

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
)

// evidence is the input to the health rules.
type evidence struct {
	*view
	quorum     api.Quorum
	consistent bool // whether all members report the same leader
	members    []api.Region
	// lostShards and shortShards describe the shards that have no replica or too few, if there are any.
	lostShards, shortShards string
}

// A healthRule finds the reasons of one kind.
type healthRule struct {
	severity severity
	find     func(evidence) []api.Reason
}

// A severity reports whether a rule's reasons make the cluster critical rather than degraded.
type severity func(evidence) bool

func critical(evidence) bool { return true }

func degraded(evidence) bool { return false }

// criticalOnLeader is the severity of a problem that stops all writes if the leader has it.
func criticalOnLeader(has func(api.Region) bool) severity {
	return func(e evidence) bool {
		return slices.ContainsFunc(e.members, func(r api.Region) bool { return r.IsLeader && has(r) })
	}
}

// healthRules returns the rules in the order in which a status lists their reasons, worst first.
func healthRules() []healthRule {
	isQuarantined := func(r api.Region) bool { return r.Quarantine != nil }
	return []healthRule{
		{critical, ofCluster(api.ReasonNoLeader, evidence.noLeader)},
		{critical, ofCluster(api.ReasonNoQuorum, evidence.noQuorum)},
		{critical, ofMembers(api.ReasonOtherCluster, evidence.otherCluster)},
		{critical, evidence.unreachableLeader},
		{critical, ofCluster(api.ReasonNoCopy, evidence.noCopy)},
		{criticalOnLeader(isQuarantined), ofMembers(api.ReasonQuarantined, evidence.quarantined)},
		{degraded, ofMembers(api.ReasonUnreachable, evidence.down)},
		{degraded, evidence.wrongDisks},
		{degraded, evidence.partitions},
		{degraded, evidence.brokenLinks},
		{degraded, ofMembers(api.ReasonUnresolved, evidence.diverged)},
		{criticalOnLeader(api.Region.HasFullDisk), ofMembers(api.ReasonDiskFull, evidence.diskFull)},
		{degraded, evidence.slowMembers},
		{degraded, evidence.unreliableMembers},
		{degraded, ofMembers(api.ReasonOutbox, evidence.outboxFailed)},
		{degraded, ofCluster(api.ReasonDisagree, evidence.leadersDisagree)},
		{degraded, ofMembers(api.ReasonFault, evidence.faultInjected)},
		{degraded, ofMembers(api.ReasonClockSkew, evidence.clockSkewed)},
		{degraded, ofMembers(api.ReasonNotReady, evidence.notReady)},
		{degraded, ofCluster(api.ReasonCopyDiffers, evidence.copiesDiffer)},
		{degraded, ofCluster(api.ReasonFewCopies, evidence.fewCopies)},
		{degraded, evidence.laggingMembers},
	}
}

// health computes the overall health. It is critical if writes have stopped or some items are unreadable,
// degraded if redundancy is covering a failure, and unknown if no member responded.
func (v *view) health(q api.Quorum, consistent bool, regions []api.Region, lost, short string) api.Health {
	h := api.Health{Level: api.HealthOK, Reasons: []api.Reason{}}
	if !slices.ContainsFunc(v.rows, func(r Report) bool { return r.Local != nil }) {
		h.Level = api.HealthUnknown
		return h
	}

	e := evidence{view: v, quorum: q, consistent: consistent, members: regions, lostShards: lost, shortShards: short}
	for _, rule := range healthRules() {
		reasons := rule.find(e)
		if len(reasons) == 0 {
			continue
		}

		h.Reasons = append(h.Reasons, reasons...)
		if isCritical := rule.severity(e); isCritical {
			h.Level = api.HealthCritical
		} else if h.Level == api.HealthOK {
			h.Level = api.HealthDegraded
		}
	}
	return h
}

// ofCluster returns a finder that reports code once if check finds a problem.
func ofCluster(code string, check func(evidence) (detail string, found bool)) func(evidence) []api.Reason {
	return func(e evidence) []api.Reason {
		if detail, found := check(e); found {
			return []api.Reason{{Code: code, Detail: detail}}
		}
		return nil
	}
}

// ofMembers returns a finder that reports code for each member in which check finds a problem.
func ofMembers(code string, check func(evidence, *api.Region) (detail string, found bool)) func(evidence) []api.Reason {
	return func(e evidence) (reasons []api.Reason) {
		for i := range e.members {
			if detail, found := check(e, &e.members[i]); found {
				reasons = append(reasons, api.Reason{Code: code, Member: e.members[i].Name, Detail: detail})
			}
		}
		return reasons
	}
}
