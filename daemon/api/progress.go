package api

// The stages of a write.
const (
	StageForward   = "forward"   // from the member that received it to the leader
	StageSync      = "sync"      // into the log on a member's disk
	StageReplicate = "replicate" // from the leader to a follower, and its acknowledgement back
	StageApply     = "apply"     // into a member's state
)

// Stages returns the stages in the order in which a write passes them.
func Stages() []string { return []string{StageForward, StageSync, StageReplicate, StageApply} }

// The conditions of a member.
const (
	ConditionWell  = "well"
	ConditionSlow  = "slow"  // a stage repeatedly takes much longer than on the other voters
	ConditionStuck = "stuck" // work has waited so long that writes time out, or the member's reports have stopped
)

// Timing is how long the work of one stage takes, by the monotonic clock of the member that measures it.
type Timing struct {
	// UsualMS is the time that the work took in three of the last ten seconds, at least. It is 0 if there was too little work.
	UsualMS float64 `json:"usual_ms"`
	// HighMS is the time that it took in two of them. Other members are compared with it, so that none is blamed for noticing
	// a common delay first.
	HighMS float64 `json:"high_ms,omitempty"`
	// LeastMS is the shortest time in these ten seconds. Over the network, it shows the distance.
	LeastMS float64 `json:"least_ms,omitempty"`
	// WaitingMS is how long unfinished work has waited; 0: none waits.
	WaitingMS float64 `json:"waiting_ms"`
}

// LongestMS returns the greater of the usual time and the wait.
func (t Timing) LongestMS() float64 { return max(t.UsualMS, t.WaitingMS) }

// WorstMS returns the greatest of the times.
func (t Timing) WorstMS() float64 { return max(t.LongestMS(), t.HighMS) }

// Measurements are what a member measures of its own progress. Members send them to each other every second.
type Measurements struct {
	// Forward is measured with an empty request to the leader. It is zero on the leader, and while none is known.
	Forward Timing `json:"forward"`
	Sync    Timing `json:"sync"`
	Apply   Timing `json:"apply"`
	// Tick is how late the ticks of Raft are, which shows that the process is starved or blocked.
	Tick Timing `json:"tick"`
	// RoundTripMS is the time in which pings reach a majority of the voters and return; 0: not known.
	RoundTripMS float64 `json:"round_trip_ms"`
	// Unheard are the ids of the voters whose messages do not arrive.
	Unheard []string `json:"unheard,omitempty"`
	// Links has the link with each other voter, by id. Members of earlier versions leave it out.
	Links map[string]LinkMeasurements `json:"links,omitzero"`
	// Drilled is set while the member applies the fault of a drill, and for a few seconds afterwards.
	Drilled bool `json:"drilled,omitempty"`
	// Stalls counts how often the member's disk or state has stalled lately, if that is too often to rely on it.
	Stalls int `json:"stalls,omitempty"`
	// Trouble is absent if the member has been well since its start.
	Trouble *Trouble `json:"trouble,omitempty"`
	// Reseeds is set while the member waits for new data. As the leader, it would hand over for that at once.
	Reseeds bool `json:"reseeds,omitempty"`
	// Slow is set if the member was slow at its own last judgement.
	Slow bool `json:"slow,omitempty"`
	// Full is set while all connections for clients are in use, so that new clients are refused.
	Full bool `json:"full,omitempty"`
	// NextID is above the id of every member in the roster that this one has applied. It has no connection to a later member.
	// 0: not reported.
	NextID uint64 `json:"next_id,omitempty"`
	// BytesPerSecond is the most payload that the member has applied in one of the last twelve seconds.
	BytesPerSecond float64 `json:"bytes_per_second,omitempty"`
	// Acks are, on the leader, the times until the other voters, and the non-voters in Behind, have stored an entry, by id.
	// A member whose disk is full, or that has not responded for five seconds, is left out.
	Acks map[string]Timing `json:"acks,omitempty"`
	// Behind are, on the leader, the ids of the members that lack an entry which was committed five seconds ago. Unlike Acks, it
	// covers the time in which a member did not respond.
	Behind []string `json:"behind,omitempty"`
	// Withdrawn is, on the leader, the id of the follower that fails /readyz/writes because bad links leave no voter to lose.
	Withdrawn string `json:"withdrawn,omitempty"`
	// Restarts count the recent crashes of other members that are in a crash loop, by id.
	Restarts map[string]int `json:"restarts,omitempty"`
	// Boot is the boot epoch of the process. Stopping is set once that has been asked to end.
	Boot     uint64 `json:"boot"`
	Stopping bool   `json:"stopping,omitempty"`
	// Draining is set while it lets its clients leave before that.
	Draining bool `json:"draining,omitempty"`
	// Closed is set while the member has no open replica. Its times are 0 then.
	Closed bool `json:"closed,omitempty"`

	// TransfersAgoMS are the times since this member gave up the leadership because it was not well, within the last hour.
	TransfersAgoMS []int64 `json:"transfers_ago_ms,omitempty"`
	// Recovering is set from such a transfer until the member has been well for a minute.
	Recovering bool `json:"recovering,omitempty"`
}

// MemberProgress is the judgement of a member's measurements beside those of the others.
type MemberProgress struct {
	Condition string `json:"condition"`
	// Stage is where the member is slow or stuck; absent if it is well.
	Stage string `json:"stage,omitempty"`

	// Forward is zero on the leader, unless it is the cause of what the followers measure.
	Forward Timing `json:"forward"`
	Sync    Timing `json:"sync"`
	// Replicate includes the sync of the follower. On the leader, it is the time until a majority has stored an entry.
	Replicate Timing `json:"replicate"`
	Apply     Timing `json:"apply"`

	// Restarts is the number of recent restarts, if they are so many that the member cannot be relied on; otherwise absent.
	Restarts int `json:"restarts,omitempty"`
	// Relapses is the number of recent failures of any kind, if they are so many that the member is not trusted in between: crashes,
	// stalls, and failures of the links for which it is blamed.
	Relapses int `json:"relapses,omitempty"`
	// Full is that of Measurements.
	Full bool `json:"full,omitempty"`
	// Draining is set while the member lets its clients leave before it stops. It is not InTime then.
	Draining bool `json:"draining,omitempty"`
	// InTime is set if writes would continue in time if they depended on this member. Only then it counts in Quorum.Spare.
	InTime bool `json:"in_time"`
	// Serves is set unless clients should send their writes to another member.
	Serves bool `json:"serves"`
}

// Of returns the timing of a stage.
func (p MemberProgress) Of(stage string) Timing {
	switch stage {
	case StageForward:
		return p.Forward
	case StageSync:
		return p.Sync
	case StageReplicate:
		return p.Replicate
	case StageApply:
		return p.Apply
	}
	return Timing{}
}
