package api

import (
	"strings"
	"time"
)

// ShortestOutage is how long the cluster must be unable to commit for that to count as an outage. It is longer
// than an ordinary election.
const ShortestOutage = 3 * time.Second

// The causes of an outage.
const (
	OutageNoMajority  = "no_majority" // too many voters were unreachable
	OutageNoLeader    = "no_leader"   // a majority was connected, but had no leader
	OutageDiskFull    = "disk_full"   // the leader or too many voters were out of disk space
	OutageStorage     = "storage"     // the leader's or too many voters' disks were hanging
	OutageReplication = "replication" // the leader's entries did not reach a majority
	OutageFrozen      = "frozen"      // the members' processes were suspended
	OutageRestart     = "restart"     // the members were down
	OutageTimeouts    = "timeouts"    // the cluster committed too slowly, so most writes timed out
)

// Outage is a period of more than ShortestOutage in which the cluster could not commit writes.
type Outage struct {
	StartedAt  time.Time `json:"started_at"`
	DurationMS int64     `json:"duration_ms"`
	// UpperBound is set if no running member saw the outage begin, so it may have begun after StartedAt.
	UpperBound bool `json:"upper_bound"`
	// Cause is empty if it is unknown. Members lists the unreachable voters, or those with hanging disks.
	Cause   string   `json:"cause"`
	Members []string `json:"members"`
}

// Duration returns how long the outage lasted, or has lasted so far.
func (o Outage) Duration() time.Duration { return time.Duration(o.DurationMS) * time.Millisecond }

// EndedAt returns when the outage ended or, if it is ongoing, when it was last observed.
func (o Outage) EndedAt() time.Time { return o.StartedAt.Add(o.Duration()) }

// Why describes the outage's cause, or returns "" if it is unknown.
func (o Outage) Why() string {
	members := strings.Join(o.Members, ", ")
	switch o.Cause {
	case OutageNoMajority:
		return "no quorum without " + members
	case OutageNoLeader:
		return "no leader could be elected"
	case OutageDiskFull:
		return "out of disk space"
	case OutageStorage:
		return "storage hung on " + members
	case OutageReplication:
		return "the leader could not replicate to a quorum"
	case OutageFrozen:
		return "members were frozen"
	case OutageRestart:
		return "members were down"
	case OutageTimeouts:
		return "most writes timed out"
	}
	return o.Cause
}

// CommitMark identifies the latest moment at which the cluster is known to have been able to commit. The leader
// creates marks, and all members gossip them.
type CommitMark struct {
	// Term and ClockMS, a reading of that term's leader's monotonic clock, put marks in order.
	Term    uint64 `json:"term"`
	ClockMS int64  `json:"clock_ms"`
	// AgeMS is the time since that moment. Unlike a timestamp, it does not depend on synchronized clocks.
	AgeMS int64 `json:"age_ms"`
	// Final is set if the leader saw commits stop. Otherwise they may have continued after the mark was sent.
	Final bool `json:"final,omitempty"`
	// Indirect is set if the mark was read from disk, or stands in for a leader that runs an earlier version.
	Indirect bool `json:"indirect,omitempty"`
	// Cause and Members explain why there is no later mark, as in Outage.
	Cause   string   `json:"cause,omitempty"`
	Members []string `json:"members,omitempty"`
}

// Availability is a member's contribution to measuring outages.
type Availability struct {
	// Starting is set until the member has loaded its stored mark.
	Starting bool `json:"starting,omitempty"`
	// Mark is nil if the member has none yet.
	Mark *CommitMark `json:"mark,omitempty"`
	// Ended is an outage that has just ended. Every member records it, so that it survives the leader's loss.
	Ended *Outage `json:"ended,omitempty"`
}
