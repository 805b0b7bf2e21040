package api

import "time"

// Digest is the result of comparing a member's state with the others.
type Digest struct {
	// State: verified (a majority of the voters has the same), unverified (there are too few reports), divergent (a
	// majority has another one), divergence_unresolved (voters differ and none has a majority; no member is blamed,
	// and tidalctl verify --trust decides).
	State string `json:"state"`
	// Index is the newest check that the member reported, and Sum, in hex, what its state added up to
	// there; null: it reported none since its replica was opened.
	Index   *uint64 `json:"index"`
	Sum     *string `json:"sum"`
	Version uint16  `json:"version"` // of the digest; 0: none was reported
	// VerifiedIndex is the newest check at which it was verified; null: at none that is remembered.
	VerifiedIndex *uint64 `json:"verified_index"`
	// Since is when the state got this result; null: not known.
	Since *time.Time `json:"since"`
}

// Evidence is what showed that a state is divergent.
type Evidence struct {
	Index uint64   `json:"index"` // of the check
	Own   string   `json:"own"`   // hex: what the state added up to
	Right string   `json:"right"` // what it should have
	Agree []string `json:"agree"` // ids of the members that reported what is right
}

// Scrub is the last pass over everything that a state holds.
type Scrub struct {
	Running bool       `json:"running"`
	Bytes   int64      `json:"bytes"` // read by the pass that runs, or ran last
	At      *time.Time `json:"at"`    // end of the last pass that found nothing wrong; null: none in this boot
	Index   *uint64    `json:"index"` // of the state that it read
}

// KeptByRestore is the Kept.Reason of a directory that a cluster restore has left. Its Name is an absolute path.
const KeptByRestore = "restore"

// Kept is old data from a quarantine or a restore, which stays on the disk of its member until an operator removes it.
type Kept struct {
	Name   string     `json:"name"` // of the directory
	Reason string     `json:"reason"`
	Since  *time.Time `json:"since"` // when the data was set aside; null: not known
	Bytes  int64      `json:"bytes"`
}

// Limits of the verbs here.
const (
	DefaultStallTimeoutMS  = 300_000
	MinStallTimeoutMS      = 1_000
	MaxStallTimeoutMS      = 3_600_000
	DefaultVerifyTimeoutMS = 5_000
	MinVerifyTimeoutMS     = 100
	MaxVerifyTimeoutMS     = 60_000
)

// The checks of reseed.
const (
	CheckHeals  = "heals"  // an artifact heals what put the replica into quarantine
	CheckDisk   = "disk"   // the directory that would take the artifact is there; of promote: there is room for writes
	CheckSource = "source" // another member that is sound answers
)

// ReseedRequest is the body of POST /cluster/reseed.
type ReseedRequest struct {
	Region string `json:"region"`          // name of the member whose data is replaced
	From   string `json:"from,omitempty"`  // name of the member to take it from; default: the leader
	Shard  int    `json:"shard,omitempty"` // only its copy of this shard is replaced; default: the replicated data
	// StallTimeoutMS is how long there may be no progress before the response says that the reseed has stalled; 1000
	// to 3600000, default 300000. The reseed remains pending and continues to try.
	StallTimeoutMS int64  `json:"stall_timeout_ms,omitempty"`
	DryRun         bool   `json:"dry_run,omitempty"`      // evaluate the checks and change nothing
	NoWait         bool   `json:"no_wait,omitempty"`      // answer 202 with the operation once it has begun
	OperationID    string `json:"operation_id,omitempty"` // as of promote
	// OverrideLinks lets the check "links" fail, if writes go on.
	OverrideLinks bool `json:"override_links,omitempty"`
	// OverrideLastCopy and OverrideDrained let the checks "last_copy" and "drained" fail.
	OverrideLastCopy bool `json:"override_last_copy,omitempty"`
	OverrideDrained  bool `json:"override_drained,omitempty"`
}

// Reseeded is the answer of POST /cluster/reseed.
type Reseeded struct {
	OK     bool    `json:"ok"` // of a dry run: no check failed
	DryRun bool    `json:"dry_run,omitempty"`
	Op     string  `json:"op"`
	Region string  `json:"region"`
	Shard  int     `json:"shard,omitempty"`
	Checks []Check `json:"checks"`
	Index  uint64  `json:"index"` // applied when the replica was open again; 0 in a dry run
	Bytes  int64   `json:"bytes"` // of the artifact
	TookMS int64   `json:"took_ms"`
	// Forecast is absent for a shard, or if the member reaches no majority.
	Forecast *Forecast `json:"forecast,omitempty"`
}

// Progress is how far an operation is.
type Progress struct {
	Phase  string `json:"phase"`
	Step   int    `json:"step"` // of Of, from 1
	Of     int    `json:"of"`
	Bytes  int64  `json:"bytes"`
	Total  int64  `json:"total"`            // 0: not known yet
	Rate   int64  `json:"rate"`             // bytes a second
	ETAMS  *int64 `json:"eta_ms"`           // of the transfer; null: not known
	Detail string `json:"detail,omitempty"` // why it waits
}

// VerifyRequest is the body of POST /cluster/verify.
type VerifyRequest struct {
	// Trust names the member whose state counts as right, whichever state the others have: every member that differs
	// from it is quarantined and gets a reseed. Empty: a majority of the voters decides.
	Trust     string `json:"trust,omitempty"`
	TimeoutMS int64  `json:"timeout_ms,omitempty"` // for the members to report; 100 to 60000, default 5000
}

// Verified is the answer of POST /cluster/verify: one row for every member.
type Verified struct {
	OK    bool   `json:"ok"`    // every member has reported the same
	Index uint64 `json:"index"` // of the check that was made
	Trust string `json:"trust,omitempty"`
	// Differs says that a member is divergent, or that states differ and it is unknown which is right.
	Differs bool          `json:"differs"`
	Members []VerifiedRow `json:"members"`
	// Shards compares the copies of each shard at the same index; absent: there are no sharded collections.
	Shards []VerifiedShard `json:"shards,omitempty"`
}

// VerifiedShard compares the copies of a shard.
type VerifiedShard struct {
	Shard int `json:"shard"`
	// State: verified (all copies are equal), unverified (some have not reported), divergent (they differ: one that differs from
	// a majority is replaced automatically).
	State    string `json:"state"`
	Reported int    `json:"reported"`
	Copies   int    `json:"copies"`
}

// VerifiedRow is one member's state.
type VerifiedRow struct {
	Name string `json:"name"`
	ID   string `json:"id"`
	Role string `json:"role"`
	Digest
}

// The states of a Digest that are no finding.
const (
	DigestVerified   = "verified"
	DigestUnverified = "unverified"
)

// At returns the row as a result of the check at index: a member that was only verified by an earlier check is unverified.
func (r VerifiedRow) At(index uint64) VerifiedRow {
	if r.State == DigestVerified && r.VerifiedIndex != nil && *r.VerifiedIndex < index {
		r.State, r.Since = DigestUnverified, nil
	}
	return r
}

// ClearRequest is the body of POST /cluster/quarantine/clear.
type ClearRequest struct {
	Region      string `json:"region"` // name of the member whose kept data is removed
	DryRun      bool   `json:"dry_run,omitempty"`
	OperationID string `json:"operation_id,omitempty"` // as of promote
}

// Cleared is the answer of POST /cluster/quarantine/clear.
type Cleared struct {
	OK     bool   `json:"ok"`
	DryRun bool   `json:"dry_run,omitempty"`
	Op     string `json:"op"`
	Region string `json:"region"`
	Kept   []Kept `json:"kept"`  // what was removed, or would be
	Bytes  int64  `json:"bytes"` // of it
	// Remaining lists a restore's directories that the member was unable to remove. OK is false if there are any.
	Remaining []Kept `json:"remaining,omitempty"`
	// Checks is empty: nothing rests on kept data.
	Checks []Check `json:"checks"`
}

// ShardResetRequest is the body of POST /cluster/shards/reset.
type ShardResetRequest struct {
	Shard       int    `json:"shard"` // all copies of it are lost
	DryRun      bool   `json:"dry_run,omitempty"`
	OperationID string `json:"operation_id,omitempty"` // as of promote
}

// ShardReset is the answer of POST /cluster/shards/reset.
type ShardReset struct {
	OK     bool   `json:"ok"`
	DryRun bool   `json:"dry_run,omitempty"`
	Op     string `json:"op"`
	Shard  int    `json:"shard"`
	Index  uint64 `json:"index"` // from which on the shard stores writes again; 0 in a dry run
	// KeptAfter is the log index after which the shard keeps its writes. If it is absent, the logs had all of them.
	KeptAfter uint64 `json:"kept_after,omitempty"`
}
