package api

// LinkMeasurements are what a member measures of its link with one voter. The zero value is that of a link that works.
type LinkMeasurements struct {
	// Closed is set while the member has no stream for Raft to the voter.
	Closed bool `json:"closed,omitempty"`
	// Forward is the time of an empty write to the voter.
	Forward Timing `json:"forward,omitzero"`
	// NewFailure says why new connections to the voter fail although the stream is open, mostly with a code of RowError.
	NewFailure string `json:"new_failure,omitempty"`
	// DropsLarge is set from when an empty write with padding has got no response, just after one without it had, until one arrives.
	DropsLarge bool `json:"drops_large,omitempty"`
	// BytesPerSecond is what the link to the voter has carried in a test, at least. Followers test it while there are many
	// writes. 0: not known.
	BytesPerSecond float64 `json:"bytes_per_second,omitempty"`
	// Failures counts how often the messages of the voter have stopped within minutes. It is 0 once they have arrived for a minute.
	Failures int `json:"failures,omitempty"`
}

// BadLink is a direction of a link that does not work as it should. Both of its ends run. At least one of its faults is set.
type BadLink struct {
	From string `json:"from"`
	To   string `json:"to"`

	// Down is set if it does not carry the messages of Raft.
	Down bool `json:"down,omitempty"`
	// DropsLarge is set beside Down if small packets arrive and large ones do not, as on a path with a wrong MTU.
	DropsLarge bool `json:"drops_large,omitempty"`
	// NoForwarding is set if forwarded writes do not arrive.
	NoForwarding bool `json:"no_forwarding,omitempty"`
	// NewFailure says why new connections fail while the present ones work, mostly with a code of RowError.
	NewFailure string `json:"new_failure,omitempty"`
	// Failures is the number of its recent failures, if these are so many that it is not trusted in between.
	Failures int `json:"failures,omitempty"`
	// Slow is set if even an empty request takes much longer than on the other links, and Thin if only the writes do.
	Slow bool `json:"slow,omitempty"`
	Thin bool `json:"thin,omitempty"`
	// DelayMS is the time that a slow or thin link takes; 0: not known.
	DelayMS float64 `json:"delay_ms,omitempty"`

	// Drill is set if the fault of a drill is the cause.
	Drill bool `json:"drill,omitempty"`
}

// Broken reports whether the link fails to carry Raft or forwarded writes now.
func (l BadLink) Broken() bool { return l.Down || l.NoForwarding }

// Touches reports whether a member is one of the ends of the link.
func (l BadLink) Touches(member string) bool { return l.From == member || l.To == member }

// Forecast compares a cluster with what it will be after a change, if its links stay as they are.
type Forecast struct {
	Now   Outlook `json:"now"`
	After Outlook `json:"after"`
	// Repair says which links to repair, if they make the change harmful; absent otherwise.
	Repair string `json:"repair,omitempty"`
}

// Outlook says how a cluster works.
type Outlook struct {
	// Leader is null if writes stop, or if an election decides between several Candidates.
	Leader     *string  `json:"leader"`
	Candidates []string `json:"candidates,omitempty"`
	// Writers are the members that take the writes of clients. It is empty if writes stop.
	Writers []string `json:"writers"`
	// Quorum counts the voters that work together with the leader or, without one, those of the largest side.
	Quorum Quorum `json:"quorum"`
	// Late is set if every majority needs a slow member or a slow link, so that writes may time out.
	Late bool `json:"late,omitempty"`
	// LostShards are the shards of which these members reach no copy.
	LostShards []int `json:"lost_shards,omitempty"`
	// Text says all this to people.
	Text string `json:"text"`
}

// CheckLinks is the check that the links between the members permit a change: a majority remains, and no fewer members take writes.
const CheckLinks = "links"
