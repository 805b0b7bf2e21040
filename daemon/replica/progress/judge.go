package progress

import (
	"cmp"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
)

// The limits of the judgement, in milliseconds.
const (
	// StuckMS is how long work may wait. By then its writes have timed out.
	StuckMS = 5000
	// inTimeMS is the usual time of a stage from which on writes cannot rely on a member.
	inTimeMS = forecast.LateMS
	// Below floorMS, no member is slow, however fast the others are. Over the network, the floor rises with the distance, up to
	// farthestFloorMS, which allows for other continents.
	floorMS         = 150
	farthestFloorMS = 500
	// So much of a round trip may be distance, which is not multiplied by Ratio. It is the greatest distance that the defaults are
	// made for, so a leader at 700 ms is slow beside members that are that far apart.
	mostDistanceMS = 300
)

// Ratio is how many times longer than on the other voters a stage takes on a slow member.
const Ratio = 4

// recovered is the share of its limit that a slow link must get below. Without this hysteresis, a lossy link whose times hover around
// the limit would be well at some readings.
const recovered = 2.0 / 3

// Member is what Judge knows of one member.
type Member struct {
	ID            string
	Voter, Leader bool
	// Measured is nil for a member that reports nothing, such as one of an earlier version. It is judged to be well.
	Measured *api.Measurements
	// Silent is set if the reports of the member have stopped.
	Silent bool
	// Absent is set if it is known not to run, or to have no open replica.
	Absent bool
	// CutOff is set if it has no contact with the leader. Its links count, but its times say nothing about it or about the others.
	CutOff bool
	// CatchesUp is set if it is late because it makes up for an absence.
	CatchesUp bool
}

func (m Member) measures() bool { return m.Measured != nil && !m.Measured.Closed && !m.CutOff }

func (m Member) reports() bool { return m.measures() && !m.Silent }

// Well is the progress of a member of which nothing is known.
func Well() api.MemberProgress {
	return api.MemberProgress{Condition: api.ConditionWell, InTime: true, Serves: true}
}

// Assessment is the result of Judge.
type Assessment struct {
	Progress []api.MemberProgress // of each member, in the same order
	Links    forecast.Links       // between ids

	cluster *cluster
}

// Judge returns the progress of the members, of which at most one is the leader, and their bad links. known are bad links that
// their measurements may not show.
func Judge(members []Member, known ...api.BadLink) Assessment {
	c := newCluster(members)
	c.links = append(c.badLinks(members), known...)
	c.blamed = forecast.Blame(c.links, c.isVoter)

	all := make([]api.MemberProgress, len(members))
	for i, m := range members {
		all[i] = c.judge(m)
	}

	sendClientsAway(members, all, c.majority)
	return Assessment{Progress: all, Links: c.links, cluster: c}
}

// sendClientsAway clears Serves for the members whose clients are better off elsewhere, and for all if writes have stopped.
func sendClientsAway(members []Member, all []api.MemberProgress, majority int) {
	// A balancer notices a crash by itself, but not a link that fails while the process runs.
	unsteady := func(p api.MemberProgress) bool { return p.Relapses > 0 && p.Restarts == 0 && !p.InTime }
	unfit := func(p api.MemberProgress) bool { return p.Condition == api.ConditionStuck || p.Full || unsteady(p) }

	// If no voter is better off, the cause may be the load, and sending the clients away would only add an outage.
	alternative, unheard := false, false
	for i, m := range members {
		closed := m.Measured != nil && m.Measured.Closed
		if m.Voter && !closed && all[i].Serves && !unfit(all[i]) {
			alternative = true
		}
		unheard = unheard || m.Voter && m.Silent
	}

	stopped := writesHaveStopped(members, majority)
	for i, m := range members {
		takesWrites := m.Leader && all[i].Stage == api.StageForward

		// While its links are down, a member cannot see that the others are better off.
		interrupted := unsteady(all[i]) && m.Measured.Stalls == 0 && unheard
		replaceable := (unfit(all[i]) && alternative || interrupted) && !takesWrites
		if replaceable || stopped && m.measures() {
			all[i].Serves = false
		}
	}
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

	voterIDs []string // of all voters
	leader   *Member  // nil: none is known that measures
	load     load
	// leaderIsStarved is set if the timers of the leader are late, or if it is silent.
	leaderIsStarved bool
	// slowForMost are the stages over the network that are too slow for a majority, so that their followers are not the cause.
	slowForMost []stage
	// filled is set if these would be too slow, but the load explains that.
	filled bool

	flapping map[string]bool // the ends of the links that have failed too often
	links    forecast.Links
	blamed   []string
}

func newCluster(members []Member) *cluster {
	c := &cluster{restarts: map[string]int{}, flapping: flappingEnds(members)}
	for i, m := range members {
		if m.Voter {
			c.voterIDs = append(c.voterIDs, m.ID)
		}
		if m.Leader && m.measures() {
			c.leader = &members[i]
		}
		if !m.Voter || !m.reports() {
			continue
		}

		c.voters = append(c.voters, m)
		for id, n := range m.Measured.Restarts {
			c.restarts[id] = max(c.restarts[id], n)
		}
	}
	c.majority = len(c.voterIDs)/2 + 1
	c.load = c.measureLoad(len(members))
	if c.leader == nil {
		return c
	}

	c.acks = c.leader.Measured.Acks
	c.behind = c.leader.Measured.Behind

	tick := c.localStages(*c.leader)[0]
	c.leaderIsStarved = c.leader.Silent || tick.stuck() || tick.slow()

	c.slowForMost = c.leaderStages(*c.leader)
	if len(c.slowForMost) > 0 && c.load.saturates() {
		c.slowForMost, c.filled = nil, true
	}
	return c
}

func (c *cluster) isVoter(id string) bool { return slices.Contains(c.voterIDs, id) }

// stage is one timing of a member, with what it is compared to.
type stage struct {
	name    string
	timing  api.Timing
	floorMS float64
	// othersMS is what the same work takes elsewhere; negative: there is nothing to compare with.
	othersMS float64
	// distanceMS is the part of the time that the distance explains. othersMS does not include that of the others.
	distanceMS float64
}

func (s stage) stuck() bool { return s.timing.WaitingMS >= StuckMS }

func (s stage) slow() bool { return s.othersMS >= 0 && s.timing.UsualMS > s.limitMS() }

func (s stage) limitMS() float64 { return max(s.floorMS, s.distanceMS+Ratio*s.othersMS) }

// excess returns how many times its limit the stage takes.
func (s stage) excess() float64 { return s.timing.LongestMS() / s.limitMS() }

func (c *cluster) judge(m Member) api.MemberProgress {
	p := Well()
	if !m.measures() {
		return p
	}
	if m.Silent {
		return api.MemberProgress{Condition: api.ConditionStuck, Stage: api.StageReplicate, Replicate: c.acks[m.ID]}
	}

	p.Sync, p.Apply, p.Full = m.Measured.Sync, m.Measured.Apply, m.Measured.Full
	stages := c.localStages(m)
	if m.Leader {
		p.Replicate = c.ofFollowers(m, c.majority-1, c.ack)
		stages = append(stages, c.slowForMost...)
	} else {
		p.Replicate, p.Forward = c.ack(m), m.Measured.Forward
		p.Serves = p.Forward.WaitingMS < StuckMS
		if !c.leaderIsToBlame(m) {
			stages = append(stages, c.followerStages(m)...)
		}
	}

	setCondition(&p, stages)

	late := func(s stage) bool { return s.name != api.StageForward && (s.stuck() || s.timing.UsualMS >= inTimeMS) }
	trusted := c.countRelapses(m, &p)
	p.Draining = m.Measured.Draining
	p.InTime = trusted && !p.Draining && !slices.Contains(c.behind, m.ID) && !slices.ContainsFunc(stages, late)
	return p
}

// leaderIsToBlame reports whether the leader's side is the cause of what a follower measures over the network. Acknowledgements alone do
// not show that, because a follower that catches up is late with them too.
func (c *cluster) leaderIsToBlame(follower Member) bool {
	if c.leader == nil || !slices.Equal(c.blamed, []string{c.leader.ID}) {
		return false
	}
	return slices.ContainsFunc(c.links.Of(follower.ID), func(l api.BadLink) bool { return !l.Thin })
}

// countRelapses sets the recent failures of m in p, and reports whether m can be trusted. Both ends of a single link that keeps failing
// can: it is the link that is not relied on.
func (c *cluster) countRelapses(m Member, p *api.MemberProgress) (trusted bool) {
	p.Restarts = c.restarts[m.ID]
	p.Relapses = max(p.Restarts, m.Measured.Stalls)
	trusted = p.Relapses == 0

	failing := c.links.Where(func(l api.BadLink) bool { return l.Failures > 0 })
	if blamed := forecast.Answerable(failing, c.isVoter); slices.Contains(blamed, m.ID) {
		for _, l := range failing.Of(m.ID) {
			p.Relapses = max(p.Relapses, l.Failures)
		}
		trusted = trusted && len(blamed) > 1
	}
	return trusted
}

// stalls reports whether the disk or the state of m has made work wait for a time that counts as a failure, and much longer than elsewhere.
func (c *cluster) stalls(m Member, leastMS float64) bool {
	return m.reports() && slices.ContainsFunc(c.localStages(m)[1:], func(s stage) bool {
		return s.othersMS >= 0 && s.timing.WaitingMS >= max(leastMS, Ratio*s.othersMS)
	})
}

// setCondition sets the condition and the stage of p. The stages are in the order of causes: a starved process is late at all of them.
func setCondition(p *api.MemberProgress, stages []stage) {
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

// localStages are the stages that depend on m alone: its timers, its disk and its state.
func (c *cluster) localStages(m Member) []stage {
	local := func(name string, of func(Member) api.Timing) stage {
		return stage{name: name, timing: of(m), floorMS: floorMS, othersMS: c.without(m, of)}
	}
	return []stage{
		local(api.StageReplicate, func(m Member) api.Timing { return m.Measured.Tick }),
		local(api.StageSync, func(m Member) api.Timing { return m.Measured.Sync }),
		local(api.StageApply, func(m Member) api.Timing { return m.Measured.Apply }),
	}
}

// followerStages are the stages between m and the leader. They count against m if the other followers are faster.
func (c *cluster) followerStages(m Member) []stage {
	if c.leaderIsStarved || len(c.slowForMost) > 0 || c.filled {
		return nil
	}

	// When all links become longer at once, the quickest probe of another follower may show that a moment earlier.
	othersLeastMS := c.ranked(m, c.majority, func(other Member) float64 { return forward(other).LeastMS })
	leastMS := max(forward(m).LeastMS, min(m.Measured.RoundTripMS, othersLeastMS))

	// Between regions, the other followers set the limit more often than the floor does, so the hysteresis applies to both.
	share := 1.0
	if m.Measured.Slow {
		share = recovered
	}
	limitMS := share * networkFloorMS(leastMS)

	compared := func(name string, of func(Member) api.Timing) stage {
		othersMS := c.ranked(m, c.majority, func(other Member) float64 { return beyondDistanceMS(other, of) })
		return stage{name: name, timing: of(m), floorMS: limitMS, othersMS: share * othersMS, distanceMS: min(leastMS, mostDistanceMS)}
	}
	stages := []stage{compared(api.StageReplicate, c.ack), compared(api.StageForward, forward)}

	// A probe queues behind the writes that its member forwards, and an import may all go through one member.
	stages[1].floorMS = min(limitMS+c.load.allowanceMS()+c.load.slowStartMS(leastMS), StuckMS)

	// An acknowledgement waits for a sync, and for others in the loop of Raft, so a disk that takes a third of its time explains it.
	if 3*m.Measured.Sync.WorstMS() >= c.ack(m).LongestMS() {
		return stages[1:]
	}
	return stages
}

// networkFloorMS returns the floor of a link. The quickest probe shows the distance: a long link delays all probes alike, while
// a lossy one lets some pass quickly.
func networkFloorMS(leastMS float64) float64 { return min(floorMS+2*leastMS, farthestFloorMS) }

// distanceMS returns the part of the time of probes that the distance explains.
func distanceMS(probes api.Timing) float64 { return min(probes.LeastMS, mostDistanceMS) }

// beyondDistanceMS returns how long a stage between m and the leader takes at worst, without their distance.
func beyondDistanceMS(m Member, of func(Member) api.Timing) float64 {
	return max(of(m).WorstMS()-distanceMS(forward(m)), 0)
}

// leaderStages are the stages between the leader and its followers. They count against the leader if a majority suffers from
// them, and neither the disks nor the processors of these voters, nor the distances between them, explain that.
func (c *cluster) leaderStages(leader Member) []stage {
	others := len(c.voters) - 1
	if others < c.majority {
		return nil
	}

	var replicating, forwarding []stage
	for _, m := range c.voters {
		if m.ID != leader.ID {
			stages := c.stagesWithLeader(m)
			replicating = append(replicating, stages[0])
			forwarding = append(forwarding, stages[1])
		}
	}

	// Each link has its own limit, because the followers may be at different distances.
	var stages []stage
	for _, all := range [][]stage{replicating, forwarding} {
		slices.SortFunc(all, func(a, b stage) int { return cmp.Compare(b.excess(), a.excess()) })
		if s := all[c.majority-1]; s.excess() > 1 {
			stages = append(stages, s)
		}
	}
	return stages
}

// stagesWithLeader returns the stages replicate and forward of a follower, compared with what a majority would take without the leader.
func (c *cluster) stagesWithLeader(follower Member) []stage {
	explainedMS := c.ranked(*c.leader, c.majority, func(m Member) float64 {
		roundTripMS := max(m.Measured.RoundTripMS-distanceMS(forward(m)), 0)
		return roundTripMS + max(m.Measured.Sync.WorstMS(), m.Measured.Tick.WorstMS())
	})

	probes := forward(follower)
	compared := func(name string, timing api.Timing, allowanceMS float64) stage {
		if timing.WaitingMS >= StuckMS { // It finishes nothing, and so has no usual time.
			timing.UsualMS = timing.LongestMS()
		}

		limitMS := min(networkFloorMS(probes.LeastMS)+allowanceMS, StuckMS)
		return stage{name: name, timing: timing, floorMS: limitMS, othersMS: explainedMS, distanceMS: distanceMS(probes)}
	}

	// The probes do not queue behind the entries, so a light load that leaves room on the links does not delay them.
	probeAllowanceMS := c.load.allowanceMS()
	if c.load.isLight() && !c.load.fills() {
		probeAllowanceMS = 0
	}

	// The slow start of TCP delays only the entries. If probes are late too, the link loses packets.
	ackAllowanceMS := c.load.allowanceMS()
	if probes.HighMS <= networkFloorMS(probes.LeastMS) {
		ackAllowanceMS += c.load.slowStartMS(probes.LeastMS)
	}

	return []stage{
		compared(api.StageReplicate, c.ack(follower), ackAllowanceMS),
		compared(api.StageForward, probes, probeAllowanceMS),
	}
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
