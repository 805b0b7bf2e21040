package journal

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/tidaldb/tidal/daemon/ident"
)

// Kind is the stable name of a kind of event. Kinds are never renamed or given another meaning.
type Kind string

// The kinds.
const (
	KindStarted       Kind = "started"
	KindStopping      Kind = "stopping"
	KindInitialized   Kind = "born"
	KindJoined        Kind = "joined"
	KindRosterApplied Kind = "roster_applied"
	KindLeaderElected Kind = "leader_elected"
	KindLeaderLost    Kind = "leader_lost"
	KindTermRaised    Kind = "term_raised"
	KindStateChanged  Kind = "state_changed"
	KindPeerConnected Kind = "peer_connected"
	KindPeerLost      Kind = "peer_lost"
	KindQuarantined   Kind = "quarantined"
	KindReseed        Kind = "reseed_required"
	KindInstalled     Kind = "installed"
	KindOperation     Kind = "operation_started"
	KindFaultBegun    Kind = "fault_begun"
	KindFaultEnded    Kind = "fault_ended"
	KindMemberAdded   Kind = "member_added"
	KindPromoted      Kind = "member_promoted"
	KindDemoted       Kind = "member_demoted"
	KindMemberRemoved Kind = "member_removed"
	KindExpired       Kind = "learner_expired"
	KindMoved         Kind = "address_changed"
	KindGivenUp       Kind = "removal_given_up"
	KindRemoved       Kind = "removed"
	KindReconciled    Kind = "reconciled"
	KindActivated     Kind = "feature_activated"

	KindPeerRefused        Kind = "peer_refused"
	KindIdentityDuplicated Kind = "identity_duplicated"
	KindClockSkewed        Kind = "clock_skewed"
	KindRecovered          Kind = "recovered"

	// Those that only a stream has: they are made for one reader and not kept.
	KindHeartbeat  Kind = "heartbeat"
	KindEventsLost Kind = "events_lost"
)

// Level says who has to act.
type Level string

// The levels, as in logs.
const (
	LevelInfo  Level = "info"  // no action needed
	LevelWarn  Level = "warn"  // no action yet: degraded, and may recover automatically
	LevelError Level = "error" // an operator has to act
)

// Fact is what an event says. Its JSON object holds the fields of the kind.
type Fact interface {
	Kind() Kind
	// Text says it to people in one line, without naming the member that saw it.
	Text() string
}

// Same is equal for facts that are one and the same thing, seen by several members; such a fact has a method Same.
// It is empty for a fact that is about the member that saw it.
func Same(f Fact) string {
	if shared, ok := f.(interface{ Same() string }); ok {
		return shared.Same()
	}
	return ""
}

// Spec is one row of the table of kinds.
type Spec struct {
	Fact  Fact // the zero value: its kind and its fields
	Level Level
	Means string
}

// Kinds returns the whole table, in the order of its document.
func Kinds() []Spec {
	return []Spec{
		{Started{}, LevelInfo, "The process has opened its data directory. The first event of every boot"},
		{Stopping{}, LevelInfo, "The process is shutting down. The last event of a boot, except after a crash"},
		{Initialized{}, LevelInfo, "This member has created its cluster, or was created with it"},
		{Joined{}, LevelInfo, "This member has joined an existing cluster and installed its data"},
		{RosterApplied{}, LevelInfo, "The members, at the start and after each change"},
		{LeaderElected{}, LevelInfo, "This member has contact with the leader of the term"},
		{LeaderLost{}, LevelWarn, "This member no longer has a leader: it has lost contact, a new term has begun, or it was the leader itself"},
		{TermRaised{}, LevelInfo, "A new term has begun, and its leader is not known yet"},
		{StateChanged{}, LevelInfo, "This member has become leader, candidate or follower"},
		{PeerConnected{}, LevelInfo, "The connection to another member is open"},
		{PeerLost{}, LevelWarn, "The connection to another member was lost. After 30 losses of one member within an hour, only those that last a minute are recorded"},
		{PeerStopping{}, LevelInfo, "Another member has announced that it shuts down, so the loss of its connection is no crash"},
		{OutageBegun{}, LevelWarn, "This member has taken no writes for 3 s. The cause is `no_majority`, `no_leader` or, on the leader, `disk_full`. If the member is cut off, the others may still take writes"},
		{OutageEnded{}, LevelInfo, "This member takes writes again. The cause `restart` means that it has had no leader since its start; `at_most_ms` is then the age of the last entry that it had before"},
		{TroubleBegun{}, LevelWarn, "A member runs and is not well: it is slow, stuck, silent, behind or full, keeps failing, or is to blame for bad links"},
		{TroubleEnded{}, LevelInfo, "That member is well again"},
		{HandedOver{}, LevelInfo, "This member gives up its leadership by itself, because something is wrong with it"},
		{Quarantined{}, LevelError, "A replica was quarantined, because its data cannot be trusted"},
		{QuarantineEnded{}, LevelInfo, "A quarantine has ended"},
		{ReseedRequired{}, LevelWarn, "A reseed is pending: the replica will get new data from another member. Until then it serves its own data, unless that is damaged"},
		{Installed{}, LevelInfo, "The data of a replica was replaced with a snapshot from another member"},
		{OperationStarted{}, LevelInfo, "This member starts an operation that a client has requested"},
		{OperationEnded{}, LevelInfo, "That operation has ended. Its state is `done`, `failed` or `unknown`"},
		{FaultBegun{}, LevelWarn, "This member applies a fault of a drill: it drops or delays messages for a limited time"},
		{FaultEnded{}, LevelInfo, "A fault of a drill has ended"},
		{MemberAdded{}, LevelInfo, "A new member has joined as a learner or a non-voter, possibly to replace a lost one"},
		{MemberPromoted{}, LevelInfo, "A learner or a non-voter has become a voter"},
		{MemberDemoted{}, LevelInfo, "A member has become a non-voter"},
		{MemberRemoved{}, LevelInfo, "A member was removed"},
		{LearnerExpired{}, LevelWarn, "A learner was removed because it never connected"},
		{AddressChanged{}, LevelInfo, "The addresses of a member have changed"},
		{RemovalGivenUp{}, LevelWarn, "A removed member has not confirmed its removal in time. It is only notified again if it connects"},
		{FeatureActivated{}, LevelInfo, "The log contains records that older versions do not support, so they can no longer run in this cluster"},
		{Removed{}, LevelWarn, "This member has received the notice of its removal"},
		{PeerRefused{}, LevelError, "This member refuses connections from another one, which then closes its replica"},
		{IdentityDuplicated{}, LevelError, "Two processes use the identity of one member: one of them uses a copy of the other's data directory. Both are refused"},
		{ClockSkewed{}, LevelWarn, "The clock of another member differs from this one's by more than clock.max_drift, or no longer does"},
		{Recovered{}, LevelError, "The cluster has permanently lost its majority and was recovered from this member's disk"},
		{ReseededAgain{}, LevelWarn, "A replica has received new data repeatedly, without a successful check of its state in between"},
		{Unresolved{}, LevelError, "The voters have different states, and none has a majority, so it is unknown which is right"},
		{KeptCleared{}, LevelInfo, "The old data that this member had kept was removed, on request or because new data needed the room"},
		{PinEnded{}, LevelWarn, "The limit for keeping the log for another member was reached, so that member needs a new snapshot"},
		{Reconciled{}, LevelInfo, "This member and another one have exchanged writes that wait for a leader"},
		{RequestRefused{}, LevelWarn, "This member has refused requests with the status 401 or 403. The first one of a key and code is recorded immediately, the others as a count"},
		{DataDownloaded{}, LevelInfo, "A client reads all data: a snapshot for a backup, or a change feed that begins with a snapshot"},
		{Heartbeat{}, LevelInfo, "Only in streams: there are no new events. It has the id of the previous event"},
		{EventsLost{}, LevelWarn, "Only in streams: the reader was too slow, and events are missing. The stream continues after its id"},
	}
}

// LevelOf returns the level of a kind.
func LevelOf(k Kind) Level {
	for _, s := range Kinds() {
		if s.Fact.Kind() == k {
			return s.Level
		}
	}
	return LevelInfo
}

// Started is the first event of a boot.
type Started struct {
	Boot    uint64 `json:"boot"`
	Version string `json:"version"`
}

func (Started) Kind() Kind     { return KindStarted }
func (f Started) Text() string { return fmt.Sprintf("started, boot %d, version %s", f.Boot, f.Version) }

// Stopping is the last event of a boot.
type Stopping struct{}

func (Stopping) Kind() Kind   { return KindStopping }
func (Stopping) Text() string { return "is stopping" }

// Initialized: a fresh member now belongs to a cluster.
type Initialized struct {
	Cluster string         `json:"cluster"`
	ID      ident.MemberID `json:"id,string"`
	Made    bool           `json:"made"` // this member made the cluster; else it found it
}

func (Initialized) Kind() Kind { return KindInitialized }
func (f Initialized) Text() string {
	how := "was created with"
	if f.Made {
		how = "created"
	}
	return fmt.Sprintf("%s cluster %s, as member %s", how, f.Cluster, f.ID)
}

// Joined: this member has joined a cluster and has its data.
type Joined struct {
	Cluster string         `json:"cluster"`
	ID      ident.MemberID `json:"id,string"`
	Index   uint64         `json:"index"` // of the state that was installed
	Bytes   int64          `json:"bytes"`
	From    ident.MemberID `json:"from,string"`
}

func (Joined) Kind() Kind { return KindJoined }
func (f Joined) Text() string {
	return fmt.Sprintf("joined cluster %s as member %s, with the state at index %d from member %s, %d bytes", f.Cluster, f.ID, f.Index, f.From, f.Bytes)
}

// RosterApplied is the membership from now on.
type RosterApplied struct {
	Version uint64   `json:"version"`
	Members []string `json:"members"` // names, by id
	// NonVoters are those of Members that have this role.
	NonVoters []string `json:"non_voters"`
}

func (RosterApplied) Kind() Kind { return KindRosterApplied }
func (f RosterApplied) Text() string {
	members := strings.Join(f.Members, ", ")
	if len(f.NonVoters) > 0 {
		members += "; non-voters: " + strings.Join(f.NonVoters, ", ")
	}
	return fmt.Sprintf("the members are %s (roster version %d)", members, f.Version)
}
func (f RosterApplied) Same() string { return fmt.Sprintf("%s/%d", KindRosterApplied, f.Version) }

// LeaderElected is the leader of a term.
type LeaderElected struct {
	Group ident.GroupID  `json:"group,string"`
	Term  uint64         `json:"term"`
	ID    ident.MemberID `json:"id,string"`
	Name  string         `json:"name"` // empty: this member's roster does not know the id
	// Earlier is set if this member finds a leader that was elected before, as it does after a start or a lost contact.
	Earlier bool `json:"earlier"`
}

func (LeaderElected) Kind() Kind { return KindLeaderElected }
func (f LeaderElected) Text() string {
	if f.Earlier {
		return fmt.Sprintf("follows %s, which already leads term %d%s", who(f.ID, f.Name), f.Term, ofGroup(f.Group))
	}
	return fmt.Sprintf("%s is the leader of term %d%s", who(f.ID, f.Name), f.Term, ofGroup(f.Group))
}
func (f LeaderElected) Same() string {
	// With the id: two leaders of one term must never hide each other.
	return fmt.Sprintf("%s/%s/%d/%s", KindLeaderElected, f.Group, f.Term, f.ID)
}

// LeaderLost names the leader with which contact was lost.
type LeaderLost struct {
	Group ident.GroupID  `json:"group,string"`
	Term  uint64         `json:"term"` // that it led
	ID    ident.MemberID `json:"id,string"`
	Name  string         `json:"name"`
	// Own is set if this member was that leader, and Superseded if a later term has begun, as it does in a transfer.
	Own        bool `json:"own"`
	Superseded bool `json:"superseded"`
}

func (LeaderLost) Kind() Kind { return KindLeaderLost }
func (f LeaderLost) Text() string {
	switch {
	case f.Own:
		return fmt.Sprintf("no longer leads term %d%s", f.Term, ofGroup(f.Group))
	case f.Superseded:
		return fmt.Sprintf("no longer follows %s, because an election has ended term %d%s", who(f.ID, f.Name), f.Term, ofGroup(f.Group))
	}
	return fmt.Sprintf("lost contact with %s, the leader of term %d%s", who(f.ID, f.Name), f.Term, ofGroup(f.Group))
}

// TermRaised is a term without a leader.
type TermRaised struct {
	Group ident.GroupID `json:"group,string"`
	Term  uint64        `json:"term"`
	Was   uint64        `json:"was"`
}

func (TermRaised) Kind() Kind { return KindTermRaised }
func (f TermRaised) Text() string {
	return fmt.Sprintf("is in term %d, was in %d%s", f.Term, f.Was, ofGroup(f.Group))
}

// StateChanged is this member's own part: leader, candidate, follower.
type StateChanged struct {
	Group ident.GroupID `json:"group,string"`
	Term  uint64        `json:"term"`
	State string        `json:"state"`
	Was   string        `json:"was"`
}

func (StateChanged) Kind() Kind { return KindStateChanged }
func (f StateChanged) Text() string {
	return fmt.Sprintf("is %s in term %d, was %s%s", f.State, f.Term, f.Was, ofGroup(f.Group))
}

// PeerConnected is a member that can be spoken to.
type PeerConnected struct {
	ID   ident.MemberID `json:"id,string"`
	Name string         `json:"name"`
	Addr string         `json:"addr"`
	// DurationMS is how long the connection was lost; 0: it is the first one.
	DurationMS int64 `json:"duration_ms"`
}

func (PeerConnected) Kind() Kind { return KindPeerConnected }
func (f PeerConnected) Text() string {
	if f.DurationMS > 0 {
		return fmt.Sprintf("connected to %s at %s again, after %s", who(f.ID, f.Name), f.Addr, seconds(f.DurationMS))
	}
	return fmt.Sprintf("connected to %s at %s", who(f.ID, f.Name), f.Addr)
}

// PeerLost is a member that was connected.
type PeerLost struct {
	ID      ident.MemberID `json:"id,string"`
	Name    string         `json:"name"`
	Addr    string         `json:"addr"`
	Failure string         `json:"failure"` // its class: refused, timeout, …
	Detail  string         `json:"detail"`
}

func (PeerLost) Kind() Kind { return KindPeerLost }
func (f PeerLost) Text() string {
	return fmt.Sprintf("lost the connection to %s at %s: %s", who(f.ID, f.Name), f.Addr, f.Failure)
}

// Quarantined is a replica that was closed.
type Quarantined struct {
	Group  ident.GroupID `json:"group,string"`
	Cause  string        `json:"cause"`
	Detail string        `json:"detail"`
}

func (Quarantined) Kind() Kind { return KindQuarantined }
func (f Quarantined) Text() string {
	return fmt.Sprintf("quarantined its replica%s (%s): %s", ofGroup(f.Group), f.Cause, f.Detail)
}

// ReseedRequired is a replica that waits to be installed again.
type ReseedRequired struct {
	Group  ident.GroupID `json:"group,string"`
	Reason string        `json:"reason"`
}

func (ReseedRequired) Kind() Kind { return KindReseed }
func (f ReseedRequired) Text() string {
	return fmt.Sprintf("needs new data from another member (%s)%s", f.Reason, ofGroup(f.Group))
}

// Installed: a replica has replaced its data by an artifact.
type Installed struct {
	Group ident.GroupID  `json:"group,string"`
	Index uint64         `json:"index"`
	Bytes int64          `json:"bytes"`
	From  ident.MemberID `json:"from,string"`
}

func (Installed) Kind() Kind { return KindInstalled }
func (f Installed) Text() string {
	return fmt.Sprintf("installed the state at index %d from member %s, %d bytes%s", f.Index, f.From, f.Bytes, ofGroup(f.Group))
}

// Heartbeat keeps a stream alive.
type Heartbeat struct{}

func (Heartbeat) Kind() Kind   { return KindHeartbeat }
func (Heartbeat) Text() string { return "no new events" }

// EventsLost is a hole in a stream: events after After up to Floor.
type EventsLost struct {
	After string `json:"after"`
	Floor string `json:"floor"`
}

func (EventsLost) Kind() Kind { return KindEventsLost }
func (f EventsLost) Text() string {
	return fmt.Sprintf("events after %s up to %s are missing, because they were read too slowly", f.After, f.Floor)
}

// who returns the name of a member, or its number if the name is not known.
func who(id ident.MemberID, name string) string {
	if name == "" {
		return "member " + id.String()
	}
	return name
}

// ofGroup names a shard; for group 0 it returns an empty text.
func ofGroup(g ident.GroupID) string {
	if g == 0 {
		return ""
	}
	return " of group " + g.String()
}

// maxDetail bounds a text that comes from an error, in bytes.
const maxDetail = 512

// Detail shortens the text of an error to what an event keeps.
func Detail(s string) string {
	if len(s) <= maxDetail {
		return s
	}
	cut := maxDetail
	for !utf8.RuneStart(s[cut]) {
		cut--
	}
	return s[:cut] + "…"
}
