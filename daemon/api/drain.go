package api

import "time"

// Limits of a drain.
const (
	// DefaultDrainMS is long enough to patch a machine before its reboot.
	DefaultDrainMS = 10 * 60_000
	MinDrainMS     = 1000
	MaxDrainMS     = 24 * 60 * 60_000

	// MaxDrainText is the size limit for a drain's holder, by and reason, in bytes.
	MaxDrainText = 200
)

// The checks that every change to a member shares with CheckLinks.
const (
	// CheckDrained fails if the change would do harm once the members that others have drained are stopped.
	CheckDrained = "drained"
	// CheckLastCopy fails if the change would lose data that only one member has: a shard replica, queued writes,
	// or the unread changes of a change feed.
	CheckLastCopy = "last_copy"
)

// Drain records that a member is about to be stopped. Forecasts treat the member as down until it has restarted and
// caught up, the drain expires, or an operator ends it. Each owner, which is a Holder or else a By and Key, has its own drain.
type Drain struct {
	Member   string `json:"member"`
	MemberID string `json:"member_id"`
	// Holder is the DrainRequest.Holder of the request that made the drain.
	Holder string `json:"holder,omitempty"`
	// By is who asked, according to the request. Key is the name of the request's API key.
	By     string `json:"by,omitempty"`
	Key    string `json:"key,omitempty"`
	Reason string `json:"reason,omitempty"`
	// BootEpoch identifies the process that is to be stopped.
	BootEpoch uint64    `json:"boot_epoch"`
	Since     time.Time `json:"since"`
	ExpiresAt time.Time `json:"expires_at"`
}

// DrainRequest is the body of POST /cluster/members/drain. Repeating it extends the caller's drain.
type DrainRequest struct {
	Name string `json:"name"`
	// Holder identifies a caller that needs the member to itself, such as one rolling restart. The request is refused
	// while the member is drained for anyone else.
	Holder string `json:"holder,omitempty"`
	By     string `json:"by,omitempty"`
	Reason string `json:"reason,omitempty"`
	// DurationMS is the time until the drain expires. The default is DefaultDrainMS.
	DurationMS int64 `json:"duration_ms,omitempty"`
	// BootEpoch turns the request into a renewal, which only sets the expiry. It has no effect unless the holder's drain of
	// that boot is still recorded.
	BootEpoch uint64 `json:"boot_epoch,omitempty"`
	// Override lists the checks that may fail.
	Override []string `json:"override,omitempty"`
}

// UndrainRequest is the body of POST /cluster/members/undrain.
type UndrainRequest struct {
	Name string `json:"name"`
	// By is who asks, for the timeline.
	By string `json:"by,omitempty"`
	// Owner and Holder, if set, end only the drains with that By and Holder. Otherwise all of the member's drains end.
	Owner  string `json:"owner,omitempty"`
	Holder string `json:"holder,omitempty"`
	DryRun bool   `json:"dry_run,omitempty"`
}

// Drained is the response to POST /cluster/members/drain and /undrain.
type Drained struct {
	Name string `json:"name"`
	// Drain is the drain that was recorded or ended. It is null if there was none to renew or to end.
	Drain *Drain `json:"drain"`
}

// Who returns who asked for the drain, for display.
func (d Drain) Who() string {
	switch {
	case d.By != "":
		return d.By
	case d.Key != "":
		return "the key " + d.Key
	}
	return "an operator"
}

// Text describes the drain, as in "db2 is drained by ann@laptop (rolling restart)".
func (d Drain) Text() string {
	text := d.Member + " is drained by " + d.Who()
	if d.Reason != "" {
		text += " (" + d.Reason + ")"
	}
	return text
}
