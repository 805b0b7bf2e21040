package membership

import (
	"maps"
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// View is everything that the leader's decisions are based on: the applied membership, and what the leader has seen
// of the members. Every decision of this package is a method of View, and none of them changes it.
type View struct {
	Now  time.Time
	Self ident.MemberID // the leader
	// Led is when this leader was elected. It has no information from before that time.
	Led time.Time

	Roster    Roster
	Conf      *pb.ConfState      // in force
	ConfIndex uint64             // of the entry that changed it last
	Last      uint64             // of the leader's log
	Activated ident.Capabilities // the features that the log may use
	Eager     ident.Capabilities // the features to activate as soon as every member supports them

	Seen map[ident.MemberID]Seen // including the leader; absent: nothing was seen
	// Notices are the results of notifying removed members, as far as the roster does not have them yet.
	Notices map[ident.MemberID]Notice
	// Approved are the names of members that an operator wants to replace.
	Approved map[string]bool

	// Observed is what is known beyond Seen, which only shows the leader's own links. It may be empty.
	Observed forecast.Picture

	Policy Policy

	wiped ident.MemberID // the member that a check assumes to have lost its disk; 0: none
}

// Seen is what the leader has seen of a member in this term.
type Seen struct {
	// Active: its replica has responded within an election timeout, in this term. True for the leader.
	Active      bool
	LastContact time.Time // when anything was last received from it; zero: not in this term
	Since       time.Time // when this leader first saw it in a roster

	Match      uint64 // of its durable log
	Bytes      uint64 // of the leader's log behind Match
	Installing bool   // it needs an artifact first
	Fetching   bool   // one is on its way to it, from the leader
	Pace       Pace
	// Stalled is how long it has stored no entries because its disk is exhausted or its replica does not respond; 0: it stores them.
	Stalled time.Duration
	// Impaired is set if its disk is full, or if its state is to be replaced. It is only known after the members were asked.
	Impaired bool
	// Late is set if it is impaired only because it is slow, keeps failing or is stopping.
	Late bool

	// Applied and Committed are the positions that it reported last: applied to its state, and known to be committed
	// on its disk.
	Applied, Committed uint64

	// Unreached is the error of the leader's last attempt to connect to it; empty: there was none. TLS: the cause is
	// a certificate, so waiting does not help.
	Unreached string
	TLS       bool

	// Unlinked lists the voters with which a member that does not vote has no working connection, by its own report.
	// LinksUnknown is set until it has made that report.
	Unlinked     []ident.MemberID
	LinksUnknown bool

	Unverified string // why its state is not verified; empty: it is, or states are not compared
	Said       *Said  // in its last handshake; nil: none since this process started
}

// Said is what a member reports about itself.
type Said struct {
	Incarnation        ident.Incarnation
	BootEpoch          uint64
	Capabilities       ident.Capabilities
	GRPCAddr, HTTPAddr string
}

// Notice is how far the notification of a removed member got.
type Notice struct{ Notified, Acked bool }

// Policy is the leader's part of the configuration.
type Policy struct {
	PromoteLag    uint64        // entries that a learner may lag
	PromoteRounds int           // or the number of rounds in a row in which it kept up
	Round         time.Duration // how long such a round may take: an election timeout
	LearnerTTL    time.Duration // after this time a learner that never connected expires
	ReplaceGrace  time.Duration // a member only counts as lost after this time without contact
	ReplaceManual bool          // a lost member is replaced only when an operator asks for it
	RemovalGiveup time.Duration // how long to try to notify a removed member
	RecopyAfter   time.Duration // how long a member may store no entries before other members get copies of its shards
	ShardCopies   int           // of each shard; 0: it depends on the number of voters
}

// The limit of replacements: if a member loses its disk repeatedly, an operator has to look.
const (
	replaceLimit  = 3
	replaceWithin = time.Hour
)

// DefaultPolicy returns the defaults of the configuration file.
func DefaultPolicy() Policy {
	return Policy{
		PromoteLag: 1024, PromoteRounds: 3, Round: time.Second,
		LearnerTTL: 15 * time.Minute, ReplaceGrace: 10 * time.Second, RemovalGiveup: 10 * time.Minute, RecopyAfter: 10 * time.Minute,
	}
}

// The codes of a Check.
const (
	GateContact   = "contact"     // it responds to the leader
	GateInstall   = "installed"   // it needs no snapshot
	GateCapable   = "capable"     // its binary supports all records in the log
	GateCaughtUp  = "caught_up"   // it is close behind the leader, or keeps up
	GateVerified  = "verified"    // its state was compared with that of the others
	GateConnected = "connected"   // it has reported on its links with the voters
	GateSettled   = "settled"     // no other change is in progress
	GateLast      = "other_voter" // another voter remains
	GatePresent   = "present_majority"
	GateNew       = "new_majority"
	GateRest      = "rest_reachable" // the removal does not leave voters that are down
	GateReplacing = "not_replaced"   // no other member has its name
	GateOne       = "one_member"     // the name does not stand for a voter that responds and for another member
	GateLost      = "lost"           // there was no contact for a while
)

// Check is one rule, with what was found.
type Check struct {
	Code   string
	OK     bool
	Detail string // text for people
	// Measured and Threshold are what the rule compares, in Unit; without a Unit it compares nothing.
	Measured, Threshold uint64
	Unit                string
	Overridable         bool // an operator may override it
	Warning             bool // it passes, but Detail predicts harm
}

// Failed returns the first check that fails and is not overridden. override lists check codes.
func Failed(checks []Check, override ...string) (Check, bool) {
	for _, c := range checks {
		isOverridden := c.Overridable && slices.Contains(override, c.Code)
		if !c.OK && !isOverridden {
			return c, true
		}
	}
	return Check{}, false
}

// InContact returns the members whose replicas responded to the leader within an election timeout, but for the
// leader itself. No check counts a non-voter without shards, so none has to wait for one: they are left out, unless
// also names them.
func (v View) InContact(also ...ident.MemberID) []ident.MemberID {
	var ids []ident.MemberID
	for _, m := range v.Roster.Members {
		if m.ID != v.Self && v.Seen[m.ID].Active && (m.Role != RoleNonVoter || m.HoldShards || slices.Contains(also, m.ID)) {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// Confirmed returns v after the members in contact were asked whether they follow the leader: those that do not
// respond no longer count as in contact. Every decision that counts live members is made by such a view. also is as
// in InContact.
func (v View) Confirmed(follow map[ident.MemberID]bool, also ...ident.MemberID) View {
	v.Seen = maps.Clone(v.Seen)
	for _, id := range v.InContact(also...) {
		seen := v.Seen[id]
		seen.Active = follow[id]
		v.Seen[id] = seen
	}
	return v
}

// Silent reports whether a member has not responded to this leader for at least d.
func (v View) Silent(id ident.MemberID, d time.Duration) bool {
	return !v.reachable(id) && v.Now.Sub(v.lastContact(id)) >= d
}

// fitness orders members by their use to a majority.
type fitness int

const (
	wiped fitness = iota
	unreachable
	installing // it responds, but stores no entry before it has a snapshot
	impaired   // it can commit a change of the membership, but the writes of clients cannot count on it
	up
)

func (v View) fitness(id ident.MemberID) fitness {
	switch seen := v.Seen[id]; {
	case id == v.wiped:
		return wiped
	case !v.reachable(id):
		return unreachable
	case seen.Installing:
		return installing
	case seen.Impaired:
		return impaired
	}
	return up
}

// below returns the voters that are less fit than least.
func (v View) below(least fitness, voters []uint64) []uint64 {
	return slices.DeleteFunc(slices.Clone(voters), func(id uint64) bool { return v.fitness(ident.MemberID(id)) >= least })
}

// reachable reports whether a replica responds; the leader's own always does.
func (v View) reachable(id ident.MemberID) bool { return id == v.Self || v.Seen[id].Active }

// name returns the name of a member for messages.
func (v View) name(id ident.MemberID) string {
	if m, ok := v.Roster.Member(id); ok {
		return m.Name
	}
	return "member " + id.String()
}
