package progress

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// gaining is how many times the leader's throughput a follower must apply to count as catching up.
const gaining = 1.25

// link returns m's measurements of its link with voter.
func (m Member) link(voter Member) api.LinkMeasurements {
	if !m.tells() {
		return api.LinkMeasurements{}
	}

	return m.Measured.Links[voter.ID]
}

// tells reports whether m's link measurements are current.
func (m Member) tells() bool { return m.Measured != nil && !m.Measured.Closed && !m.Silent }

func (m Member) misses(voter Member) bool {
	return m.tells() && slices.Contains(m.Measured.Unheard, voter.ID)
}

func (m Member) lacks(other Member) bool {
	id, err := ident.ParseMemberID(other.ID)
	return err == nil && m.Measured != nil && RosterLacks(*m.Measured, id)
}

// receivesFrom reports whether m's current measurements show that messages from voter arrive. A member keeps its
// connections after its replica has closed, and may be the only one left that reaches both ends of a broken link.
func (m Member) receivesFrom(voter Member) bool {
	if m.ID == voter.ID || m.Measured == nil || m.Silent || m.lacks(voter) {
		return false
	}

	// A closed replica's roster is no longer updated, so it may not list voter as one.
	_, isMeasured := m.Measured.Links[voter.ID]
	return (isMeasured || !m.Measured.Closed) && !slices.Contains(m.Measured.Unheard, voter.ID)
}

// running returns the members that have an open replica and are in contact with at least one member. The
// others' problems are not link faults.
func running(members []Member) []Member {
	return slices.DeleteFunc(slices.Clone(members), func(m Member) bool {
		if m.Absent || m.Measured != nil && m.Measured.Closed {
			return true
		}

		isInContact := func(other Member) bool { return other.receivesFrom(m) }
		return !m.tells() && (!m.Voter || !slices.ContainsFunc(members, isInContact))
	})
}

// badLinks returns the links that are broken, refuse new connections, keep failing, or are slow.
func (c *cluster) badLinks(members []Member) (links forecast.Links) {
	all := members
	members = running(all)
	add := func(from, to Member) {
		if from.ID == to.ID {
			return
		}

		link := c.direction(from, to)
		if bad := link != (api.BadLink{From: from.ID, To: to.ID}); bad && !from.lacks(to) && !to.lacks(from) {
			links = append(links, link)
		}
	}

	// Only the links with a voter at one end are measured, because there may be hundreds of non-voters.
	for _, voter := range members {
		if !voter.Voter {
			continue
		}
		for _, m := range members {
			add(m, voter)
			if !m.Voter {
				add(voter, m)
			}
		}
	}

	// A voter whose links keep failing looks like one that has stopped while they are down.
	for _, voter := range all {
		if !voter.Voter || slices.ContainsFunc(members, func(m Member) bool { return m.ID == voter.ID }) {
			continue
		}
		for _, m := range members {
			if failures := c.failures(voter, m); failures > 0 {
				links = append(links, api.BadLink{From: voter.ID, To: m.ID, Down: true, Failures: failures})
			}
		}
	}
	return links
}

// direction returns what is wrong with the link from one member to another.
func (c *cluster) direction(from, to Member) api.BadLink {
	out := from.link(to)
	link := api.BadLink{From: from.ID, To: to.ID, Down: out.Closed || to.misses(from), Failures: c.failures(from, to)}
	if link.Down {
		return link
	}

	// The pings of an idle link arrive, but the first entry would not.
	if out.DropsLarge {
		link.Down = true
		link.DropsLarge = true
		return link
	}

	link.NoForwarding = out.Forward.WaitingMS >= StuckMS
	if !c.load.crowds(from, to) {
		link.NewFailure = out.NewFailure
	}

	switch {
	case from.fillsLinks() || to.fillsLinks():
	case from.Leader:
		link.DelayMS = c.delayMS(to, api.StageReplicate)
		link.Thin = link.DelayMS > 0 && !c.catchesUp(to) && c.delayMS(to, api.StageForward) == 0
	case to.Leader:
		link.DelayMS = c.delayMS(from, api.StageForward)
		link.Slow = link.DelayMS > 0 && !link.NoForwarding
	default:
		link.Slow, link.Thin = c.idleLink(from, to)
		link.DelayMS = out.Forward.UsualMS
	}

	if !link.Slow && !link.Thin {
		link.DelayMS = 0
	}
	return link
}

// catchesUp reports whether follower is late because it is catching up, rather than because of its link. In
// that case it applies more than the leader does, or nothing at all while it fetches a snapshot.
func (c *cluster) catchesUp(follower Member) bool {
	if follower.CatchesUp || len(c.slowForMost) > 0 {
		return follower.CatchesUp
	}

	applied := follower.Measured.BytesPerSecond
	return applied == 0 || applied > gaining*c.leader.Measured.BytesPerSecond
}

// failures returns a link's recent failure count if the link is flapping, and otherwise 0. A member's links
// do not all reach the threshold at once, so the threshold is halved if either end already has a flapping
// link.
func (c *cluster) failures(from, to Member) int {
	failures := to.link(from).Failures
	if failures >= relapseCount || 2*failures >= relapseCount && (c.flapping[from.ID] || c.flapping[to.ID]) {
		return failures
	}
	return 0
}

// flappingEnds returns the ends of the links between voters that have failed too often.
func flappingEnds(members []Member) map[string]bool {
	ends := map[string]bool{}
	for _, m := range members {
		if !m.Voter || !m.tells() {
			continue
		}

		for id, link := range m.Measured.Links {
			if link.Failures >= relapseCount {
				ends[id], ends[m.ID] = true, true
			}
		}
	}
	return ends
}

// delayMS returns the latency of the named stage between follower and the leader if their link makes it too
// slow, and otherwise 0.
func (c *cluster) delayMS(follower Member, name string) float64 {
	if c.leader == nil || !follower.reports() || c.leaderIsStarved {
		return 0
	}

	timing := c.ack(follower)
	if name == api.StageForward {
		timing = forward(follower)
	}
	if timing.LongestMS() <= recovered*floorMS || c.lateByItself(follower) { // Fast path: nearly all links skip the costly comparisons.
		return 0
	}

	stages := c.followerStages(follower)
	late := func(s stage) bool { return s.name == name && (s.stuck() || s.slow()) }
	if len(c.slowForMost) > 0 {
		stages = c.stagesWithLeader(follower)
		late = func(s stage) bool {
			forMost := slices.ContainsFunc(c.slowForMost, func(most stage) bool { return most.name == name })
			return s.name == name && forMost && s.excess() > 1
		}
	}

	if !slices.ContainsFunc(stages, late) {
		return 0
	}
	return timing.LongestMS()
}

// lateByItself reports whether a stage that depends on m alone is slow or stuck, and may be why others wait for m.
func (c *cluster) lateByItself(m Member) bool {
	return slices.ContainsFunc(c.localStages(m), func(s stage) bool { return s.stuck() || s.slow() })
}

// idleLink assesses a link between two followers, which carries only probes. On its own, it is only reported
// if it is very slow. If one end also has a bad link with the leader, a lower threshold applies, because that
// identifies this end as the cause of both.
func (c *cluster) idleLink(from, to Member) (slow, thin bool) {
	out := from.link(to)
	narrow := out.BytesPerSecond > 0 && out.BytesPerSecond < c.load.bytesPerSecond
	if c.leader == nil || out.Forward.WorstMS() <= floorMS && !narrow {
		return false, false
	}
	if !from.tells() || !to.tells() || c.lateByItself(from) || c.lateByItself(to) {
		return false, false
	}

	quickerMS := min(beyondDistanceMS(from, forward), beyondDistanceMS(to, forward))
	limitMS := distanceMS(out.Forward) + Ratio*max(quickerMS, from.Measured.Tick.WorstMS(), to.Measured.Tick.WorstMS())
	if out.Forward.UsualMS > max(limitMS, farthestFloorMS+c.load.allowanceMS()) {
		return true, false
	}

	// Under heavy losses, TCP gives up on the busy link with the leader, while the idle ones only get slow.
	suffers := func(m Member) bool {
		apart := m.misses(*c.leader) || c.leader.misses(m)
		return apart || c.delayMS(m, api.StageReplicate) > 0 || c.delayMS(m, api.StageForward) > 0
	}
	if len(c.slowForMost) > 0 || suffers(from) == suffers(to) {
		return false, false
	}

	slow = out.Forward.HighMS > max(limitMS, networkFloorMS(out.Forward.LeastMS))
	thin = narrow && Ratio*out.BytesPerSecond < c.load.widest
	return slow, thin && !slow
}
