package forecast

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
)

// Change describes a command's effect on a cluster. The zero value changes nothing.
type Change struct {
	// Leader is the member that leadership is transferred to.
	Leader string
	// Resigns is a member that, if it is the leader, transfers leadership to the best successor.
	Resigns string

	// Stopped lists the members that stop, and Slowed those that become too slow for writes to rely on.
	Stopped, Slowed []string
	// Links lists the links that become bad.
	Links Links

	// Removed leaves the cluster. RemovedID chooses one of two members with that name.
	Removed, RemovedID string
	// Demoted becomes a non-voter. Its shard replicas move to other members unless HoldsShards is set.
	Demoted     string
	HoldsShards bool
	// Promoted becomes a voter.
	Promoted string

	// Reseeded is a member that fetches new data, which requires new connections and the leader's permission.
	Reseeded string
	// Replaced is a member that loses its data directory, and Drained one that must be safe to stop. Both are also in Stopped.
	Replaced, Drained string
}

// Removal is the change that removes a member. id may be empty.
func Removal(name, id string) Change { return Change{Resigns: name, Removed: name, RemovedID: id} }

// Demotion is the change that makes a member a non-voter.
func Demotion(name string, holdsShards bool) Change {
	return Change{Resigns: name, Demoted: name, HoldsShards: holdsShards}
}

// Reseed is the change that replaces the data of a member.
func Reseed(name string) Change { return Change{Resigns: name, Reseeded: name} }

// Stop returns the change that gracefully stops the named member.
func Stop(name string) Change { return Change{Resigns: name, Stopped: []string{name}} }

// Drain returns Stop with the checks that the cluster can spare the member.
func Drain(name string) Change {
	c := Stop(name)
	c.Drained = name
	return c
}

// Replacement returns the change that lets a member with an empty data directory take the named member's place.
func Replacement(name string) Change {
	c := Stop(name)
	c.Replaced = name
	return c
}

// removes reports whether c takes m out of the cluster.
func (c Change) removes(m Member) bool {
	return m.Name == c.Removed && (c.RemovedID == "" || c.RemovedID == m.ID)
}

// otherDrains returns the drains of the members that c does not itself stop or make the leader.
func (c Change) otherDrains(drains []api.Drain) []api.Drain {
	return slices.DeleteFunc(slices.Clone(drains), func(d api.Drain) bool { return d.Member == c.Resigns || d.Member == c.Leader })
}

// isSuperseded reports whether another member runs under the name of the member that d drains, because that one has
// lost its disk. The drained process is gone already, and its drain must not delay its own replacement.
func (p Picture) isSuperseded(d api.Drain) bool {
	isGone := func(m Member) bool { return m.ID == d.MemberID && !m.Runs }
	isSuccessor := func(m Member) bool { return m.Name == d.Member && m.ID != d.MemberID && m.Runs }
	return slices.ContainsFunc(p.Members, isGone) && slices.ContainsFunc(p.Members, isSuccessor)
}

// withStopped returns p once the members in drains have stopped.
func (p Picture) withStopped(drains []api.Drain) Picture {
	var stop Change
	for _, d := range drains {
		stop.Stopped = append(stop.Stopped, d.Member)
	}
	return stop.apply(p)
}

// apply returns the members, links and shards after the change. The leader is still the same.
func (c Change) apply(p Picture) Picture {
	after := Picture{Leader: p.Leader, Links: slices.Concat(p.Links, c.Links), Strangers: p.Strangers, Shards: p.Shards}
	for _, m := range p.Members {
		if c.removes(m) {
			continue
		}

		if slices.Contains(c.Stopped, m.Name) {
			m.Runs, m.Stores, m.Serves = false, false, false
		}
		if slices.Contains(c.Slowed, m.Name) {
			m.InTime, m.Doubtful = false, true
		}
		if m.Name == c.Demoted || m.Name == c.Promoted {
			m.Voter, m.Learner = m.Name == c.Promoted, false
		}
		after.Members = append(after.Members, m)
	}

	// A promoted learner replaces the member with the same name.
	if c.Promoted != "" && after.member(c.Promoted).Runs {
		after.Members = slices.DeleteFunc(after.Members, func(m Member) bool { return m.Name == c.Promoted && !m.Runs })
	}

	switch {
	case c.Removed != "" && after.member(c.Removed).Name == "":
		after.Shards = after.shardsWithout(c.Removed)
	case c.Demoted != "" && !c.HoldsShards:
		after.Shards = after.shardsWithout(c.Demoted)
	}
	return after
}

// shardsWithout returns the shards after the voters have taken over as many of member's replicas as they can.
func (p Picture) shardsWithout(member string) []Shard {
	shards := slices.Clone(p.Shards)
	for i, s := range shards {
		if len(s.Holders) == 0 { // There is nothing to copy.
			continue
		}

		holders := slices.DeleteFunc(slices.Clone(s.Holders), func(name string) bool { return name == member })
		for _, m := range p.voters() {
			if m.Stores && len(holders) < len(s.Assigned) && !slices.Contains(holders, m.Name) {
				holders = append(holders, m.Name)
			}
		}
		shards[i].Holders = holders
	}
	return shards
}

// Cut returns the links that a partition cuts or, if slow is set, delays: those between any two sides.
func Cut(sides [][]string, slow bool) (links Links) {
	for i, side := range sides {
		others := slices.Concat(slices.Concat(sides[:i]...), slices.Concat(sides[i+1:]...))
		for _, from := range side {
			for _, to := range others {
				links = append(links, CutLink(from, to, slow))
			}
		}
	}
	return links
}

// CutLink returns one direction of a link that a drill cuts or, if slow is set, delays. Any delay counts as one that is too long.
func CutLink(from, to string, slow bool) api.BadLink {
	if slow {
		return api.BadLink{From: from, To: to, Slow: true, DelayMS: LateMS, Drill: true}
	}
	return api.BadLink{From: from, To: to, Down: true, Drill: true}
}
