package journal

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/tidaldb/tidal/daemon/base/ident"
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
	KindWritesRejected     Kind = "outbox_rejected"
	KindDrained            Kind = "member_drained"
	KindDrainEnded         Kind = "drain_ended"
	KindDrainCancelled     Kind = "drain_cancelled"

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
		{Started{}, LevelInfo, "The process opened its data directory. This is the first event of every boot"},
		{Stopping{}, LevelInfo, "The process is shutting down. This is the last event of a boot, unless the process crashes"},
		{Resumed{}, LevelWarn, "The process did not run for about 2 s or more, for example because it was frozen or its machine was overloaded"},
		{Initialized{}, LevelInfo, "This member bootstrapped its cluster, or is one of its initial members"},
		{Joined{}, LevelInfo, "This member has joined an existing cluster and installed its data"},
		{RosterApplied{}, LevelInfo, "Lists the members, at startup and after each membership change"},
		{LeaderElected{}, LevelInfo, "This member is in contact with the current term's leader. The reason is `election`, `command`, `drain`, `removal`, `demotion`, `shutdown`, `reseed`, `unhealthy` (with a `cause`), `transfer` if the former leader gave none, or empty if unknown"},
		{LeaderIgnored{}, LevelWarn, "This member ignores its leader to force an election, because most voters cannot forward writes to it"},
		{LeaderLost{}, LevelWarn, "This member no longer has a leader: it lost contact, a new term began, or it stepped down"},
		{TermRaised{}, LevelInfo, "A new term has begun, and its leader is not known yet"},
		{StateChanged{}, LevelInfo, "This member has become leader, candidate or follower"},
		{PeerConnected{}, LevelInfo, "The connection to another member is open"},
		{PeerLost{}, LevelWarn, "The connection to another member was lost. It is `expected` after an announced shutdown, a removal, or this member's own suspension. After 30 disconnects from the same member within an hour, only those that last a minute are recorded"},
		{PeerStopping{}, LevelInfo, "Another member announced that it is shutting down, so the disconnect that follows is not a crash"},
		{ClusterOutage{}, LevelWarn, "The cluster could not commit for more than 3 s, and now can again. The cause is `no_majority`, `no_leader`, `disk_full`, `storage`, `replication`, `frozen`, `restart`, or empty if unknown. With `upper_bound`, the outage may have begun later"},
		{WritesTimedOut{}, LevelWarn, "While this member was the leader, most of the writes that reached it timed out for more than 3 s, even if the cluster kept committing them too late. The cause is always `timeouts`"},
		{WritesFailed{}, LevelWarn, "Of the `writes` that clients sent to this member in a period, `failed` ended with status 429 or 5xx, most often with `code`. An `ongoing` period is recorded again later, with the same `started_at` and cumulative counts"},
		{OutageBegun{}, LevelWarn, "This member has been unable to accept writes for 3 s. The cause is `no_majority`, `no_leader` or, on the leader, `disk_full`. If the member is cut off, the others may still accept writes"},
		{OutageEnded{}, LevelInfo, "This member accepts writes again. The cause `restart` means that it had had no leader since it started; `at_most_ms` is then the age of its last entry from before the restart. With `unmeasured`, some voters ran an earlier version, so a `cluster_outage` may be missing"},
		{TroubleBegun{}, LevelWarn, "A member is running but unhealthy: it is slow, stuck, unresponsive, lagging or full, keeps failing, or is the cause of bad links"},
		{TroubleEnded{}, LevelInfo, "An unhealthy member has recovered, `calm_ms` before this event. With `several`, it had other problems besides `condition`"},
		{HandedOver{}, LevelInfo, "This member is automatically giving up leadership because it is unhealthy"},
		{Quarantined{}, LevelError, "A replica was quarantined, because its data cannot be trusted"},
		{QuarantineEnded{}, LevelInfo, "A quarantine has ended"},
		{ReseedRequired{}, LevelWarn, "A reseed is pending: the replica will get new data from another member. Until then it serves its own data, unless that is corrupt"},
		{Installed{}, LevelInfo, "A replica's data was replaced with a snapshot from another member"},
		{OperationStarted{}, LevelInfo, "This member started an operation that a client requested"},
		{OperationEnded{}, LevelInfo, "An operation finished. Its state is `done`, `failed` or `unknown`. With `unchanged`, it succeeded but had nothing to do"},
		{FaultBegun{}, LevelWarn, "This member is injecting a fault for a drill: it drops or delays messages for a limited time"},
		{FaultEnded{}, LevelInfo, "An injected fault has ended"},
		{MemberAdded{}, LevelInfo, "A new member has joined as a learner or a non-voter, possibly to replace a lost one"},
		{MemberPromoted{}, LevelInfo, "A learner or a non-voter has become a voter"},
		{MemberDemoted{}, LevelInfo, "A member has become a non-voter"},
		{MemberRemoved{}, LevelInfo, "A member was removed. With `replaced`, a new member has its name"},
		{MemberDrained{}, LevelInfo, "An operator or a rolling restart is about to stop a member"},
		{DrainEnded{}, LevelInfo, "A drain has ended: the member has restarted, the drain has expired, or an operator has ended it"},
		{DrainCancelled{}, LevelInfo, "An operator or a drill has ended a drain. The leader records who it was"},
		{LearnerExpired{}, LevelWarn, "A learner was removed because it never connected"},
		{AddressChanged{}, LevelInfo, "A member's addresses have changed"},
		{RemovalGivenUp{}, LevelWarn, "A removed member has not confirmed its removal in time. It is only notified again if it connects"},
		{FeatureActivated{}, LevelInfo, "The log contains records that older versions do not support, so they can no longer run in this cluster"},
		{Removed{}, LevelWarn, "This member has received its removal notice"},
		{PeerRefused{}, LevelError, "This member refuses connections from another one, which then closes its replica"},
		{IdentityDuplicated{}, LevelError, "Two processes are using the same member identity, because one runs on a copy of the other's data directory. Both are rejected"},
		{ClockSkewed{}, LevelWarn, "Another member's clock differs from this member's by more than clock.max_drift, or is back within the limit"},
		{Recovered{}, LevelError, "The cluster has permanently lost its majority and was recovered from this member's disk"},
		{ReseededAgain{}, LevelWarn, "A replica was reseeded repeatedly without passing a state check in between"},
		{Unresolved{}, LevelError, "The voters have different states, and none has a majority, so it is unknown which is right"},
		{KeptCleared{}, LevelInfo, "The old data that this member had retained was deleted, on request or to free disk space for new data"},
		{PinEnded{}, LevelWarn, "This member reached the limit on retaining its log for another member, which now needs a new snapshot"},
		{Reconciled{}, LevelInfo, "This member exchanged pending outbox writes with another member"},
		{WritesRejected{}, LevelWarn, "Acknowledged `ack=local` writes are lost, because the log rejected them on delivery. Their collection was probably deleted or changed while they were queued"},
		{RequestRefused{}, LevelWarn, "This member rejected requests with status 401 or 403. The first rejection for each key and code is recorded immediately, and later ones as a count"},
		{DataDownloaded{}, LevelInfo, "A client is downloading all data, either as a backup snapshot or through a change feed that starts with a snapshot"},
		{HistoryMissing{}, LevelWarn, "Sent only with `since` or `until`. The stored history begins here (`earlier`), or has a gap here (`unreadable`)"},
		{Heartbeat{}, LevelInfo, "Sent only in streams, when there are no new events. It repeats the previous event's id"},
		{EventsLost{}, LevelWarn, "Sent only in streams, when the client read too slowly and missed events. `tidalctl` also prints it for a member that has restarted or does not respond. The stream continues after this event's id"},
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
	// Expected is set if the peer had announced its shutdown, either member had been removed, or this one had been suspended.
	Expected bool `json:"expected"`
	// SilenceMS is the time since the peer's last message.
	SilenceMS int64 `json:"silence_ms"`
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
