package api

import "fmt"

// Values of Trouble.Condition, in addition to ConditionSlow and ConditionStuck.
const (
	TroubleDiskFull  = "disk_full"
	TroubleUnsteady  = "unsteady" // it or its links keep failing
	TroubleLinks     = "links"    // it is to blame for bad links
	TroubleBehind    = "behind"   // it lacks entries that are five seconds old
	TroubleNoClients = "connections_full"
	TroubleSilent    = "silent" // a peer receives nothing from it, although the connection is open
)

// Trouble is the start or end of a member's latest incident, according to its own assessment. Its peers
// record it too, so that the event survives a restart of the member.
type Trouble struct {
	// Number counts the condition changes since the member started, beginning at 1.
	Number uint64 `json:"number"`
	// Condition is the condition that began or, if Over is set, the worst one during the incident.
	Condition string `json:"condition"`
	// Stage is where the member is slow or stuck, and TookMS is that stage's latency.
	Stage  string  `json:"stage,omitempty"`
	TookMS float64 `json:"took_ms,omitempty"`
	// Peers are the ids of some of the members at the other ends of its bad links.
	Peers []string `json:"peers,omitempty"`

	// Over is set once the member has recovered. DurationMS is then the length of the incident, and Times is
	// how often the condition occurred during it.
	Over       bool  `json:"over,omitempty"`
	DurationMS int64 `json:"duration_ms,omitempty"`
	Times      int   `json:"times,omitempty"`
	// Several is set if the incident included other problems than Condition.
	Several bool `json:"several,omitempty"`
	// CalmMS is how long the member had been healthy when the incident was declared over.
	CalmMS int64 `json:"calm_ms,omitempty"`
}

// StageText describes a member that is slow or stuck at stage with a latency of ms, as in "slow: syncing its
// disk takes 812 ms".
func StageText(condition, stage string, ms float64) string {
	work := map[string]string{
		StageForward: "forwarding a write", StageSync: "syncing its disk", StageReplicate: "replicating a write", StageApply: "applying a write",
	}[stage]

	if condition == ConditionStuck {
		return fmt.Sprintf("stuck: %s has taken %.0f s so far", work, ms/1000)
	}
	return fmt.Sprintf("slow: %s takes %.0f ms", work, ms)
}
