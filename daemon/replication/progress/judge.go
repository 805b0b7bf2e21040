package progress

import (
	"cmp"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
)

// Health thresholds, in milliseconds.
const (
	// StuckMS is how long work must wait for a member to count as stuck. By then its writes have timed out.
	StuckMS = 5000
	// inTimeMS is the typical stage latency at which writes can no longer rely on a member.
	inTimeMS = forecast.LateMS
	// A member is never slow below floorMS, however fast the others are. For network stages the floor rises
	// with the base round-trip time, up to farthestFloorMS, which allows for intercontinental links.
	floorMS         = 150
	farthestFloorMS = 500
	// mostDistanceMS caps the part of a round trip that is attributed to distance, which is not multiplied by
	// Ratio. It is the largest base round trip that the default settings support, so a leader at 700 ms still
	// counts as slow among members that far apart.
	mostDistanceMS = 300
)

// Ratio is how many times slower than the other voters a member must be to count as slow.
const Ratio = 4

// recovered is the fraction of its threshold that a slow link must fall below to count as healthy again.
// Without this hysteresis, a lossy link whose latency hovers around the threshold would flap.
const recovered = 2.0 / 3

// Member is the input to Judge for one member.
type Member struct {
	ID            string
	Voter, Leader bool
	// Measured is nil for a member that has sent no report. Such a member is assumed to be healthy.
	Measured *api.Measurements
	// Silent is set if the member's reports have stopped.
	Silent bool
	// Absent is set if the member is known to be down or to have no open replica.
	Absent bool
	// CutOff is set if the member has no contact with the leader. Its link reports are used, but its timings
	// are ignored.
	CutOff bool
	// CatchesUp is set if the member is lagging because it is catching up after an absence.
	CatchesUp bool
}

func (m Member) measures() bool { return m.Measured != nil && !m.Measured.Closed && !m.CutOff }

func (m Member) reports() bool { return m.measures() && !m.Silent }

// fillsLinks reports whether m is a voter whose catch-up may saturate its links. Their latency then says
// nothing about the members at the other end.
func (m Member) fillsLinks() bool {
	return m.Voter && m.tells() && (m.Measured.CatchUp.Transfers() || m.Measured.CatchUp.HasJustArrived())
}

// Well returns a healthy assessment, which is the default for a member with no measurements.
func Well() api.MemberProgress {
	return api.MemberProgress{Condition: api.ConditionWell, InTime: true, Serves: true}
}

// Assessment is the result of Judge.
type Assessment struct {
	Progress []api.MemberProgress // one per member, in input order
	Links    forecast.Links       // bad links, with member ids as their ends

	cluster *cluster
}

// Judge assesses the health of members, at most one of which may be the leader, and finds their bad links.
// known lists additional bad links that the measurements may not reveal.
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

// sendClientsAway clears Serves for members whose clients would be better off elsewhere, and for all members
// if writes have stopped.
func sendClientsAway(members []Member, all []api.MemberProgress, majority int) {
	// A load balancer detects a crash on its own, but not a link that fails while the process keeps running.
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

// writesHaveStopped reports whether the leader is stalled, too many voters are stalled to leave a majority, or
// all voters are quarantined.
func writesHaveStopped(members []Member, majority int) bool {
	moving, sound := 0, 0
	for _, m := range members {
		if m.Leader && m.standsStill() {
			return true
		}
		if m.Voter && !m.standsStill() {
			moving++
		}
		if isQuarantined := m.Measured != nil && m.Measured.Quarantined; m.Voter && !isQuarantined {
			sound++
		}
	}
	return moving < majority || sound == 0
}

// standsStill reports whether writes have waited on m for twice StuckMS while m has applied nothing, which
// load alone cannot explain. The apply stage only counts on the leader, because a follower acknowledges an
// entry before applying it.
func (m Member) standsStill() bool {
	if !m.reports() || m.Measured.BytesPerSecond > 0 {
		return false
	}
	return m.Measured.Sync.WaitingMS >= 2*StuckMS || m.Leader && m.Measured.Apply.WaitingMS >= 2*StuckMS
}

// cluster holds the cluster-wide context that is needed to assess each member.
type cluster struct {
	voters   []Member // the voters that are reporting
	majority int
	acks     map[string]api.Timing // acknowledgement latencies, as measured by the leader
	restarts map[string]int        // the highest crash count that any voter has observed, by id
	// behind lists the members that lack old entries. A link that keeps breaking produces no high latencies,
	// and only shows up here.
	behind []string
	// unconfirmed lists the members that have failed to store the leader's probe entry.
	unconfirmed []string

	voterIDs []string // all voters, reporting or not
	leader   *Member  // nil if there is no leader with measurements
	load     load
	// leaderIsStarved is set if the leader's timers are late or its reports have stopped.
	leaderIsStarved bool
	// slowForMost lists the network stages that are slow for a majority, which rules out the followers as the
	// cause.
	slowForMost []stage
	// filled is set if network stages are slow for a majority, but only because the write load saturates the
	// links.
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
	c.unconfirmed = c.leader.Measured.Unconfirmed

	tick := c.localStages(*c.leader)[0]
	c.leaderIsStarved = c.leader.Silent || tick.stuck() || tick.slow()

	c.slowForMost = c.leaderStages(*c.leader)
	if len(c.slowForMost) > 0 && c.load.saturates() {
		c.slowForMost, c.filled = nil, true
	}
	return c
}

func (c *cluster) isVoter(id string) bool { return slices.Contains(c.voterIDs, id) }

// stage is one of a member's timings, together with the baseline that it is compared against.
type stage struct {
	name    string
	timing  api.Timing
	floorMS float64
	// othersMS is the latency of the same work on other members, or negative if there is no baseline.
	othersMS float64
	// distanceMS is the part of the latency that is due to network distance. othersMS excludes the other
	// members' distances.
	distanceMS float64
}

func (s stage) stuck() bool { return s.timing.WaitingMS >= StuckMS }

func (s stage) slow() bool { return s.othersMS >= 0 && s.timing.UsualMS > s.limitMS() }

func (s stage) limitMS() float64 { return max(s.floorMS, s.distanceMS+Ratio*s.othersMS) }

// excess returns the stage's latency as a multiple of its threshold.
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
	lacksEntries := slices.Contains(c.behind, m.ID) || slices.Contains(c.unconfirmed, m.ID)
	p.InTime = trusted && !p.Draining && !lacksEntries && !slices.ContainsFunc(stages, late)
	return p
}

// leaderIsToBlame reports whether follower's network delays originate on the leader's side. Late
// acknowledgements alone are not evidence, because a follower that is catching up acknowledges late too.
func (c *cluster) leaderIsToBlame(follower Member) bool {
	if c.leader == nil || !slices.Equal(c.blamed, []string{c.leader.ID}) {
		return false
	}
	return slices.ContainsFunc(c.links.Of(follower.ID), func(l api.BadLink) bool { return !l.Thin })
}

// countRelapses records m's recent failures in p, and reports whether m can be trusted. If only a single link
// is flapping, the link is distrusted but both of its ends are still trusted.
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

// stalls reports whether work has waited on m's disk or state for at least leastMS, and much longer than on
// other members.
func (c *cluster) stalls(m Member, leastMS float64) bool {
	return m.reports() && slices.ContainsFunc(c.localStages(m)[1:], func(s stage) bool {
		return s.othersMS >= 0 && s.timing.WaitingMS >= max(leastMS, Ratio*s.othersMS)
	})
}

// setCondition sets p's condition and stage from the first stuck stage, or else the first slow one. stages
// must list root causes first: a starved process, for example, is late at every stage.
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

	// The timing that a member is blamed for is not always its own measurement of that stage.
	switch {
	case s.name == api.StageForward:
		p.Forward = s.timing
	case s.name == api.StageReplicate && s.timing.LongestMS() > p.Replicate.LongestMS():
		p.Replicate = s.timing
	}
}

// localStages returns the stages that depend only on m: its timers, its disk and its state.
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

// followerStages returns the network stages between m and the leader. They count against m if the other
// followers are faster.
func (c *cluster) followerStages(m Member) []stage {
	if c.leaderIsStarved || len(c.slowForMost) > 0 || c.filled {
		return nil
	}

	// When latency rises on all links at once, another follower's fastest probe may reflect that slightly
	// earlier.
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

	// An acknowledgement waits for its own sync and for others in the Raft loop, so the disk explains it if a
	// sync takes a third as long.
	if 3*m.Measured.Sync.WorstMS() >= c.ack(m).LongestMS() {
		return stages[1:]
	}
	return stages
}

// networkFloorMS returns the latency below which a link never counts as slow. leastMS, the fastest probe,
// estimates the distance: a long link delays all probes equally, while a lossy one lets some through quickly.
func networkFloorMS(leastMS float64) float64 { return min(floorMS+2*leastMS, farthestFloorMS) }

// distanceMS returns the part of the probes' latency that is attributed to network distance.
func distanceMS(probes api.Timing) float64 { return min(probes.LeastMS, mostDistanceMS) }

// beyondDistanceMS returns the worst latency of a stage between m and the leader, minus the part due to
// distance.
func beyondDistanceMS(m Member, of func(Member) api.Timing) float64 {
	return max(of(m).WorstMS()-distanceMS(forward(m)), 0)
}

// leaderStages returns the network stages that count against the leader. A stage does if it is slow for a
// majority, and those voters' disks, CPUs and distances do not explain it.
func (c *cluster) leaderStages(leader Member) []stage {
	if len(c.voters) <= c.majority {
		return nil
	}

	var replicating, forwarding []stage
	for _, m := range c.voters {
		if m.ID != leader.ID && !m.fillsLinks() {
			stages := c.stagesWithLeader(m)
			replicating = append(replicating, stages[0])
			forwarding = append(forwarding, stages[1])
		}
	}
	if len(replicating) < c.majority {
		return nil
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

// stagesWithLeader returns follower's replicate and forward stages. Their baseline is the latency that a
// majority would achieve without the leader.
func (c *cluster) stagesWithLeader(follower Member) []stage {
	explainedMS := c.ranked(*c.leader, c.majority, func(m Member) float64 {
		roundTripMS := max(m.Measured.RoundTripMS-distanceMS(forward(m)), 0)
		return roundTripMS + max(m.Measured.Sync.WorstMS(), m.Measured.Tick.WorstMS())
	})

	probes := forward(follower)
	compared := func(name string, timing api.Timing, allowanceMS float64) stage {
		if timing.WaitingMS >= StuckMS { // Nothing completes, so there is no typical latency.
			timing.UsualMS = timing.LongestMS()
		}

		limitMS := min(networkFloorMS(probes.LeastMS)+allowanceMS, StuckMS)
		return stage{name: name, timing: timing, floorMS: limitMS, othersMS: explainedMS, distanceMS: distanceMS(probes)}
	}

	// Probes do not queue behind entries, so a light load that leaves spare bandwidth does not delay them.
	probeAllowanceMS := c.load.allowanceMS()
	if c.load.isLight() && !c.load.fills() {
		probeAllowanceMS = 0
	}

	// TCP slow start only delays the entries. If the probes are late too, the link is losing packets.
	ackAllowanceMS := c.load.allowanceMS()
	if probes.HighMS <= networkFloorMS(probes.LeastMS) {
		ackAllowanceMS += c.load.slowStartMS(probes.LeastMS)
	}

	return []stage{
		compared(api.StageReplicate, c.ack(follower), ackAllowanceMS),
		compared(api.StageForward, probes, probeAllowanceMS),
	}
}

// ack returns the time that m takes to store an entry from the leader.
func (c *cluster) ack(m Member) api.Timing {
	if m.Leader {
		return m.Measured.Sync
	}
	return c.acks[m.ID]
}

func forward(m Member) api.Timing { return m.Measured.Forward }

// without returns the worst latency within the fastest majority that excludes m, or among all other voters if
// they are fewer than a majority. It is negative if no other voter reports.
func (c *cluster) without(m Member, of func(Member) api.Timing) float64 {
	return c.ranked(m, c.majority, func(other Member) float64 { return of(other).WorstMS() })
}

// ofFollowers returns the timing that the n fastest voters other than leader all stay within.
func (c *cluster) ofFollowers(leader Member, n int, of func(Member) api.Timing) api.Timing {
	usual := func(m Member) float64 {
		if t := of(m); t.WaitingMS >= StuckMS { // Nothing completes, so there is no typical latency.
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
