package api

import "fmt"

// The conditions of a Trouble beside ConditionSlow and ConditionStuck.
const (
	TroubleDiskFull  = "disk_full"
	TroubleUnsteady  = "unsteady" // it or its links keep failing
	TroubleLinks     = "links"    // it is to blame for bad links
	TroubleBehind    = "behind"   // it lacks entries that are five seconds old
	TroubleNoClients = "connections_full"
	TroubleSilent    = "silent" // a peer hears nothing from it, although its connection is open
)

// Trouble is the latest change of a member's condition, by its own judgement. Its peers record it too, so that the event outlasts a
// restart of the member.
type Trouble struct {
	// Number counts the changes since the member has started, from 1.
	Number uint64 `json:"number"`
	// Condition is what has begun or, if Over is set, the worst that there was.
	Condition string `json:"condition"`
	// Stage and TookMS say where the member is slow or stuck.
	Stage  string  `json:"stage,omitempty"`
	TookMS float64 `json:"took_ms,omitempty"`
	// Peers are the ids of some of the members at the other ends of its bad links.
	Peers []string `json:"peers,omitempty"`

	// Over is set once the member is well again. It was in trouble for DurationMS, in which that came so many Times.
	Over       bool  `json:"over,omitempty"`
	DurationMS int64 `json:"duration_ms,omitempty"`
	Times      int   `json:"times,omitempty"`
}

// StageText says how a member is that is slow or stuck at a stage, which takes ms: "slow: a sync of its disk takes 812 ms".
func StageText(condition, stage string, ms float64) string {
	work := map[string]string{
		StageForward: "forwarding a write", StageSync: "syncing its disk", StageReplicate: "replicating a write", StageApply: "applying a write",
	}[stage]

	if condition == ConditionStuck {
		return fmt.Sprintf("stuck: %s has taken %.0f s so far", work, ms/1000)
	}
	return fmt.Sprintf("slow: %s takes %.0f ms", work, ms)
}
