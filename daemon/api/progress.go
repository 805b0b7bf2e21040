package api

// The stages of a write.
const (
	StageForward   = "forward"   // from the member that received it to the leader
	StageSync      = "sync"      // into the log on a member's disk
	StageReplicate = "replicate" // from the leader to a follower, and its acknowledgement back
	StageApply     = "apply"     // into a member's state
)

// Stages returns the stages of a write, in order.
func Stages() []string { return []string{StageForward, StageSync, StageReplicate, StageApply} }

// The conditions of a member.
const (
	ConditionWell  = "well"
	ConditionSlow  = "slow"  // a stage repeatedly takes much longer than on the other voters
	ConditionStuck = "stuck" // work has waited so long that writes time out, or the member's reports have stopped
)

// Timing is the latency of one stage, measured with the member's monotonic clock.
type Timing struct {
	// UsualMS is the latency reached in at least three of the last ten seconds. It is 0 if there was too
	// little work to measure.
	UsualMS float64 `json:"usual_ms"`
	// HighMS is the latency reached in at least two of the last ten seconds. Other members are compared
	// against this value, so that a member is not blamed just for being the first to measure a shared
	// slowdown.
	HighMS float64 `json:"high_ms,omitempty"`
	// LeastMS is the lowest latency in the last ten seconds. For network stages it approximates the base
	// round-trip time.
	LeastMS float64 `json:"least_ms,omitempty"`
	// WaitingMS is how long unfinished work has been waiting, or 0 if there is none.
	WaitingMS float64 `json:"waiting_ms"`
}

// LongestMS returns the greater of UsualMS and WaitingMS.
func (t Timing) LongestMS() float64 { return max(t.UsualMS, t.WaitingMS) }

// WorstMS returns the greatest of UsualMS, HighMS and WaitingMS.
func (t Timing) WorstMS() float64 { return max(t.LongestMS(), t.HighMS) }

// Measurements holds a member's measurements of its own progress. Members send them to each other every
// second.
type Measurements struct {
	// Forward is measured with an empty request to the leader. It is zero on the leader, and while none is known.
	Forward Timing `json:"forward"`
	Sync    Timing `json:"sync"`
	Apply   Timing `json:"apply"`
	// Tick is how late Raft ticks fire, which reveals a starved or blocked process.
	Tick Timing `json:"tick"`
	// RoundTripMS is the round-trip time for pings to a majority of the voters, or 0 if unknown.
	RoundTripMS float64 `json:"round_trip_ms"`
	// Unheard lists the ids of the voters whose messages are not arriving.
	Unheard []string `json:"unheard,omitempty"`
	// Links describes the link with each other voter, by id.
	Links map[string]LinkMeasurements `json:"links,omitzero"`
	// Drilled is set while the member is injecting a fault for a drill, and for a few seconds afterwards.
	Drilled bool `json:"drilled,omitempty"`
	// Stalls is the number of recent disk or state stalls, if there are enough to make the member unreliable.
	Stalls int `json:"stalls,omitempty"`
	// Trouble is the member's latest incident, or nil if it has been healthy since it started.
	Trouble *Trouble `json:"trouble,omitempty"`
	// Reseeds is set while the member is waiting for a reseed. If it became the leader, it would immediately
	// transfer leadership.
	Reseeds bool `json:"reseeds,omitempty"`
	// Quarantined is set while the member votes, but may neither serve nor lead.
	Quarantined bool `json:"quarantined,omitempty"`
	// CatchUp is the member's catch-up progress, if any.
	CatchUp *CatchUp `json:"catch_up,omitempty"`
	// Slow is set if the member's last self-assessment found it slow.
	Slow bool `json:"slow,omitempty"`
	// Full is set while the member is at its client connection limit and rejects new clients.
	Full bool `json:"full,omitempty"`
	// NextID is greater than every member id in this member's applied roster, or 0 if not reported. The
	// member has no connections to members that joined later.
	NextID uint64 `json:"next_id,omitempty"`
	// BytesPerSecond is the highest payload volume that the member applied in any of the last twelve seconds.
	BytesPerSecond float64 `json:"bytes_per_second,omitempty"`
	// MedianBytesPerSecond is the median of the same twelve volumes, which a short burst does not raise.
	MedianBytesPerSecond float64 `json:"median_bytes_per_second,omitempty"`
	// Acks is set by the leader, and holds the acknowledgement latency of each other voter and of each
	// non-voter in Behind, by id. It omits members whose disk is full or that have not responded for five
	// seconds.
	Acks map[string]Timing `json:"acks,omitempty"`
	// Behind is set by the leader, and lists the ids of the members that still lack an entry committed five
	// seconds ago. Unlike Acks, it accounts for periods in which a member did not respond.
	Behind []string `json:"behind,omitempty"`
	// Unconfirmed is set by the leader, and lists the ids of the members that did not store its latest probe entry
	// in time, and still have not. It may include the leader.
	Unconfirmed []string `json:"unconfirmed,omitempty"`
	// CatchUpETAMS is set by the leader, and holds the time that each lagging member needs to catch up, or
	// NeverMS, by id.
	CatchUpETAMS map[string]int64 `json:"catch_up_eta_ms,omitempty"`
	// Availability is nil if the member runs a version that does not measure outages.
	Availability *Availability `json:"availability,omitempty"`
	// Withdrawn is set by the leader to the id of the follower that fails /readyz/writes because bad links
	// leave no spare voter.
	Withdrawn string `json:"withdrawn,omitempty"`
	// Restarts counts the recent crashes of other members that are in a crash loop, by id.
	Restarts map[string]int `json:"restarts,omitempty"`
	// Boot is the process's boot epoch. Stopping is set once the process has been asked to stop.
	Boot     uint64 `json:"boot"`
	Stopping bool   `json:"stopping,omitempty"`
	// Draining is set while the member drains client connections before it stops.
	Draining bool `json:"draining,omitempty"`
	// Closed is set while the member has no open replica, in which case its timings are 0.
	Closed bool `json:"closed,omitempty"`

	// TransfersAgoMS holds the time since each leadership transfer that this member made in the last hour
	// because it was unhealthy.
	TransfersAgoMS []int64 `json:"transfers_ago_ms,omitempty"`
	// Recovering is set after the member gives up leadership for health reasons, until it has been healthy
	// for a minute.
	Recovering bool `json:"recovering,omitempty"`
}

// MemberProgress is an assessment of a member's measurements, compared with its peers'.
type MemberProgress struct {
	Condition string `json:"condition"`
	// Stage is where the member is slow or stuck, and is empty if it is healthy.
	Stage string `json:"stage,omitempty"`

	// Forward is zero on the leader, unless the leader is the cause of the followers' forwarding delays.
	Forward Timing `json:"forward"`
	Sync    Timing `json:"sync"`
	// Replicate includes the follower's disk sync. On the leader, it is the time until a majority has stored
	// an entry.
	Replicate Timing `json:"replicate"`
	Apply     Timing `json:"apply"`

	// Restarts is the number of recent restarts if the member is in a crash loop, and 0 otherwise.
	Restarts int `json:"restarts,omitempty"`
	// Relapses is the number of recent crashes, stalls and link failures attributed to the member, if there
	// are enough for it to count as flapping.
	Relapses int `json:"relapses,omitempty"`
	// Full is set while the member is at its client connection limit.
	Full bool `json:"full,omitempty"`
	// Draining is set while the member drains client connections before it stops. A draining member is never
	// InTime.
	Draining bool `json:"draining,omitempty"`
	// InTime is set if writes would still complete promptly if they depended on this member. Only such
	// members count towards Quorum.Spare.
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

// ProbeRequest is the body of POST /cluster/probe. It has no fields.
type ProbeRequest struct{}

// Probed is the response to POST /cluster/probe.
type Probed struct {
	// Unconfirmed names the members that should have stored the probe entry, but did not in time.
	Unconfirmed []string `json:"unconfirmed"`
}
