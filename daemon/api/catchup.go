package api

// The causes of a catch-up.
const (
	CatchUpJoin   = "join"
	CatchUpReseed = "reseed"
)

// The phases of a catch-up, in their order.
const (
	CatchUpRequest  = "request"  // the member waits for its admission, or for the first bytes of a snapshot
	CatchUpSnapshot = "snapshot" // it receives the snapshot
	CatchUpInstall  = "install"  // it verifies, installs and opens the snapshot
	CatchUpLog      = "log"      // it applies the entries that were written since
)

// The conditions of a catch-up.
const (
	CatchUpAdvancing     = "advancing"      // it ends without help if it continues like this
	CatchUpFollowing     = "following"      // the member is within BehindEntries of the leader, and does not get closer
	CatchUpFallingBehind = "falling_behind" // it is further behind, and applies entries no faster than they are written
	CatchUpStalled       = "stalled"        // it has made no step for much longer than its steps take
)

// CatchUp is the progress of a member that joins or is reseeded, until it is in step with the leader.
type CatchUp struct {
	Cause     string `json:"cause"`
	Phase     string `json:"phase"`
	Condition string `json:"condition"`
	// Done and Total count entries in the phase log, and otherwise the bytes of the snapshot.
	Done  uint64 `json:"done"`
	Total uint64 `json:"total"`
	// Rate is how fast Done has grown lately, per second; 0: not known yet.
	Rate float64 `json:"rate"`
	// ETAMS is the time until the phase ends; null: not known, or never.
	ETAMS *int64 `json:"eta_ms"`
	// IdleMS is the time since the last step.
	IdleMS int64 `json:"idle_ms"`
}

// Advances reports whether there is a catch-up that goes well.
func (c *CatchUp) Advances() bool { return c != nil && c.Condition == CatchUpAdvancing }

// Gains reports whether there is a catch-up that goes well, and has reached the log.
func (c *CatchUp) Gains() bool { return c.Advances() && c.Phase == CatchUpLog }

// Left returns the bytes or entries that the phase still needs.
func (c *CatchUp) Left() uint64 { return c.Total - min(c.Done, c.Total) }
