package command

import (
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// The codes of refusals, as in package api.
const (
	CodeBadRequest         = "bad_request"
	CodeUnknownCollection  = "unknown_collection"
	CodeUnknownSignal      = "unknown_signal"
	CodeAttributeMismatch  = "attribute_mismatch"
	CodeDimensionMismatch  = "dimension_mismatch"
	CodeSchemaInUse        = "schema_in_use"
	CodeTooManyCollections = "too_many_collections"
	CodeKeyMismatch        = "idempotency_mismatch"
	CodeTooManyKeys        = "too_many_keys"

	// For deliveries of an outbox, which only members send.
	CodeOutboxGap     = "outbox_gap"     // the operations before these are missing and must be delivered first
	CodeOutboxForked  = "outbox_forked"  // these do not continue the operations delivered before
	CodeOutboxExpired = "outbox_expired" // these may have been delivered already; the record of that was deleted
)

// For events of the hub.
const (
	CodeEventRepeated   = "event_repeated" // the hub has this event or a later one; no client sees this code
	CodeTooManyClusters = "too_many_clusters"
)

// Refusal reports why one record of a write was refused; the others were applied. Record is its index in
// Write.Records, Detail one sentence for people.
type Refusal = entity.Refusal

// Outcome is the result of one write. It depends only on the state and the entry, so it is the same on every
// member.
type Outcome struct {
	Refused []Refusal // by Record, ascending
	Created bool      // an item or a collection was created
	// Denied reports why the whole write was refused: its idempotency key was used for another request, or the
	// maximum number of keys is stored. nil: not refused.
	Denied *Refusal
	// Version is that of a declared schema: the index of the entry that last changed it. 0: the write declares
	// none.
	Version uint64
	// First is the earlier entry that applied the same write, or its only record, under the same idempotency key.
	// Zero: this entry did.
	First ident.EntryID
}

// Applied is one applied entry, as observers receive it: in log order, each entry once per process.
type Applied struct {
	ID       ident.EntryID
	Stamp    ident.Stamp // 0 if the entry has none
	Payload  []byte      // read-only; nil for a configuration change
	Outcomes []Outcome   // one for each write; nil for other entries
}
