// Package forecast models a cluster's members and links. From that model it derives which members are the
// likely cause of bad links, which voter should lead, how available the cluster will be after a change, and which
// data the change loses. Of is the one safety check for every command that stops, removes, empties or promotes a member.
//
// All reasoning about partitions and quorums over links belongs here. The package is pure, so the members and
// tidalctl reach the same result from the same status. The tests in testenv/operator compare its forecasts
// with what actually happens.
package forecast

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
)

// LateMS is the typical latency at which writes can no longer rely on a stage or link.
const LateMS = 1000

// Picture is an immutable model of a cluster at one moment.
type Picture struct {
	Leader  string   // empty if there is no leader
	Members []Member // in roster order, which breaks ties between successors
	Links   Links
	// Strangers lists pairs of voters in which one's roster does not include the other yet, so that they
	// could not elect each other.
	Strangers Links
	Shards    []Shard
	// Drains lists the members that are about to be stopped.
	Drains []api.Drain
	// Feeds lists the named change feeds. A status does not have them.
	Feeds []Feed
	// Addresses holds the results of a client's address tests. Members have none.
	Addresses []api.AddressTest
}

// Member is a member's state, independent of its links. A voter shares its name with the learner that is
// replacing it.
type Member struct {
	Name, ID       string
	Voter, Learner bool
	// Runs is set if the member has an open replica, and Stores if that replica can currently store an entry.
	Runs, Stores bool
	// Quarantined is set if it may vote, but serves nothing and does not lead.
	Quarantined bool
	// Serves is set if the member accepts client requests.
	Serves bool
	// InTime is set if writes would still complete promptly if they depended on the member.
	InTime bool
	// Doubtful is set if the member would be a poor leader, or would soon give up leadership.
	Doubtful bool
	// Down is set if no member is in contact with it.
	Down  bool
	Queue Queue
}

// Shard is a part of the sharded collections.
type Shard struct {
	Number   int
	Holders  []string // the members with a ready copy
	Assigned []string // the members that should have one
	InLog    bool     // whether the shard can be rebuilt from the log
}

// Sound returns a healthy member with the given name.
func Sound(name string, voter bool) Member {
	return Member{Name: name, Voter: voter, Runs: true, Stores: true, Serves: true, InTime: true}
}

// PictureOf builds a Picture from s.
func PictureOf(s api.Status) Picture {
	p := Picture{Links: slices.Clone(s.BadLinks), Drains: s.Drains, Addresses: s.Addresses}
	if s.Leader != nil {
		p.Leader = *s.Leader
	}

	for _, r := range s.Regions {
		if r.Role == api.RoleRemoved {
			continue
		}
		m := memberOf(r, s.Health)
		m.Queue = reportedQueue(r, s)
		m.Doubtful = m.Doubtful || slices.ContainsFunc(s.Drains, func(d api.Drain) bool { return d.Member == r.Name })
		p.Members = append(p.Members, m)
	}

	for _, shard := range s.Shards {
		held := Shard{Number: shard.Shard, InLog: shard.InLog}
		for _, c := range shard.Copies {
			held.Assigned = append(held.Assigned, c.Member)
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
	m.Down = r.IsDown()
	if r.Takes != nil {
		m.Runs, m.Stores = r.Takes.Part, r.Takes.Entries
	}

	progress := api.MemberProgress{Condition: api.ConditionWell, InTime: true}
	if r.Progress != nil {
		progress = *r.Progress
	}
	hangs := progress.Condition == api.ConditionStuck && (progress.Stage == api.StageSync || progress.Stage == api.StageApply)
	m.Serves = m.Runs && !m.Quarantined && !hangs
	m.InTime = progress.InTime && (r.Progress != nil || !r.Heard) // Little may be known about a member that only others can reach.

	wrongClock := slices.ContainsFunc(health.Reasons, func(x api.Reason) bool { return x.Code == api.ReasonClockSkew && x.Member == r.Name })
	behind := r.Reachable && r.LagEvents != nil && *r.LagEvents > api.BehindEntries
	m.Doubtful = progress.Condition != api.ConditionWell || !progress.InTime || wrongClock || behind || r.ReseedRequired
	return m
}

// reportedQueue returns what s reveals about r's queued writes.
func reportedQueue(r api.Region, s api.Status) Queue {
	scheme := "http://"
	if slices.ContainsFunc(s.Regions, func(r api.Region) bool { return r.Upkeep != nil && r.Upkeep.CertificateExpiresAt != nil }) {
		scheme = "https://"
	}

	// A process that has started with an empty disk knows nothing about the old one's queue.
	hasNewDisk := slices.ContainsFunc(s.Health.Reasons, func(x api.Reason) bool { return x.Code == api.ReasonEmpty && x.Member == r.Name })
	if r.Outbox == nil || hasNewDisk && r.Role != api.RoleLearner {
		return Queue{Unknown: true, URL: scheme + r.HTTPAddr}
	}

	// A drill lets status requests through, but no writes. The bad links of s omit members whose replica is closed.
	drilled := DrillLinks(r.Name, r.Faults)
	for _, observer := range s.Regions {
		if observer.Name == s.Observer {
			drilled = append(drilled, DrillLinks(observer.Name, observer.Faults)...)
		}
	}

	q := Queue{Writes: r.Outbox.Waiting(), Fetchable: !drilled.Apart(r.Name, s.Observer), URL: scheme + r.HTTPAddr}
	if r.HasLostFiles() {
		q.Volatile = UncopiedWrites(s, r)
	}
	return q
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

// member returns the named member, or the zero Member. If two share the name, it returns the running one.
func (p Picture) member(name string) (found Member) {
	for _, m := range p.Members {
		if m.Name == name && !found.Runs {
			found = m
		}
	}
	return found
}

// having returns the members for which has returns true.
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
