package api

import (
	"encoding/json"
	"time"
)

// Check is one precondition of a verb, as it was measured.
type Check struct {
	Code   string `json:"code"` // of promote: voter, reachable, sound, clock, lag, idle
	OK     bool   `json:"ok"`
	Detail string `json:"detail"`
	// Measured and Threshold are both set if the check compares numbers.
	Measured  *float64 `json:"measured"`
	Threshold *float64 `json:"threshold"`
	Unit      string   `json:"unit,omitempty"`
	// Overridable says whether the request may override this check.
	Overridable bool `json:"overridable"`
	// Warning is set if the check lets the command continue, but predicts harm. Detail says which.
	Warning bool `json:"warning,omitempty"`
}

// The checks of promote.
const (
	CheckVoter     = "voter"     // the target votes
	CheckReachable = "reachable" // it answers the leader, as a peer and over HTTP
	CheckSound     = "sound"     // none of its replicas is quarantined
	CheckClock     = "clock"     // its clock is not wrong: a leader with a wrong clock transfers its leadership
	CheckLag       = "lag"       // it is near enough to catch up within a pause
	CheckIdle      = "idle"      // leadership is not moving already
	CheckProgress  = "progress"  // it is not stuck; present only if it is
)

// CheckAgree of a reconcile: what the two sides hold does not contradict each other.
const CheckAgree = "agree"

// Limits of POST /cluster/promote.
const (
	MaxVerbBytes             = 64 << 10 // body of a cluster verb
	MaxOperationIDBytes      = 64
	DefaultPromoteTimeoutMS  = 5_000
	MinPromoteTimeoutMS      = 100
	MaxPromoteTimeoutMS      = 60_000
	MaxTransferLag           = 5_000 // entries
	OperationsKept           = 256   // by each member
	MaxPromoteConfirmationMS = 2_000 // after that a member counts as failed
)

// PromoteRequest is the body of POST /cluster/promote.
type PromoteRequest struct {
	Region    string `json:"region"`               // name of the member that should lead
	TimeoutMS int64  `json:"timeout_ms,omitempty"` // until the outcome is known; 100 to 60000, default 5000
	DryRun    bool   `json:"dry_run,omitempty"`    // evaluate the checks and change nothing
	NoWait    bool   `json:"no_wait,omitempty"`    // answer 202 with the operation once it has begun
	// OperationID makes the verb safe to repeat: 1 to 64 letters, digits, dashes, dots and
	// underscores, made by the caller. Default: one is made.
	OperationID string `json:"operation_id,omitempty"`
	// OverrideLinks lets the check "links" fail, if writes go on.
	OverrideLinks bool `json:"override_links,omitempty"`
	// OverrideDrained lets the check "drained" fail.
	OverrideDrained bool `json:"override_drained,omitempty"`
}

// Promoted is the answer of POST /cluster/promote.
type Promoted struct {
	OK     bool    `json:"ok"` // of a dry run: no check failed
	DryRun bool    `json:"dry_run,omitempty"`
	Leader *string `json:"leader"` // null: none, in a dry run without one
	Term   uint64  `json:"term"`
	Op     string  `json:"op"`
	Checks []Check `json:"checks"`
	// Transfer is null where nothing had to move.
	Transfer *Transfer `json:"transfer"`
	// Acked are the members that confirmed the new leader within 2 s, Failed the others.
	Acked  []string `json:"acked"`
	Failed []string `json:"failed"`
	// Forecast is absent if nothing has to move or can, or if there is no leader.
	Forecast *Forecast `json:"forecast,omitempty"`
}

// Transfer says what a change of leader cost.
type Transfer struct {
	TookMS int64 `json:"took_ms"` // from the request until the target was known to lead; rounded up
	// WritePauseMS is how long no member accepted writes, rounded up; null if there was no leader before.
	WritePauseMS *int64 `json:"write_pause_ms"`
}

// States of an operation.
const (
	OperationRunning = "running"
	OperationDone    = "done"
	OperationFailed  = "failed"  // Problem says what is left
	OperationUnknown = "unknown" // it may have happened, or happen yet
)

// Operation is the body of GET /cluster/ops/{id}: one verb, as the member knows it that ran it. That
// member keeps it, over restarts too, until OperationsKept newer ones came; of a dry run it remembers
// nothing over a restart.
type Operation struct {
	Op     string `json:"op"`
	Verb   string `json:"verb"`
	State  string `json:"state"`
	Member string `json:"member"` // that ran it
	// Target is what it is about: a member, several with commas, the sides of a partition, or the id of a fault. Empty:
	// everything.
	Target string `json:"target,omitempty"`
	// DryRun: it only made the checks, and changed nothing.
	DryRun bool `json:"dry_run,omitempty"`
	// KeyName is the name of the API key that asked for it. Empty: there are no keys.
	KeyName    string     `json:"key_name,omitempty"`
	StartedAt  time.Time  `json:"started_at"`
	FinishedAt *time.Time `json:"finished_at"` // null while it runs, or where a restart cut it short
	// Progress is how far a long verb is while it runs.
	Progress *Progress       `json:"progress,omitempty"`
	Result   json.RawMessage `json:"result,omitempty"`  // what the verb answered, once done
	Problem  *Problem        `json:"problem,omitempty"` // what it answered otherwise
}

// Operations is the body of GET /cluster/ops: the verbs that one member began, newest first.
type Operations struct {
	Operations []Operation `json:"operations"`
}
