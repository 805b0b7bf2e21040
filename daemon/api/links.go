package api

// LinkMeasurements holds a member's measurements of its link with one voter. The zero value describes a
// healthy link.
type LinkMeasurements struct {
	// Closed is set while the member has no open Raft stream to the voter.
	Closed bool `json:"closed,omitempty"`
	// Forward is the latency of an empty write to the voter.
	Forward Timing `json:"forward,omitzero"`
	// NewFailure is the reason why new connections to the voter fail although the stream is open. It is
	// usually a RowError code.
	NewFailure string `json:"new_failure,omitempty"`
	// DropsLarge is set when a padded probe gets no response right after an unpadded one succeeded, and is
	// cleared when a padded probe gets through.
	DropsLarge bool `json:"drops_large,omitempty"`
	// BytesPerSecond is a lower bound on the link's bandwidth, or 0 if unknown. Followers test the bandwidth
	// while the write load is high.
	BytesPerSecond float64 `json:"bytes_per_second,omitempty"`
	// Failures counts the interruptions in the voter's messages over the last few minutes. It is 0 once the
	// link has been stable for a minute.
	Failures int `json:"failures,omitempty"`
}

// BadLink is one direction of a faulty link between two running members. At least one of its fault fields is
// set.
type BadLink struct {
	From string `json:"from"`
	To   string `json:"to"`

	// Down is set if Raft messages are not getting through.
	Down bool `json:"down,omitempty"`
	// DropsLarge is set along with Down if small packets arrive and large ones do not, as on a path with a
	// wrong MTU.
	DropsLarge bool `json:"drops_large,omitempty"`
	// NoForwarding is set if forwarded writes do not arrive.
	NoForwarding bool `json:"no_forwarding,omitempty"`
	// NewFailure is the reason why new connections fail while existing ones work. It is usually a RowError
	// code.
	NewFailure string `json:"new_failure,omitempty"`
	// Failures is the number of recent failures, if there are enough for the link to count as flapping.
	Failures int `json:"failures,omitempty"`
	// Slow indicates high latency: even an empty request takes much longer than on other links. Thin
	// indicates low bandwidth: only writes take much longer.
	Slow bool `json:"slow,omitempty"`
	Thin bool `json:"thin,omitempty"`
	// DelayMS is the latency of a slow or thin link, or 0 if unknown.
	DelayMS float64 `json:"delay_ms,omitempty"`

	// Drill is set if the cause is a fault injected by a drill.
	Drill bool `json:"drill,omitempty"`
}

// Broken reports whether the link fails to carry Raft or forwarded writes now.
func (l BadLink) Broken() bool { return l.Down || l.NoForwarding }

// Touches reports whether member is at either end of the link.
func (l BadLink) Touches(member string) bool { return l.From == member || l.To == member }

// Forecast compares a cluster's current state with its predicted state after a change, assuming that its
// links stay the same.
type Forecast struct {
	Now   Outlook `json:"now"`
	After Outlook `json:"after"`
	// Repair describes the links to repair if they make the change harmful, and is empty otherwise.
	Repair string `json:"repair,omitempty"`
}

// Outlook describes a cluster's availability in a current or predicted state.
type Outlook struct {
	// Leader is null if writes stop, or if an election decides between several Candidates.
	Leader     *string  `json:"leader"`
	Candidates []string `json:"candidates,omitempty"`
	// Writers lists the members that accept client writes. It is empty if writes stop.
	Writers []string `json:"writers"`
	// Quorum counts the voters on the leader's side or, if there is no leader, on the largest side.
	Quorum Quorum `json:"quorum"`
	// Late is set if every majority needs a slow member or a slow link, so that writes may time out.
	Late bool `json:"late,omitempty"`
	// LostShards lists the shards that have no reachable replica.
	LostShards []int `json:"lost_shards,omitempty"`
	// Text is a human-readable summary.
	Text string `json:"text"`
}

// CheckLinks is the code of the check that a change is safe given the current links: the cluster keeps its
// quorum, and at least as many members accept writes.
const CheckLinks = "links"
