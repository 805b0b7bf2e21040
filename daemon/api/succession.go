package api

// The reasons for a change of leader.
const (
	SuccessionElection  = "election"  // there was no leader, and the new one won an election
	SuccessionCommand   = "command"   // an operator asked for the transfer
	SuccessionDrain     = "drain"     // likewise, in order to drain the previous leader
	SuccessionRemoval   = "removal"   // the previous leader was being removed or replaced
	SuccessionDemotion  = "demotion"  // the previous leader was becoming a non-voter
	SuccessionShutdown  = "shutdown"  // the previous leader was shutting down
	SuccessionReseed    = "reseed"    // the previous leader needed new data, which a leader cannot get
	SuccessionUnhealthy = "unhealthy" // the previous leader was unhealthy
	SuccessionTransfer  = "transfer"  // the previous leader ran a version that gives no reason for a transfer
)

// DrainOperationPrefix begins the id of a promote operation whose purpose is to drain the leader.
const DrainOperationPrefix = "drain-"

// Succession is the reason why a member became the leader, as recorded by the member that decided it. The zero value
// means that the reason is unknown.
type Succession struct {
	Reason string `json:"reason"`
	// Former is the id of the leader that transferred leadership. It is 0 after an election.
	Former uint64 `json:"former,omitempty"`
	// Op is the id of the operation that asked for the transfer, if any.
	Op string `json:"op,omitempty"`
	// Cause is what was wrong with an unhealthy leader, as in the metric tidal_member_handovers_total.
	Cause string `json:"cause,omitempty"`
}
