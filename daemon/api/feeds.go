package api

import (
	"encoding/json"
	"time"
)

// Kinds of the lines of a change feed, beside KindItem, KindEmbedding, KindSignal and KindHardNeg.
const (
	KindDelete = "delete"
	KindSchema = "schema"
	// KindDeleteUser: what is stored about a user was deleted.
	KindDeleteUser = "delete_user"
	KindTotals     = "totals"   // of the signals of an item, in a snapshot or from a copy
	KindSnapshot   = "snapshot" // a snapshot begins or ends
	KindResolved   = "resolved" // the stream is complete up to this position
	KindEnd        = "end"      // the member ends the stream
)

// KindDeleteCollection is a line which says that a collection was deleted with all its data.
const KindDeleteCollection = "delete_collection"

// KindInteraction is a line which says that a user has interacted with an item, in a snapshot, from a copy, or by repeating the
// signal of a token. Only a request with include=IncludeInteractions gets such lines.
const KindInteraction = "interaction"

// IncludeInteractions is the value of the parameter include that asks for lines of KindInteraction.
const IncludeInteractions = "interactions"

// IncludeAll is the value of the parameter include that asks for all that an exact copy needs: interactions, and Total.Mantissa.
const IncludeAll = "all"

// Modes of a change feed.
const (
	ModeThroughput = "throughput"  // events are sent in batches, about ten times a second
	ModeLowLatency = "low-latency" // events are sent as soon as they are applied
)

// AfterSnapshot is the position of a reader that has nothing yet: it gets the data, and then the changes since.
const AfterSnapshot = "snapshot"

// DefaultFeed is the change feed that contains every change of a cluster's data.
const DefaultFeed = "default"

// ReservedPrefix begins the names of collections that belong to the cluster itself. Clients cannot write to them.
const ReservedPrefix = "__"

// DrillPrefix begins the names of the only reserved collections that clients can write to: those of drills. Like the others, they are
// in no change feed, export or list of collections.
const DrillPrefix = ReservedPrefix + "drill"

// MaxFeedStreams is how many clients can follow change feeds on a member at once.
const MaxFeedStreams = 256

// How many subscriptions a connection of POST /feeds/{name}/subscribe has at most, and all those of a member.
const (
	MaxSubscriptions       = 100_000
	MaxMemberSubscriptions = 250_000
)

// Subscription is one line of a gateway in POST /feeds/{name}/subscribe. It begins a subscription, in place of an earlier
// one with the same name, or ends it.
type Subscription struct {
	Sub        string `json:"sub"`                  // a name of the gateway's choice, which all its lines have
	Collection string `json:"collection,omitempty"` // of what is selected; as the parameters of GET /feeds/{name}/events
	Item       string `json:"item,omitempty"`
	Prefix     string `json:"prefix,omitempty"`
	User       string `json:"user,omitempty"`
	After      string `json:"after,omitempty"` // a position; empty: only what comes from now on
	End        bool   `json:"end,omitempty"`
}

// HeaderFeedEpoch, in the response of GET /feeds/{name}/events, is the Epoch of the checkpoint when the reading began.
const HeaderFeedEpoch = "Tidal-Feed-Epoch"

// MaxNoteBytes bounds the note of a checkpoint, and its error.
const MaxNoteBytes = 200

// MaxConsumers bounds the API keys that a change feed names as its consumers.
const MaxConsumers = 64

// States of a change feed.
const (
	FeedNormal  = "normal"
	FeedUnread  = "unread"  // it has changes, but no consumer has read it for a minute
	FeedPaused  = "paused"  // it sends nothing until an operator resumes it
	FeedSlow    = "slow"    // a client is slow to accept or acknowledge what the member sends
	FeedBlocked = "blocked" // it sends nothing until its checkpoint has passed a schema change
	FeedFailed  = "failed"  // it could not be read on this member; clients try again
	FeedFailing = "failing" // its consumer has reported an error, and no progress since
	FeedExpired = "expired" // the log no longer has the changes after its checkpoint
)

// FeedSettings are what a named feed contains, and how. An empty field selects every change.
type FeedSettings struct {
	Collections []string `json:"collections,omitempty"`
	Kinds       []string `json:"kinds,omitempty"`
	Item        string   `json:"item,omitempty"`
	Prefix      string   `json:"prefix,omitempty"` // of the ids of items
	User        string   `json:"user,omitempty"`
	Part        string   `json:"part,omitempty"` // one of several parts of the ids of items, like 2/4
	Mode        string   `json:"mode,omitempty"` // throughput (default) or low-latency
	// HoldOnSchema sends nothing after a schema change until the checkpoint has passed it.
	HoldOnSchema bool `json:"hold_on_schema,omitempty"`
	Paused       bool `json:"paused,omitempty"`
	// Consumers are the names of the API keys that may store the checkpoint, at most MaxConsumers. If there are none, the first key
	// that stores it claims the feed; see Feed.ClaimedBy. A request without the field keeps the names and the claim. A list
	// replaces both, even if it is empty.
	Consumers []string `json:"consumers,omitzero"`
}

// FeedRequest is the body of PUT /feeds/{name}.
type FeedRequest struct {
	FeedSettings
	// After moves the checkpoint to a position; "snapshot": before all data. Empty: an existing feed keeps its checkpoint,
	// a new one begins at the end of the log.
	After string `json:"after,omitempty"`
}

// Checkpoint is the progress that a consumer has confirmed. It is also the body of POST /feeds/{name}/checkpoint.
type Checkpoint struct {
	After string `json:"after"`          // a position: everything up to it was processed
	Note  string `json:"note,omitempty"` // of the consumer, at most 200 bytes
	// Error is why the consumer makes no progress, at most 200 bytes. With it, After may be empty, which keeps the position.
	// The next checkpoint without it clears it.
	Error string `json:"error,omitempty"`
	// Epoch grows whenever the feed is created or rewound. A checkpoint that names an earlier one is refused with CodeRewound.
	// It may be 0 until the feed has been rewound or recreated.
	Epoch uint64 `json:"epoch,omitempty"`
	// At is when the checkpoint was stored. The leader sets it.
	At *time.Time `json:"at,omitempty"`
}

// Feed is a change feed. Its state, last error and lags in seconds are those of the cluster; the positions, Lag and LagMS are
// those of the member that responds.
type Feed struct {
	Name string `json:"name"`
	FeedSettings
	State      string      `json:"state"`             // normal, unread, paused, slow, blocked, failing, failed or expired
	HeldBy     string      `json:"held_by,omitempty"` // why it is not normal
	Checkpoint *Checkpoint `json:"checkpoint"`        // null: the feed has none
	Lag        *uint64     `json:"lag_entries"`       // log entries after the checkpoint, 0 if none has a change of the feed; null: no checkpoint, or expired
	Oldest     string      `json:"oldest"`            // the position after which this member has every change
	Newest     string      `json:"newest"`            // the position at the end of its log
	// ClaimedBy is the name of the only API key that may store the checkpoint of a feed without Consumers: the first key that did.
	ClaimedBy string `json:"claimed_by,omitempty"`
	// LagMS is the age of the oldest change after the checkpoint; 0 without one. From a lag of 1,000 entries on, it is the age of
	// the first write after the checkpoint, also one that the feed does not select. Left out: not known.
	LagMS *int64 `json:"lag_ms,omitempty"`
	// LastError is the error that the consumer has reported since its last progress. It is the consumer's own text.
	LastError string `json:"last_error,omitempty"`
	// Expiring says why the feed is about to expire: it has used 80% of the log that is kept for it, or at least half of the
	// voters lack its changes. Left out: it is not.
	Expiring string `json:"expiring,omitempty"`
	// CheckpointLagSeconds is the largest LagMS of any member, in seconds. ResolvedLagSeconds is the age of the oldest write
	// that the slowest stream of the feed has not passed; without a stream, it is the checkpoint lag. Both are from the last
	// round in which every member reported, at LagAt. Left out: there was none with this feed, or it has expired.
	CheckpointLagSeconds *float64   `json:"checkpoint_lag_seconds,omitempty"`
	ResolvedLagSeconds   *float64   `json:"resolved_lag_seconds,omitempty"`
	LagAt                *time.Time `json:"lag_at,omitempty"`
}

// Feeds is the body of GET /feeds.
type Feeds struct {
	Feeds []Feed `json:"feeds"`
}

// Change is one line of GET /feeds/{name}/events: a change of the data, or a message about the stream. The fields that
// it has depend on its kind.
type Change struct {
	// Sub is the subscription that the line is for, on a connection with several.
	Sub string `json:"sub,omitempty"`
	// ID is the position after this line, the same on every member: "history-index-record", or "history-index" after a
	// whole entry of the log. It can be used as a cursor.
	ID string `json:"id"`
	// At is the time of the change: the ts of a signal that has one, or else the time of the log entry.
	At   *time.Time `json:"at,omitempty"`
	Kind string     `json:"kind"`

	Collection string          `json:"collection,omitempty"`
	Item       string          `json:"item,omitempty"`
	Attrs      json.RawMessage `json:"attrs,omitempty"`  // of an item, as it was written
	Vector     []float32       `json:"vector,omitempty"` // of an embedding
	Signal     string          `json:"signal,omitempty"`
	User       string          `json:"user,omitempty"` // of a signal or a hard negative
	Weight     float64         `json:"weight,omitempty"`
	Op         string          `json:"op,omitempty"`     // of a hard negative: hide or unhide
	Schema     *Schema         `json:"schema,omitempty"` // of a collection that was declared or changed
	// Reweigh says that Schema has another half-life or weight, which earlier signals do not prevent; see PATCH /collections/{name}.
	Reweigh bool `json:"reweigh,omitempty"`
	// KeepLater marks the deletion of a user that removes only what the user did up to At.
	KeepLater bool `json:"keep_later,omitempty"`
	// KeepActivity marks the deletion of an item that keeps its totals, its embedding and its places in histories.
	KeepActivity bool `json:"keep_activity,omitempty"`

	Totals map[string]Total `json:"totals,omitempty"` // by signal
	Phase  string           `json:"phase,omitempty"`  // of a snapshot: begin or end

	// UserHash and Salt, of an interaction, are 32 hex digits each: the cluster does not store the user's id, but its hash with that salt.
	UserHash string `json:"user_hash,omitempty"`
	Salt     string `json:"salt,omitempty"`
	// TS, of an interaction, is the time of its signal, if that is known. Means is then "seen" or "dislike" unless the signal
	// showed interest, or Signal has its type.
	TS    *time.Time `json:"ts,omitempty"`
	Means string     `json:"means,omitempty"`

	// Applied has the fact of a line of KindApplied. In another line, it has the receipts of the idempotency keys of that change.
	Applied []Applied `json:"applied,omitempty"`
	// KeyHash, of a signal, is the AppliedKey.Hash of its key, or else of that of its request. A cluster skips the line if a client
	// has sent it that request too.
	KeyHash string `json:"key_hash,omitempty"`

	// Created, of an item in a snapshot, is lower for items that were created earlier. It is sent only to a reader that asks
	// for both IncludeAll and applied lines. With IncludeAll, a change has it too if it is itself a copy.
	Created int64 `json:"created,omitempty"`

	// AsOf, of a row of a snapshot, is the log index that it reflects: changes up to there are in it.
	AsOf uint64 `json:"as_of,omitempty"`

	// After and Events, of resolved: the position of the resolved line before, or where the stream began, and the number
	// of other lines since then.
	After  string  `json:"after,omitempty"`
	Events *uint64 `json:"events,omitempty"`
	// Problem, of end, is why the stream ends. If it is retryable, the client can continue after the last id.
	Problem *Problem `json:"problem,omitempty"`
}

// Total is the sum of the signals of one type that an item had.
type Total struct {
	Count  uint64  `json:"count"`
	Weight float64 `json:"weight"`
	// At is when one signal of this weight would have the same score. null: the score is 0.
	At *time.Time `json:"at,omitempty"`
	// Mantissa has the digits of the score that the rounding of At loses, in hexadecimal. Only include=IncludeAll gets it.
	Mantissa string `json:"mantissa,omitempty"`
}

// IsMessage reports whether c is a message about the stream, not a change of the data.
func (c Change) IsMessage() bool {
	return c.Kind == KindResolved || c.Kind == KindEnd || c.Kind == KindSnapshot
}
