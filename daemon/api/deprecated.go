package api

import "encoding/json"

// MaxAddrBytes is the longest address of a member, in bytes.
//
// Deprecated: The leader checks the addresses of a member that joins, so a client does not need the limit.
const MaxAddrBytes = 512

// Exchange is the body of POST /cluster/reconcile/snapshot and of its response. Snapshot is the sender's outbox in the format of
// package outbox. Only the response sets the other fields.
//
// Deprecated: Members stream their outboxes to each other and respond with an [Exchanged]. Clients send a [ReconcileRequest].
type Exchange struct {
	Snapshot   []byte   `json:"snapshot"`
	ElapsedMS  int64    `json:"elapsed_ms,omitempty"`
	OpsApplied int      `json:"ops_applied,omitempty"`
	Forked     []string `json:"forked,omitempty"`
}

// plainTombstone is a Tombstone without its JSON methods.
type plainTombstone Tombstone

// MarshalJSON encodes "told" as true if Notified or the deprecated Told is set.
func (t Tombstone) MarshalJSON() ([]byte, error) {
	t.Notified = t.Notified || t.Told
	return json.Marshal(plainTombstone(t))
}

// UnmarshalJSON decodes "told" into both Notified and the deprecated Told.
func (t *Tombstone) UnmarshalJSON(text []byte) error {
	err := json.Unmarshal(text, (*plainTombstone)(t))
	t.Told = t.Notified
	return err
}
