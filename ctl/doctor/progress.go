package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/words"
)

const (
	// slowWriteMS is the limit for the time of a write. Between distant members, it is raised so that workMS remain beside the two round
	// trips of a write, which count up to farthestMS each.
	slowWriteMS = 500
	workMS      = 300
	farthestMS  = 300
)

// Impeded reports whether the health names a member as slow or stuck. The condition in its row is not enough: the members
// leave out the reason if another one explains the delay, such as a full disk.
func Impeded(s *api.Status, r api.Region) bool {
	if r.Progress == nil || r.Progress.Condition == api.ConditionWell {
		return false
	}

	codes := []string{api.ReasonSlow, api.ReasonStuck, api.ReasonDiskHangs}
	return slices.ContainsFunc(s.Health.Reasons, func(x api.Reason) bool {
		return x.Member == r.Name && slices.Contains(codes, x.Code)
	})
}

// Hindrance says in which way a member is not well, such as "slow to sync" or "stuck at apply".
func Hindrance(p api.MemberProgress) string {
	if p.Condition == api.ConditionSlow {
		return "slow to " + p.Stage
	}
	return p.Condition + " at " + p.Stage
}

// Impediment is Hindrance with the time, such as "slow to sync (702ms)".
func Impediment(p api.MemberProgress) string {
	text := Hindrance(p)
	if ms := p.Of(p.Stage).LongestMS(); ms > 0 { // A member whose reports have stopped has no time.
		text += " (" + words.Quantity(ms, MS) + ")"
	}
	return text
}

// Crashes reports whether a member is in a crash loop.
func Crashes(r api.Region) bool { return r.Progress != nil && r.Progress.Restarts > 0 }

// IsStopping reports whether a member lets its clients leave before it stops.
func IsStopping(r api.Region) bool { return r.Reachable && r.Progress != nil && r.Progress.Draining }

// CanTakeOver reports whether the leadership may be transferred to a member. A member of an earlier version only has to be up.
func CanTakeOver(r api.Region) bool {
	follows := r.Role == api.RoleVoter && !r.IsLeader && r.Reachable && !r.Partitioned
	up := r.Quarantine == nil && (r.Up == nil || *r.Up)
	well := r.Progress == nil || r.Progress.Condition == api.ConditionWell && r.Progress.InTime
	return follows && up && well
}

// LateVoters returns the voters with which writes would not continue in time, while a majority without them is in time. The
// restart of any other voter can then make writes wait for one of them.
func LateVoters(s *api.Status) (names []string) {
	for _, r := range s.Regions {
		if r.Role == api.RoleVoter && r.Progress != nil && !r.Progress.InTime {
			names = append(names, r.Name)
		}
	}
	if s.Quorum.Voters-len(names) < s.Quorum.Needed {
		return nil
	}
	return names
}

// Level returns the level of the health, which is degraded also while a voter restarts too often to be relied on.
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
	// DistanceMS is the shortest round trip in which a majority reaches the leader. Only the stage forward has it.
	DistanceMS float64
}

// WritePath is the time of a write in each of its four stages, in their order.
type WritePath []StageTime

// WritePathOf returns the times of a write; nil if no leader reports them. Forward is the time in which a majority of the voters
// reaches the leader. The other stages are those of the leader.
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

// stageMS returns the time of a stage on a member. Waiting work counts only where the member is not well, because a single
// pause says nothing about the next write.
func stageMS(p *api.MemberProgress, stage string) float64 {
	if p.Stage == stage {
		return p.Of(stage).LongestMS()
	}
	return p.Of(stage).UsualMS
}

// TotalMS returns the time of the whole write, without its waits between the stages. The leader syncs while it replicates, so
// only the longer of the two counts.
func (w WritePath) TotalMS() float64 {
	forward, sync, replicate, apply := w[0], w[1], w[2], w[3]
	return forward.MS + max(sync.MS, replicate.MS) + apply.MS
}

// Slow reports whether a write takes longer than the check writes_slow allows.
func (w WritePath) Slow() bool { return int64(w.TotalMS()) > w.limitMS() }

// limitMS returns how long a write may take at the distance of its members.
func (w WritePath) limitMS() int64 {
	return max(slowWriteMS, workMS+2*int64(min(w[0].DistanceMS, farthestMS)))
}

// Longest returns the stage that holds a write up most. Replication includes the sync of a follower, so it counts only with the
// time that it takes beyond a sync.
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

// Time returns the time for people; "-" if the stage had too little work to measure.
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

// fallsBehind reports whether a member receives or applies new entries late, however few of them it lacks.
func fallsBehind(s *api.Status, r api.Region) bool {
	return Impeded(s, r) && !r.IsLeader && r.Progress.Stage != api.StageForward
}

const secondsBehind = "more than 5s behind"

// lacksOldEntries reports whether a member is behind by the age of the entries that it lacks, however few they are.
func lacksOldEntries(s *api.Status, r api.Region) bool {
	named := func(x api.Reason) bool { return x.Code == api.ReasonBehind && x.Member == r.Name }
	return r.Progress != nil && !r.Progress.InTime && slices.ContainsFunc(s.Health.Reasons, named)
}

// unready counts the members that fail a readiness probe: that for all requests, or that for writes because they are stuck.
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
		case r.Quarantine != nil && r.Ready != nil && !*r.Ready:
			found.add(r.Name, "quarantined")
		case Impeded(&s.Status, r) && !r.Progress.Serves:
			found.add(r.Name, Impediment(*r.Progress))
		}
	}
	return found.measured()
}
