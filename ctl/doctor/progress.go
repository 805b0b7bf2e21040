package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
)

const (
	// slowWriteMS is the write latency limit. For distant members, it is raised to workMS plus a write's two
	// round trips, each capped at farthestMS.
	slowWriteMS = 500
	workMS      = 300
	farthestMS  = 300
)

// Impeded reports whether the health reasons list r as slow or stuck. r's own condition is not enough,
// because the members omit that reason if another one, such as a full disk, explains the delay.
func Impeded(s *api.Status, r api.Region) bool {
	if r.Progress == nil || r.Progress.Condition == api.ConditionWell {
		return false
	}

	codes := []string{api.ReasonSlow, api.ReasonStuck, api.ReasonDiskHangs}
	return slices.ContainsFunc(s.Health.Reasons, func(x api.Reason) bool {
		return x.Member == r.Name && slices.Contains(codes, x.Code)
	})
}

// IsStuckLocally reports whether p, which may be nil, shows a member stuck at a stage that depends on no other member.
func IsStuckLocally(p *api.MemberProgress) bool {
	return p != nil && p.Condition == api.ConditionStuck && (p.Stage == api.StageSync || p.Stage == api.StageApply)
}

// Hindrance describes a member's condition and stage, such as "slow to sync" or "stuck at apply".
func Hindrance(p api.MemberProgress) string {
	if p.Condition == api.ConditionSlow {
		return "slow to " + p.Stage
	}
	return p.Condition + " at " + p.Stage
}

// Impediment is like Hindrance, but includes the latency, as in "slow to sync (702ms)".
func Impediment(p api.MemberProgress) string {
	text := Hindrance(p)
	if ms := p.Of(p.Stage).LongestMS(); ms > 0 { // The latency is unknown if the member has stopped reporting.
		text += " (" + words.Quantity(ms, MS) + ")"
	}
	return text
}

// Crashes reports whether a member is in a crash loop.
func Crashes(r api.Region) bool { return r.Progress != nil && r.Progress.Restarts > 0 }

// IsStopping reports whether r is draining its clients before it shuts down.
func IsStopping(r api.Region) bool { return r.Reachable && r.Progress != nil && r.Progress.Draining }

// CanTakeOver reports whether the leadership may be transferred to a member. A member without a progress report only has to be up.
func CanTakeOver(r api.Region) bool {
	follows := r.Role == api.RoleVoter && !r.IsLeader && r.Reachable && !r.Partitioned
	up := r.Quarantine == nil && (r.Up == nil || *r.Up)
	well := r.Progress == nil || r.Progress.Condition == api.ConditionWell && r.Progress.InTime
	return follows && up && well
}

// LateVoters returns the voters that are too slow to keep writes on time, provided that the others form a
// quorum. Restarting any other voter could then make writes wait for one of them.
func LateVoters(s *api.Status) (names []string) {
	for _, r := range s.Regions {
		if r.Role == api.RoleVoter && r.IsLate() {
			names = append(names, r.Name)
		}
	}
	if s.Quorum.Voters-len(names) < s.Quorum.Needed {
		return nil
	}
	return names
}

// Level returns the health level. It also counts the cluster as degraded while a voter is in a crash loop.
func (s Input) Level() string {
	unreliable := slices.ContainsFunc(s.Regions, func(r api.Region) bool { return r.Role == api.RoleVoter && Crashes(r) })
	if unreliable && s.Health.Level == api.HealthOK {
		return api.HealthDegraded
	}
	return s.Health.Level
}

// A StageTime is the time that a write spends in one stage.
type StageTime struct {
	Stage string
	MS    float64
	// DistanceMS is the shortest round-trip time within which a majority can reach the leader. It is set only
	// for the forward stage.
	DistanceMS float64
}

// WritePath breaks write latency down into its four stages: forward, sync, replicate and apply.
type WritePath []StageTime

// WritePathOf returns the write latency breakdown, or nil if no leader reports one. The forward stage is the
// median across voters, and the other stages are measured on the leader.
func WritePathOf(s *api.Status) WritePath {
	i := slices.IndexFunc(s.Regions, func(r api.Region) bool { return r.IsLeader && r.Progress != nil })
	if i < 0 || s.Leader == nil {
		return nil
	}
	leader := s.Regions[i].Progress

	var forwards, distances []float64
	for _, r := range s.Regions {
		if r.Role == api.RoleVoter && r.Progress != nil {
			forwards = append(forwards, stageMS(r.Progress, api.StageForward))
			distances = append(distances, r.Progress.Forward.LeastMS)
		}
	}
	slices.Sort(forwards)
	slices.Sort(distances)

	path := WritePath{{Stage: api.StageForward}}
	if len(forwards) > 0 {
		path[0].MS = forwards[len(forwards)/2]
		path[0].DistanceMS = distances[len(distances)/2]
	}
	for _, stage := range []string{api.StageSync, api.StageReplicate, api.StageApply} {
		path = append(path, StageTime{Stage: stage, MS: stageMS(leader, stage)})
	}
	return path
}

// stageMS returns a member's latency for stage. The age of pending work counts only if that stage is
// unhealthy, because a single pause does not predict the next write.
func stageMS(p *api.MemberProgress, stage string) float64 {
	if p.Stage == stage {
		return p.Of(stage).LongestMS()
	}
	return p.Of(stage).UsualMS
}

// TotalMS returns the total write latency, excluding queueing between stages. The leader syncs and replicates
// in parallel, so only the longer of the two counts.
func (w WritePath) TotalMS() float64 {
	forward, sync, replicate, apply := w[0], w[1], w[2], w[3]
	return forward.MS + max(sync.MS, replicate.MS) + apply.MS
}

// Slow reports whether write latency exceeds the writes_slow check's limit.
func (w WritePath) Slow() bool { return int64(w.TotalMS()) > w.limitMS() }

// limitMS returns the write latency limit, allowing for the distance between members.
func (w WritePath) limitMS() int64 {
	return max(slowWriteMS, workMS+2*int64(min(w[0].DistanceMS, farthestMS)))
}

// Longest returns the bottleneck stage. Replication includes a follower's sync, so the sync time is
// subtracted from it for this comparison.
func (w WritePath) Longest() StageTime {
	sync := w[1]
	own := func(t StageTime) float64 {
		if t.Stage == api.StageReplicate {
			return t.MS - sync.MS
		}
		return t.MS
	}
	return slices.MaxFunc(w, func(a, b StageTime) int { return cmp.Compare(own(a), own(b)) })
}

// String lists the stages with their times.
func (w WritePath) String() string {
	var parts []string
	for _, t := range w {
		parts = append(parts, t.Stage+" "+t.Time())
	}
	return strings.Join(parts, ", ")
}

// Time formats the stage's latency. It returns "-" if there was too little work to measure.
func (t StageTime) Time() string {
	if t.MS == 0 {
		return "-"
	}
	return words.Quantity(t.MS, MS)
}

// writeTime measures how long a write takes.
func writeTime(s Input) measured {
	path := WritePathOf(&s.Status)
	if path == nil {
		return measured{detail: "no leader reports it"}
	}
	if path.TotalMS() == 0 {
		return measured{passes: true, detail: "there were too few writes to measure"}
	}
	return measured{value: new(int64(path.TotalMS())), limit: path.limitMS(), detail: path.String(), brief: true}
}

// frequentRestarts counts the members that restart too often to be relied on.
func frequentRestarts(s Input) measured {
	var found tally
	for _, r := range s.Regions {
		if Crashes(r) {
			found.add(r.Name, fmt.Sprintf("%d crashes within minutes", r.Progress.Restarts))
		}
	}
	return found.measured()
}

// fallsBehind reports whether r is slow to receive or apply new entries, even if it is only a few entries
// behind.
func fallsBehind(s *api.Status, r api.Region) bool {
	return Impeded(s, r) && !r.IsLeader && r.Progress.Stage != api.StageForward
}

const secondsBehind = "more than 5s behind"

// lacksOldEntries reports whether r is lagging in terms of time, even if it is only a few entries behind.
func lacksOldEntries(s *api.Status, r api.Region) bool {
	named := func(x api.Reason) bool { return x.Code == api.ReasonBehind && x.Member == r.Name }
	return r.IsLate() && slices.ContainsFunc(s.Health.Reasons, named)
}

// unready counts the members that fail the general readiness probe, or that fail the write readiness probe
// because they are stuck.
func unready(s Input) measured {
	if s.Health.Level == api.HealthUnknown {
		return measured{}
	}

	var found tally
	for _, r := range s.Health.Reasons {
		if r.Code == api.ReasonNotReady {
			found.add(r.Member, r.Detail)
		}
	}
	for _, r := range s.Regions {
		switch {
		case slices.Contains(found.members, r.Name):
		case r.Quarantine != nil && r.IsUnready():
			found.add(r.Name, "quarantined")
		case Impeded(&s.Status, r) && !r.Progress.Serves:
			found.add(r.Name, Impediment(*r.Progress))
		}
	}
	return found.measured()
}
