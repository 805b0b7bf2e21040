package progress

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
)

// The limits of the judgement, in milliseconds.
const (
	// StuckMS is how long work may wait. By then its writes have timed out.
	StuckMS = 5000
	// inTimeMS is the usual time of a stage from which on writes cannot rely on a member.
	inTimeMS = 1000
	// Below floorMS, no member is slow, however fast the others are. Over the network, the floor rises with the distance, up to
	// farthestFloorMS, which allows for other continents.
	floorMS         = 150
	farthestFloorMS = 500
)

// busyBytes is the payload per second from which on the links of a member may be slow because the writes fill them.
const busyBytes = 512 << 10

// Ratio is how many times longer than on the other voters a stage takes on a slow member.
const Ratio = 4

// Member is what Judge knows of one member.
type Member struct {
	ID            string
	Voter, Leader bool
	// Measured is nil for a member that reports nothing, such as one of an earlier version. It is judged to be well.
	Measured *api.Measurements
	// Silent is set if the reports of the member have stopped.
	Silent bool
}

func (m Member) measures() bool { return m.Measured != nil && !m.Measured.Closed }

func (m Member) reports() bool { return m.measures() && !m.Silent }

// Well is the progress of a member of which nothing is known.
func Well() api.MemberProgress {
	return api.MemberProgress{Condition: api.ConditionWell, InTime: true, Serves: true}
}

// Judge returns the progress of each member, in the same order. At most one of them is the leader.
func Judge(members []Member) []api.MemberProgress {
	c := newCluster(members)
	all := make([]api.MemberProgress, len(members))
	for i, m := range members {
		all[i] = c.judge(m)
	}

	// If no voter is better off, the cause may be the load, and sending the clients away would only add an outage.
	alternative := false
	for i, m := range members {
		closed := m.Measured != nil && m.Measured.Closed
		if m.Voter && !closed && all[i].Serves && all[i].Condition != api.ConditionStuck {
			alternative = true
		}
	}
	stopped := writesHaveStopped(members, c.majority)
	for i, m := range members {
		takesWrites := m.Leader && all[i].Stage == api.StageForward
		replaceable := all[i].Condition == api.ConditionStuck && alternative && !takesWrites
		if replaceable || stopped && m.measures() {
			all[i].Serves = false
		}
	}
	return all
}

// writesHaveStopped reports whether the leader stands still, or so many voters that the others are no majority.
func writesHaveStopped(members []Member, majority int) bool {
	moving := 0
	for _, m := range members {
		if m.Leader && m.standsStill() {
			return true
		}
		if m.Voter && !m.standsStill() {
			moving++
		}
	}
	return moving < majority
}

// standsStill reports whether writes have waited for m twice as long as makes it stuck, while m has applied nothing. No load
// explains that. Writes do not wait for the state of a follower, which acknowledges an entry before it applies it.
func (m Member) standsStill() bool {
	if !m.reports() || m.Measured.BytesPerSecond > 0 {
		return false
	}
	return m.Measured.Sync.WaitingMS >= 2*StuckMS || m.Leader && m.Measured.Apply.WaitingMS >= 2*StuckMS
}

// cluster has what the judgement of each member needs of the others.
type cluster struct {
	voters   []Member // that report
	majority int
	acks     map[string]api.Timing // of the leader
	restarts map[string]int        // the most that any member has seen
	// behind are the members that lack old entries. A link that breaks again and again has no long times, and shows only here.
	behind []string
	// leaderDelays is set if the leader is the cause of what the followers measure over the network.
	leaderDelays bool
}

func newCluster(members []Member) *cluster {
	c := &cluster{restarts: map[string]int{}}
	var leader *Member
	voters := 0
	for i, m := range members {
		if m.Voter {
			voters++
		}
		if m.Leader {
			leader = &members[i]
		}
		if !m.Voter || !m.reports() {
			continue
		}

		c.voters = append(c.voters, m)
		for id, n := range m.Measured.Restarts {
			c.restarts[id] = max(c.restarts[id], n)
		}
	}
	c.majority = voters/2 + 1

	if leader != nil && leader.measures() {
		c.acks = leader.Measured.Acks
		c.behind = leader.Measured.Behind
		c.leaderDelays = c.judge(*leader).Stage == api.StageReplicate || len(c.leaderStages(*leader)) > 0
	}
	return c
}

// stage is one timing of a member, with what it is compared to.
type stage struct {
	name    string
	timing  api.Timing
	floorMS float64
	// othersMS is what the same work takes elsewhere; negative: there is nothing to compare with.
	othersMS float64
}

func (s stage) stuck() bool { return s.timing.WaitingMS >= StuckMS }

func (s stage) slow() bool {
	return s.othersMS >= 0 && s.timing.UsualMS > max(s.floorMS, Ratio*s.othersMS)
}

func (c *cluster) judge(m Member) api.MemberProgress {
	p := Well()
	if !m.measures() {
		return p
	}
	if m.Silent {
		return api.MemberProgress{Condition: api.ConditionStuck, Stage: api.StageReplicate, Replicate: c.acks[m.ID]}
	}

	p.Sync, p.Apply, p.Restarts = m.Measured.Sync, m.Measured.Apply, c.restarts[m.ID]
	stages := c.localStages(m)
	if m.Leader {
		p.Replicate = c.ofFollowers(m, c.majority-1, c.ack)
		stages = append(stages, c.leaderStages(m)...)
	} else {
		p.Replicate, p.Forward = c.ack(m), m.Measured.Forward
		p.Serves = p.Forward.WaitingMS < StuckMS
		stages = append(stages, c.followerStages(m)...)
	}

	blame(&p, stages)

	late := func(s stage) bool { return s.name != api.StageForward && (s.stuck() || s.timing.UsualMS >= inTimeMS) }
	steady := p.Restarts == 0 && !slices.Contains(c.behind, m.ID)
	p.InTime = steady && !slices.ContainsFunc(stages, late)
	return p
}

// blame sets the condition and the stage of p. The stages are in the order of causes: a starved process is late at all of them.
func blame(p *api.MemberProgress, stages []stage) {
	stuck, slow := slices.IndexFunc(stages, stage.stuck), slices.IndexFunc(stages, stage.slow)

	var s stage
	switch {
	case stuck >= 0:
		p.Condition, s = api.ConditionStuck, stages[stuck]
	case slow >= 0:
		p.Condition, s = api.ConditionSlow, stages[slow]
	}
	p.Stage = s.name

	// The times for which a member is blamed are not always its own timing of the stage.
	switch {
	case s.name == api.StageForward:
		p.Forward = s.timing
	case s.name == api.StageReplicate && s.timing.LongestMS() > p.Replicate.LongestMS():
		p.Replicate = s.timing
	}
}

// localStages are the stages that depend on m alone.
func (c *cluster) localStages(m Member) []stage {
	local := func(name string, of func(Member) api.Timing) stage {
		return stage{name, of(m), floorMS, c.without(m, of)}
	}
	return []stage{
		local(api.StageReplicate, func(m Member) api.Timing { return m.Measured.Tick }),
		local(api.StageSync, func(m Member) api.Timing { return m.Measured.Sync }),
		local(api.StageApply, func(m Member) api.Timing { return m.Measured.Apply }),
	}
}

// followerStages are the stages between m and the leader. They count against m if the other followers are faster.
func (c *cluster) followerStages(m Member) []stage {
	if c.leaderDelays {
		return nil
	}

	limitMS := networkFloorMS(forward(m))
	stages := []stage{
		{api.StageReplicate, c.ack(m), limitMS, c.without(m, c.ack)},
		{api.StageForward, forward(m), limitMS, c.without(m, forward)},
	}

	// A probe queues behind the writes that its member forwards, and an import may all go through one member.
	if m.Measured.BytesPerSecond >= busyBytes {
		stages[1].floorMS = StuckMS
	}

	// An acknowledgement waits for up to two syncs, so a disk that takes a third of its time explains it.
	if 3*m.Measured.Sync.WorstMS() >= c.ack(m).LongestMS() {
		return stages[1:]
	}
	return stages
}

// networkFloorMS returns the floor of a link. The quickest probe shows the distance: a long link delays all probes alike, while
// a lossy one lets some pass quickly.
func networkFloorMS(probes api.Timing) float64 {
	return min(floorMS+2*probes.LeastMS, farthestFloorMS)
}

// leaderStages are the stages between the leader and its followers. They count against the leader if a majority suffers from
// them, and neither the disks nor the processors of these voters, nor the distances between them, explain that.
func (c *cluster) leaderStages(leader Member) []stage {
	others := len(c.voters) - 1
	if others < c.majority {
		return nil
	}

	explainedMS := c.without(leader, func(m Member) api.Timing {
		return api.Timing{UsualMS: max(m.Measured.RoundTripMS, m.Measured.Sync.WorstMS(), m.Measured.Tick.WorstMS())}
	})
	suffering := others - c.majority + 1 // The rank from which on a majority is at least as slow.
	probes := c.ofFollowers(leader, suffering, forward)
	limitMS := networkFloorMS(probes)

	// Only the leader's links carry the writes, so no other member shows whether it would do better with as many.
	if leader.Measured.BytesPerSecond >= busyBytes {
		limitMS = StuckMS
	}

	stages := []stage{
		{api.StageReplicate, c.ofFollowers(leader, suffering, c.ack), limitMS, explainedMS},
		{api.StageForward, probes, limitMS, explainedMS},
	}
	return slices.DeleteFunc(stages, func(s stage) bool { return s.timing.LongestMS() <= max(s.floorMS, Ratio*explainedMS) })
}

// ack returns the time until m has stored an entry of the leader.
func (c *cluster) ack(m Member) api.Timing {
	if m.Leader {
		return m.Measured.Sync
	}
	return c.acks[m.ID]
}

func forward(m Member) api.Timing { return m.Measured.Forward }

// without returns how long a majority without m takes at worst, or all other voters if they are fewer. It is negative if
// no other voter reports.
func (c *cluster) without(m Member, of func(Member) api.Timing) float64 {
	return c.ranked(m, c.majority, func(other Member) float64 { return of(other).WorstMS() })
}

// ofFollowers returns the times that the fastest n voters beside the leader stay within.
func (c *cluster) ofFollowers(leader Member, n int, of func(Member) api.Timing) api.Timing {
	usual := func(m Member) float64 {
		if t := of(m); t.WaitingMS >= StuckMS { // It finishes nothing, and so has no usual time.
			return t.LongestMS()
		}
		return of(m).UsualMS
	}
	return api.Timing{
		UsualMS:   max(c.ranked(leader, n, usual), 0),
		LeastMS:   max(c.ranked(leader, n, func(m Member) float64 { return of(m).LeastMS }), 0),
		WaitingMS: max(c.ranked(leader, n, func(m Member) float64 { return of(m).WaitingMS }), 0),
	}
}

// ranked returns the n-th smallest value of the voters other than m, or the largest if they are fewer; -1 if there is none.
func (c *cluster) ranked(m Member, n int, value func(Member) float64) float64 {
	var values []float64
	for _, other := range c.voters {
		if other.ID != m.ID {
			values = append(values, value(other))
		}
	}
	n = min(n, len(values))
	if n <= 0 {
		return -1
	}

	slices.Sort(values)
	return values[n-1]
}
