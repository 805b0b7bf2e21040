package api

import "time"

// KindApplied is a line with one element in Change.Applied. Only a request with applied=true gets such lines.
const KindApplied = "applied"

// CapabilityApplied is among the capabilities of a member that knows lines of KindApplied.
const CapabilityApplied = "applied"

// Applied is one fact about the writes that a collection has applied. A copy needs these facts, so that repeating those writes
// there changes nothing. Exactly one field is set.
type Applied struct {
	Key         *AppliedKey      `json:"key,omitempty"`
	Source      *AppliedSource   `json:"source,omitempty"`
	DeletedUser *AppliedDeletion `json:"deleted_user,omitempty"`
	// Origin is the name that the collection had before it was restored under another one.
	Origin string `json:"origin,omitempty"`
}

// AppliedKey is the receipt of an idempotency key.
type AppliedKey struct {
	Hash string `json:"hash"` // of the key and the name of its API key, 32 hex digits
	// Body is the hash of the request, 32 hex digits. Without it, every request with the key counts as a repetition.
	Body    string    `json:"body,omitempty"`
	Expires time.Time `json:"expires"`
	// FirstUsed is missing if an earlier version has stored the receipt, which then holds for all collections.
	FirstUsed time.Time `json:"first_used,omitzero"`
	Created   bool      `json:"created,omitempty"` // the request has created an item
	// Refused has the numbers of the refused records, from 0, by error code.
	Refused map[string][]int `json:"refused,omitempty"`
}

// AppliedSource is the position of a source. Without lines, the source does not exist.
type AppliedSource struct {
	Name string `json:"name"`
	SourcePosition
	Refused uint64 `json:"refused,omitempty"` // lines; only a snapshot counts them
	// From is the number of lines before the part that has advanced the source. It is set only if changes of that part follow.
	From *uint64 `json:"from,omitempty"`
}

// AppliedDeletion says when a user was deleted.
type AppliedDeletion struct {
	UserHash   string    `json:"user_hash"`      // 32 hex digits
	Salt       string    `json:"salt,omitempty"` // 32 hex digits; missing if the cluster had none
	At         time.Time `json:"at"`
	Everywhere bool      `json:"everywhere,omitempty"` // in all collections
}
