package command

import (
	"fmt"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

// Kind is the kind of an entry: the first byte of its payload.
type Kind uint8

// The kinds of entries.
const (
	KindEmpty   Kind = 0 // no payload: raft's own entry
	KindWrites  Kind = 1 // writes of clients
	KindRoster  Kind = 2 // a roster in which no role changes
	KindGenesis Kind = 3 // index 1, which is not stored in any log
	KindFeature Kind = 4 // from here on the log may use the features with these capabilities
	KindCheck   Kind = 5 // members compare the digests of their states here

	KindPlacement Kind = 6 // which members hold copies of which shards
	KindSalvage   Kind = 7 // a schema that a recovery has found in a copy of a shard
	KindReserve   Kind = 8 // a recovery reserves the indexes of the writes that it may have lost
	KindErase     Kind = 9 // user deletions that a recovery has found in a backup store
)

// RecordKind is the kind of a record in a write: its first byte, below 128.
type RecordKind uint8

// The kinds of records.
const (
	RecordSignal     RecordKind = 1
	RecordItem       RecordKind = 2
	RecordEmbedding  RecordKind = 3
	RecordHardNeg    RecordKind = 4
	RecordDelete     RecordKind = 5
	RecordCollection RecordKind = 6
	RecordOutbox     RecordKind = 7 // operations of an outbox, delivered

	RecordOutboxForget RecordKind = 8
	RecordIndex        RecordKind = 9
	RecordDeleteUser   RecordKind = 10

	RecordEvent       RecordKind = 11 // of a cluster of a fleet, for the event hub
	RecordEventTrim   RecordKind = 12
	RecordEventForget RecordKind = 13
	RecordSharded     RecordKind = 14 // a RecordCollection that makes a sharded collection
	RecordTotals      RecordKind = 16 // the totals of an item, from a copy

	RecordInteraction      RecordKind = 17 // of a user with an item, from a copy
	RecordTimedInteraction RecordKind = 18 // a RecordInteraction with the time and the meaning of its signal

	RecordCentres RecordKind = 19

	RecordDeleteCollection RecordKind = 22
	RecordSweep            RecordKind = 23
	RecordAmend            RecordKind = 24
	RecordExactTotals      RecordKind = 25 // a RecordTotals in which each type ends with its mantissa, u64

	RecordWithdraw RecordKind = 33 // a Delete with KeepsActivity, encoded like a RecordDelete
	RecordAgedItem RecordKind = 34 // an Item with Created: a varint, followed by the fields of a RecordItem
)

// recordKeyed is set in the first byte of a record that carries an idempotency key.
const recordKeyed = 0x80

// The scopes of the table of kinds.
const (
	ScopeEntry  = "entry"
	ScopeRecord = "record"
)

// KindSpec is one row of the table of kinds.
type KindSpec struct {
	Scope      string // ScopeEntry or ScopeRecord
	Number     uint8
	Name       string
	Capability ident.Capabilities // a member without it must never receive this kind
}

// Kinds returns the whole table, in the order of its document.
func Kinds() []KindSpec {
	return []KindSpec{
		{ScopeEntry, uint8(KindEmpty), "empty", ident.CapBase},
		{ScopeEntry, uint8(KindWrites), "writes", ident.CapBase},
		{ScopeEntry, uint8(KindRoster), "roster", ident.CapBase},
		{ScopeEntry, uint8(KindGenesis), "genesis", ident.CapBase},
		{ScopeEntry, uint8(KindFeature), "feature", ident.CapBase},
		{ScopeEntry, uint8(KindCheck), "check", ident.CapBase},
		{ScopeEntry, uint8(KindPlacement), "placement", ident.CapShards},
		{ScopeEntry, uint8(KindSalvage), "salvage", ident.CapApplied},
		{ScopeEntry, uint8(KindReserve), "reserve", ident.CapResend},
		{ScopeEntry, uint8(KindErase), "erase", ident.CapDated},
		{ScopeRecord, uint8(RecordSignal), "signal", ident.CapBase},
		{ScopeRecord, uint8(RecordItem), "item", ident.CapBase},
		{ScopeRecord, uint8(RecordEmbedding), "embedding", ident.CapBase},
		{ScopeRecord, uint8(RecordHardNeg), "hardneg", ident.CapBase},
		{ScopeRecord, uint8(RecordDelete), "delete", ident.CapBase},
		{ScopeRecord, uint8(RecordCollection), "collection", ident.CapBase},
		{ScopeRecord, uint8(RecordOutbox), "outbox", ident.CapBase},
		{ScopeRecord, uint8(RecordOutboxForget), "outbox_forget", ident.CapBase},
		{ScopeRecord, uint8(RecordIndex), "index", ident.CapSearch},
		{ScopeRecord, uint8(RecordDeleteUser), "delete_user", ident.CapSearch},
		{ScopeRecord, uint8(RecordEvent), "event", ident.CapEvents},
		{ScopeRecord, uint8(RecordEventTrim), "event_trim", ident.CapEvents},
		{ScopeRecord, uint8(RecordEventForget), "event_forget", ident.CapEvents},
		{ScopeRecord, uint8(RecordSharded), "sharded", ident.CapShards},
		{ScopeRecord, uint8(RecordTotals), "totals", ident.CapBase},
		{ScopeRecord, uint8(RecordInteraction), "interaction", ident.CapCopies},
		{ScopeRecord, uint8(RecordTimedInteraction), "timed_interaction", ident.CapFinding},
		{ScopeRecord, uint8(RecordCentres), "centres", ident.CapFinding},
		{ScopeRecord, uint8(RecordPart), "part", ident.CapManage},
		{ScopeRecord, uint8(RecordSourceForget), "source_forget", ident.CapManage},
		{ScopeRecord, uint8(RecordDeleteCollection), "delete_collection", ident.CapManage},
		{ScopeRecord, uint8(RecordSweep), "sweep", ident.CapManage},
		{ScopeRecord, uint8(RecordAmend), "amend", ident.CapManage},
		{ScopeRecord, uint8(RecordExactTotals), "exact_totals", ident.CapManage},
		{ScopeRecord, uint8(RecordApplied), "applied", ident.CapApplied},
		{ScopeRecord, uint8(RecordTimedHardNeg), "timed_hardneg", ident.CapApplied},
		{ScopeRecord, uint8(RecordTimedDeleteUser), "timed_delete_user", ident.CapApplied},
		{ScopeRecord, uint8(RecordBuryUser), "bury_user", ident.CapPurge},
		{ScopeRecord, uint8(RecordPurgeHistory), "purge_history", ident.CapPurge},
		{ScopeRecord, uint8(RecordDatedDeleteUser), "dated_delete_user", ident.CapDated},
		{ScopeRecord, uint8(RecordDatedHardNeg), "dated_hardneg", ident.CapDated},
		{ScopeRecord, uint8(RecordWithdraw), "withdraw", ident.CapSync},
		{ScopeRecord, uint8(RecordAgedItem), "aged_item", ident.CapSync},
	}
}

// String returns the name in the table.
func (k Kind) String() string { return name(ScopeEntry, uint8(k)) }

// String returns the name in the table.
func (k RecordKind) String() string { return name(ScopeRecord, uint8(k)) }

func name(scope string, number uint8) string {
	for _, k := range Kinds() {
		if k.Scope == scope && k.Number == number {
			return k.Name
		}
	}
	return fmt.Sprintf("%s%d", scope, number)
}

// UnknownKindError reports data written by a newer binary. The group stops applying with the reason
// upgrade_required, changes no data, and continues after an upgrade.
type UnknownKindError struct {
	What   string // "entry kind", "record kind", "writes version", "write flags"
	Number uint64
}

func (e *UnknownKindError) Error() string {
	return fmt.Sprintf("upgrade required: unknown %s %d", e.What, e.Number)
}

// MalformedError reports a payload that no version writes.
type MalformedError struct {
	Kind   Kind
	Detail string
}

func (e *MalformedError) Error() string {
	return fmt.Sprintf("malformed %s payload: %s", e.Kind, e.Detail)
}
