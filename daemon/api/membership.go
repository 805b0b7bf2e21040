package api

import "time"

// Limits of the verbs of membership.
const (
	DefaultMemberTimeoutMS = 60_000
	MinMemberTimeoutMS     = 100
	MaxMemberTimeoutMS     = 600_000
	MaxSeeds               = 32
)

// Reasons of a pending promotion, as words of the interface.
const (
	PendingNoContact      = "no_contact"              // the learner does not answer the leader
	PendingTLS            = "tls"                     // likewise: one does not take the certificate of the other
	PendingInstalling     = "installing"              // an artifact is on its way to it
	PendingBehind         = "behind"                  // it catches up
	PendingFallingBehind  = "falling_behind"          // writes come faster than it follows
	PendingUnverified     = "unverified"              // its state was not compared with the leader's yet
	PendingChangeInFlight = "conf_change_in_progress" // another change comes first
	PendingCapability     = "capability_missing"      // it does not know what the log holds
	PendingQuorum         = "quorum"                  // too few voters answer for a change
	PendingLinks          = "bad_links"               // as a voter, its links would lower the fault tolerance
	PendingConnecting     = "connecting"              // it has not reported on its links yet
)

// JoinRequest is the body of POST /cluster/join: a member asks to be admitted, as a learner or a non-voter.
// Asked again by the same incarnation it changes nothing.
type JoinRequest struct {
	Name        string `json:"name"`
	Incarnation string `json:"incarnation"` // of its data directory: 32 hexadecimal digits
	GRPCAddr    string `json:"grpc_addr"`   // where the others reach it
	HTTPAddr    string `json:"http_addr"`
	// Capabilities is what its binary understands, as bits; "0": that of the first release.
	Capabilities string `json:"capabilities,omitempty"`
	// Rejoin has it taken although a member of this name was removed.
	Rejoin bool `json:"rejoin,omitempty"`
	// NonVoter has it admitted as a non-voter. A member that replaces a lost one of its name gets the role of that one.
	NonVoter bool `json:"non_voter,omitempty"`
	// HoldShards lets a non-voter hold copies of shards. It needs NonVoter.
	HoldShards bool `json:"hold_shards,omitempty"`
	// DryRun only checks that the member would be admitted, and that the leader can connect to it. Joined then has no id.
	DryRun bool `json:"dry_run,omitempty"`
}

// Joined is the answer of POST /cluster/join.
type Joined struct {
	ID        string `json:"id"` // never reused
	ClusterID string `json:"cluster_id"`
	Role      string `json:"role"`
	Term      uint64 `json:"term"`
	Index     uint64 `json:"index"` // of the roster that holds it
	Leader    Member `json:"leader"`
	Roster    Roster `json:"roster"`
}

// SeedRequest is the body of POST /cluster/seeds: the seeds for a member that belongs to no cluster yet.
type SeedRequest struct {
	Seeds  []string `json:"seeds"`            // URLs of members, any
	Rejoin bool     `json:"rejoin,omitempty"` // join although a member of this name was removed
	// NonVoter and HoldShards are as in JoinRequest.
	NonVoter   bool `json:"non_voter,omitempty"`
	HoldShards bool `json:"hold_shards,omitempty"`
	// DryRun only checks that each seed would admit the member, which keeps none of them.
	DryRun bool `json:"dry_run,omitempty"`
}

// Seeded is the answer of POST /cluster/seeds.
type Seeded struct {
	Name      string `json:"name"`
	Accepted  bool   `json:"accepted"` // false: it belongs to a cluster already, and needs no seeds
	Phase     string `json:"phase"`
	ID        string `json:"id"` // empty: none yet
	ClusterID string `json:"cluster_id"`
	// Checks has the result for each seed in a dry run. The join is possible if any of them has passed. The pointer
	// keeps Seeded comparable.
	Checks *[]Check `json:"checks,omitempty"`
}

// The codes of Seeded.Checks, beside those of the leader's refusals, and CheckReachable if the leader cannot connect to the member.
const (
	CheckSeed    = "seed"    // the member reaches the seed and its leader, which would admit it
	CheckUnknown = "unknown" // the cluster runs a version without this dry run
)

// MemberRequest is the body of POST /cluster/members/promote, /demote, /remove and /replace. It names the member in Name
// or in Region.
type MemberRequest struct {
	Name      string `json:"name,omitempty"`
	TimeoutMS int64  `json:"timeout_ms,omitempty"` // until the outcome is known; 100 to 600000, default 60000
	DryRun    bool   `json:"dry_run,omitempty"`    // evaluate the checks and change nothing
	NoWait    bool   `json:"no_wait,omitempty"`    // answer 202 with the operation once it has begun
	// Override names checks that may fail; each must be one that says so itself.
	Override []string `json:"override,omitempty"`
	// OperationID makes the verb safe to repeat: 1 to 64 letters, digits, dashes, dots and
	// underscores, made by the caller. Default: one is made.
	OperationID string `json:"operation_id,omitempty"`
	// Region is a synonym of Name, as in the bodies of the other commands.
	Region string `json:"region,omitempty"`
	// HoldShards, only for demote, lets the non-voter hold copies of shards. Without it, its copies move to other members.
	HoldShards bool `json:"hold_shards,omitempty"`
	// ID, only for remove, chooses one of the two members that have a name during a replacement.
	ID string `json:"id,omitempty"`
	// Outbox is the member's outbox as the caller has read it. The leader uses it if it cannot reach the member itself.
	Outbox *Outbox `json:"outbox,omitempty"`
}

// RemovedMember is a member that a removal takes out.
type RemovedMember struct {
	ID   string `json:"id"`
	Role string `json:"role"` // before the removal
}

// MemberChanged is the answer of the verbs of membership.
type MemberChanged struct {
	OK     bool   `json:"ok"` // of a dry run: no check failed that is not overridden
	DryRun bool   `json:"dry_run,omitempty"`
	Op     string `json:"op"`
	Verb   string `json:"verb"` // promote, demote, remove, replace
	Name   string `json:"name"`
	ID     string `json:"id"`   // of the member it was about
	Role   string `json:"role"` // afterwards: voter, learner, non_voter, removed
	// Index is from which on the change shows; 0: nothing had to change, or the verb is replace, which appends no entry.
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
	// Settled: a majority of the voters has applied it and holds that durably.
	Settled bool    `json:"settled"`
	Checks  []Check `json:"checks"`
	// Removed has each member that a removal takes out, or would in a dry run.
	Removed []RemovedMember `json:"removed,omitempty"`
	// Forecast is absent if nothing has to change.
	Forecast *Forecast `json:"forecast,omitempty"`
}

// Pending says why a learner is no voter yet, and when it may be.
type Pending struct {
	Reason string `json:"reason"`
	Detail string `json:"detail"`
	// Lag is how many entries it lacks, Bytes the log between.
	Lag   *uint64 `json:"lag"`
	Bytes *uint64 `json:"bytes"`
	// Rate is how many entries a second it gains on the leader; negative: it falls behind.
	Rate  *float64 `json:"rate"`
	ETAMS *int64   `json:"eta_ms"` // null: not known, or never
}

// Settling is a change of the voters that is committed and not yet known to a majority of the new ones.
// Until it has settled, no other change begins.
type Settling struct {
	Index  uint64 `json:"index"`
	Joint  bool   `json:"joint"` // both the old and the new voters are needed, until raft has left that
	Voters int    `json:"voters"`
	Have   int    `json:"have"` // voters that reported it applied and its commit durable
	Needed int    `json:"needed"`
	// Missing are the voters that did not.
	Missing []string `json:"missing"`
}

// Tombstone is a member that was removed, until it knows.
type Tombstone struct {
	ID          string    `json:"id"`
	Name        string    `json:"name"`
	Incarnation string    `json:"incarnation"`
	RemovedAt   time.Time `json:"removed_at"`
	Notified    bool      `json:"told"`  // a notice was sent to it
	Acked       bool      `json:"acked"` // the member stored its removal, and no longer takes part
	// Expired: it was a learner that never connected. It may join again.
	Expired bool `json:"expired"`
}

// Questions that Why answers.
const (
	WhyReady  = "ready"  // why does it take no traffic?
	WhyVoter  = "voter"  // why is it no voter?
	WhyLeader = "leader" // why could it not lead?
	WhyShards = "shards" // only if it holds copies of shards
	WhyRemove = "remove" // why could it not be removed?

	WhyProgress = "progress" // where do its writes spend their time?
)

// Why is the body of GET /cluster/why/{member}: every gate that holds a member back, with what was
// measured.
type Why struct {
	Member    string     `json:"member"`
	ID        string     `json:"id"`
	Role      string     `json:"role"`
	Observer  string     `json:"observer"`
	Leader    *string    `json:"leader"` // null: none known; then the gates that it keeps are not known
	Term      uint64     `json:"term"`
	At        time.Time  `json:"at"`
	Reachable bool       `json:"reachable"`
	Error     *RowError  `json:"error,omitempty"`
	Pending   *Pending   `json:"promotion_pending"`
	Questions []Question `json:"questions"`
	// Unknown names the questions that no member could answer, with the reason.
	Unknown []Reason `json:"unknown,omitempty"`
	// Forecasted is always set. Without it, the members and the tidalctl of 0.8.0 would add the forecast a second time.
	Forecasted bool `json:"forecasted,omitempty"`
}

// WhyLinks is the question that a member with bad links has. It is never OK.
const WhyLinks = "links"

// Question is one thing that a member may do, and the gates before it.
type Question struct {
	Question string  `json:"question"` // ready, voter, leader, remove
	OK       bool    `json:"ok"`       // no gate is closed
	Detail   string  `json:"detail"`
	Checks   []Check `json:"checks"`
}
