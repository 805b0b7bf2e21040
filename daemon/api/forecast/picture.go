// Package forecast has one picture of a cluster's members and links, and what follows from it: which members are to blame for bad
// links, who should lead, and how the cluster will work after a change.
//
// It is the one place that counts sides and majorities over links. The package is pure, so the members and tidalctl come to the
// same result from the same status. testenv/operator compares its forecasts with what then happens.
//
// Callers: status, progress, leadership, membership and ops in the daemon; the verdict, the commands and the drills of tidalctl.
package forecast

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
)

// LateMS is the usual time of a stage or a link from which on writes cannot rely on it.
const LateMS = 1000

// Picture is what is known of a cluster at one moment. No function changes it.
type Picture struct {
	Leader  string   // empty: there is none
	Members []Member // in the order of the roster, which decides between equally good successors
	Links   Links
	// Strangers are pairs of voters of which one does not know the other yet, so that they could not elect each other.
	Strangers Links
	Shards    []Shard
	// Earlier is set if the picture is that of an earlier version, whose leaders do not hand over because of their links.
	Earlier bool
}

// Member is a member by itself, whatever its links are. A voter shares its name with the learner that replaces it.
type Member struct {
	Name, ID       string
	Voter, Learner bool
	// Runs is set if it has an open replica, and Stores if that would also store an entry now.
	Runs, Stores bool
	// Quarantined is set if it may vote, but serves nothing and does not lead.
	Quarantined bool
	// Serves is set if it takes the requests of clients.
	Serves bool
	// InTime is set if writes would continue in time if they depended on it.
	InTime bool
	// Doubtful is set if it would be a poor leader, or would soon hand over.
	Doubtful bool
}

// Shard is a part of the sharded collections.
type Shard struct {
	Number  int
	Holders []string // the members with a ready copy
	Placed  int      // how many members should have one
}

// Sound returns a member that works.
func Sound(name string, voter bool) Member {
	return Member{Name: name, Voter: voter, Runs: true, Stores: true, Serves: true, InTime: true}
}

// PictureOf returns the picture in a status. The status of an earlier version shows only the links that are down.
func PictureOf(s api.Status) Picture {
	p := Picture{Links: slices.Clone(s.BadLinks)}
	if s.Leader != nil {
		p.Leader = *s.Leader
	}

	for _, r := range s.Regions {
		if r.Role == api.RoleRemoved {
			continue
		}
		p.Members = append(p.Members, memberOf(r, s.Health))
		if r.Takes == nil {
			p.Earlier = true
			p.Links = slices.Concat(p.Links, DrillLinks(r.Name, r.Faults), streamsDown(r))
		}
	}

	for _, shard := range s.Shards {
		held := Shard{Number: shard.Shard, Placed: len(shard.Copies)}
		for _, c := range shard.Copies {
			if c.State == api.CopyReady {
				held.Holders = append(held.Holders, c.Member)
			}
		}
		p.Shards = append(p.Shards, held)
	}
	return p
}

func memberOf(r api.Region, health api.Health) Member {
	m := Member{Name: r.Name, ID: r.ID, Voter: r.Role == api.RoleVoter, Learner: r.Role == api.RoleLearner, Quarantined: r.Quarantine != nil}
	if r.Takes != nil {
		m.Runs, m.Stores = r.Takes.Part, r.Takes.Entries
	} else {
		// An earlier version only says whether the member works with the present leader, unless a drill is the cause.
		left := r.Partitioned || r.Up != nil && !*r.Up
		m.Runs = r.Reachable && (!left || len(r.Faults) > 0)
		m.Stores = m.Runs && !r.ReseedRequired && (r.Quarantine == nil || r.Quarantine.Votes)
	}

	progress := api.MemberProgress{Condition: api.ConditionWell, InTime: true}
	if r.Progress != nil {
		progress = *r.Progress
	}
	hangs := progress.Condition == api.ConditionStuck && (progress.Stage == api.StageSync || progress.Stage == api.StageApply)
	m.Serves = m.Runs && !m.Quarantined && !hangs
	m.InTime = progress.InTime && (r.Progress != nil || !r.Heard) // Of a member that is only heard, little may be known.

	wrongClock := slices.ContainsFunc(health.Reasons, func(x api.Reason) bool { return x.Code == api.ReasonClockSkew && x.Member == r.Name })
	behind := r.Reachable && r.LagEvents != nil && *r.LagEvents > api.BehindEntries
	m.Doubtful = progress.Condition != api.ConditionWell || !progress.InTime || wrongClock || behind || r.ReseedRequired
	return m
}

// streamsDown returns the links on which the row of an earlier version reports no stream.
func streamsDown(r api.Region) (links Links) {
	for _, l := range r.Links {
		if !l.Up {
			links = append(links, api.BadLink{From: r.Name, To: l.Peer, Down: true})
		}
	}
	return links
}

// DrillLinks returns the links that the faults of a member cut or delay.
func DrillLinks(member string, faults []api.Fault) (links Links) {
	for _, f := range faults {
		link := api.BadLink{From: member, To: f.Peer, Down: f.Effect != api.FaultDelay, Drill: true}
		if f.Effect == api.FaultDelay {
			link.Slow = true
			link.DelayMS = float64(f.DelayMS)
		}

		if f.Direction != api.DirectionIn {
			links = append(links, link)
		}
		if f.Direction != api.DirectionOut && link.Down {
			link.From, link.To = link.To, link.From
			links = append(links, link)
		}
	}
	return links
}

// member returns the member of a name. Of two, it is the one that runs. It is zero if there is none.
func (p Picture) member(name string) (found Member) {
	for _, m := range p.Members {
		if m.Name == name && !found.Runs {
			found = m
		}
	}
	return found
}

// having returns the members that have a property.
func (p Picture) having(has func(Member) bool) (members []Member) {
	for _, m := range p.Members {
		if has(m) {
			members = append(members, m)
		}
	}
	return members
}

func (p Picture) voters() []Member { return p.having(func(m Member) bool { return m.Voter }) }

func names(members []Member) []string {
	all := make([]string, len(members))
	for i, m := range members {
		all[i] = m.Name
	}
	return all
}
