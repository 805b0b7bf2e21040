package api

import "time"

const (
	// EnvThrottleFile names the file with the Throttle of a member. A member that has drills enabled creates the file if it is
	// missing, which shows that it obeys it. Any other member ignores the variable.
	EnvThrottleFile = "TIDAL_DRILL_THROTTLE"
	// ThrottleRefresh is how long a member may go on with the former content of that file.
	ThrottleRefresh = 25 * time.Millisecond
)

// Throttle slows down a member of a local drill. The zero Throttle has no effect.
type Throttle struct {
	// SyncMS is added to each sync of a file.
	SyncMS    int64 `json:"sync_ms,omitempty"`
	SyncsHang bool  `json:"syncs_hang,omitempty"`
	// BytesPerSecond limits each direction of each connection that the member dials, by the IP:PORT that it dials.
	BytesPerSecond map[string]int `json:"bytes_per_second,omitempty"`
	// Until is when all of this ends, even if the drill was killed.
	Until time.Time `json:"until"`
}
