package api

// The causes of a catch-up.
const (
	CatchUpJoin    = "join"
	CatchUpReseed  = "reseed"
	CatchUpRestart = "restart" // the member fetches the entries that it missed while it was down
	// CatchUpReconnect is like CatchUpRestart, but the member was partitioned or paused.
	CatchUpReconnect = "reconnect"
)

// The phases of a catch-up, in order.
const (
	CatchUpRequest  = "request"  // the member waits for its admission, or for the first bytes of a snapshot
	CatchUpSnapshot = "snapshot" // it receives the snapshot
	CatchUpInstall  = "install"  // it verifies, installs and opens the snapshot
	CatchUpLog      = "log"      // it applies the entries that were written since
)

// The conditions of a catch-up.
const (
	CatchUpAdvancing     = "advancing"      // it will finish without intervention at this rate
	CatchUpFollowing     = "following"      // the member is within BehindEntries of the leader, and does not get closer
	CatchUpFallingBehind = "falling_behind" // it is further behind, and receives data no faster than it is written
	CatchUpStalled       = "stalled"        // it has made no progress for much longer than usual
)

// NeverMS is the value in Measurements.CatchUpETAMS for a member whose backlog is not shrinking.
const NeverMS = -1

// CatchUp is the progress of a member that is joining, is being reseeded or is back after an absence, until
// it has caught up with the leader.
type CatchUp struct {
	Cause     string `json:"cause"`
	Phase     string `json:"phase"`
	Condition string `json:"condition"`
	// Done and Total count entries in the log phase, and snapshot bytes otherwise.
	Done  uint64 `json:"done"`
	Total uint64 `json:"total"`
	// Backlog is the number of entries left in the log phase, not counting those written during the catch-up.
	Backlog uint64 `json:"backlog,omitempty"`
	// Rate is the recent increase in Done per second, or 0 if it is not known yet.
	Rate float64 `json:"rate"`
	// ETAMS is the estimated time until the phase ends. It is nil if that is unknown, or if the phase would
	// never end at this rate.
	ETAMS *int64 `json:"eta_ms"`
	// IdleMS is the time since the member last made progress.
	IdleMS int64 `json:"idle_ms"`
}

// Advances reports whether a catch-up is in progress and on course to finish. c may be nil.
func (c *CatchUp) Advances() bool { return c != nil && c.Condition == CatchUpAdvancing }

// Gains reports whether a catch-up is on course to finish and has reached the log phase. c may be nil.
func (c *CatchUp) Gains() bool { return c.Advances() && c.Phase == CatchUpLog }

// Transfers reports whether a catch-up is on course to finish and has begun to receive data, which may
// saturate the member's link. c may be nil.
func (c *CatchUp) Transfers() bool { return c.Advances() && c.Phase != CatchUpRequest }

// HasJustArrived reports whether the member has applied everything, but the catch-up has not ended yet. The leader may still
// be timing its last batch. c may be nil.
func (c *CatchUp) HasJustArrived() bool {
	return c != nil && c.Condition == CatchUpFollowing && c.Left() == 0
}

// Explains reports whether the catch-up accounts for the member being slow or stuck as p describes. c may be
// nil.
func (c *CatchUp) Explains(p MemberProgress) bool {
	switch p.Stage {
	case StageReplicate:
		return c.Transfers() || c.HasJustArrived()
	case StageForward: // A busy link delays forwarded writes, but does not stop them.
		return c.Transfers() && p.Condition == ConditionSlow
	case StageSync: // The same goes for a busy disk.
		return c.Gains() && p.Condition == ConditionSlow
	case StageApply: // A backlog's entries are old, however quickly the member applies them.
		return c.Gains()
	}
	return false
}

// Left returns the bytes or entries remaining in the current phase.
func (c *CatchUp) Left() uint64 { return c.Total - min(c.Done, c.Total) }
