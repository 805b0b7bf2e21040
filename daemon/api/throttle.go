package api

import "time"

const (
	// EnvThrottleFile is the environment variable that holds the path of a member's Throttle file. A member
	// with drills enabled creates the file if it is missing, to signal that it supports throttling. Other
	// members ignore the variable.
	EnvThrottleFile = "TIDAL_DRILL_THROTTLE"
	// ThrottleRefresh is the longest that a member may take to notice a change to the Throttle file.
	ThrottleRefresh = 25 * time.Millisecond
)

// Throttle slows down a member in a local drill. The zero Throttle has no effect.
type Throttle struct {
	// SyncMS is the delay added to every file sync.
	SyncMS    int64 `json:"sync_ms,omitempty"`
	SyncsHang bool  `json:"syncs_hang,omitempty"`
	// BytesPerSecond limits the bandwidth in each direction of the member's outgoing connections, keyed by
	// destination IP:PORT.
	BytesPerSecond map[string]int `json:"bytes_per_second,omitempty"`
	// Until is when the throttling expires, even if the drill was killed.
	Until time.Time `json:"until"`
}
