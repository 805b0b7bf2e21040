package api

import "time"

// KindApplied is the kind of a change feed line that carries one element in Change.Applied. These lines are
// only sent with applied=true.
const KindApplied = "applied"

// CapabilityApplied is advertised by members that support KindApplied lines.
const CapabilityApplied = "applied"

// CapabilityPurge is advertised by members that support AppliedDeletion.Purge, and the unhides parameter of change feeds.
const CapabilityPurge = "purge"

// CapabilityDated is active in clusters that accept Change.KeepLater.
const CapabilityDated = "dated"

// CapabilitySync is active in clusters that accept Change.KeepActivity and Change.Created.
const CapabilitySync = "sync"

// CapabilityResend is active in clusters that track which totals a merge has replaced.
const CapabilityResend = "resend"

// Applied is one piece of a collection's deduplication state. A copy of the collection needs this state so
// that retrying an already applied write against the copy has no effect. Exactly one field is set.
type Applied struct {
	Key         *AppliedKey      `json:"key,omitempty"`
	Source      *AppliedSource   `json:"source,omitempty"`
	DeletedUser *AppliedDeletion `json:"deleted_user,omitempty"`
	// Origin is the name that the collection had before it was restored under another one.
	Origin string `json:"origin,omitempty"`
}

// AppliedKey is the receipt of an idempotency key.
type AppliedKey struct {
	Hash string `json:"hash"` // hash of the idempotency key and the API key's secret, 32 hex digits
	// Body is the hash of the request, as 32 hex digits. If it is empty, every request with this key is
	// treated as a retry.
	Body    string    `json:"body,omitempty"`
	Expires time.Time `json:"expires"`
	// FirstUsed is zero if an earlier version stored the receipt, in which case it applies to all
	// collections.
	FirstUsed time.Time `json:"first_used,omitzero"`
	Created   bool      `json:"created,omitempty"` // whether the request created an item
	// Refused lists the zero-based indexes of the rejected records, by error code.
	Refused map[string][]int `json:"refused,omitempty"`
}

// AppliedSource is a source's import position. If Lines is zero, the source does not exist.
type AppliedSource struct {
	Name string `json:"name"`
	SourcePosition
	Refused uint64 `json:"refused,omitempty"` // number of rejected lines; only set in snapshots
	// From is the line count before the batch that advanced the source. It is set only if that batch's
	// changes follow.
	From *uint64 `json:"from,omitempty"`
}

// AppliedDeletion records when a user was deleted.
type AppliedDeletion struct {
	UserHash   string    `json:"user_hash"`      // 32 hex digits
	Salt       string    `json:"salt,omitempty"` // 32 hex digits; missing if the cluster had none
	At         time.Time `json:"at"`
	Everywhere bool      `json:"everywhere,omitempty"` // in all collections
	// Purge also removes the user's interactions up to At from the collection. It requires Salt, and excludes Everywhere.
	Purge bool `json:"purge,omitempty"`
}
