// Package faults defines the faults that a drill can inject into a member, their severities, and the
// injection mechanisms that need no privileges. Tidal's advice is tested against the same faults, so users
// rehearse the situations that it was tested in.
package faults

import (
	"fmt"
	"slices"
	"time"
)

// Kind is the name of a fault.
type Kind string

// The kinds.
const (
	Isolated  Kind = "isolated"
	Deaf      Kind = "deaf"
	Mute      Kind = "mute"
	LinkCut   Kind = "link-cut"
	Delayed   Kind = "delayed"
	Killed    Kind = "killed"
	Paused    Kind = "paused"
	Restarted Kind = "restarted"
	DiskLost  Kind = "disk-lost"
	SlowSyncs Kind = "slow-syncs"
	DiskHangs Kind = "disk-hangs"
	ThinLink  Kind = "thin-link"
	Starved   Kind = "starved"
	CrashLoop Kind = "crash-loop"
)

// Parameters of the grey failures (class Sickness).
const (
	// SlowSyncTime is the added fsync latency. It is below the one-second threshold at which a leader
	// transfers leadership immediately.
	SlowSyncTime = 800 * time.Millisecond
	// ThinBytesPerSecond limits each direction of each connection.
	ThinBytesPerSecond = 16 << 10

	// A starved process runs for StarvedRun, and is then paused for StarvedPause, which is less than the default election timeout.
	StarvedPause = 600 * time.Millisecond
	StarvedRun   = 2 * StarvedPause

	// A member in a crash loop runs for CrashInterval, and is then down for CrashDownTime.
	CrashInterval = 8 * time.Second
	CrashDownTime = 2 * time.Second
)

// Class says how a fault is caused and how it ends.
type Class int

// The classes.
const (
	// Network faults are caused by `tidalctl partition`. They end at a set time, or with `tidalctl heal`.
	Network Class = iota + 1
	// Process faults are single actions on a member of a local cluster.
	Process
	// A Sickness is a grey failure: a member of a local cluster stays alive but performs badly. It ends in
	// the same way as a Network fault.
	Sickness
)

// Fault describes one kind of fault.
type Fault struct {
	Kind  Kind
	Class Class
	// Command is the `tidalctl faults` subcommand that injects the fault. It is empty for Network faults.
	Command string
	// Cure is the `tidalctl faults` subcommand that ends the fault, if it needs one.
	Cure string
	// Counts means that the member keeps acknowledging entries, however slowly, so it still counts towards
	// quorum and as a shard replica.
	Counts bool
	// Does completes a sentence whose subject is the member.
	Does string
	// Severity is a clause that says how bad a Sickness is.
	Severity string
}

// All returns every fault. Seeded drills select faults by index, so add new ones at the end.
func All() []Fault {
	return []Fault{
		{Kind: Isolated, Class: Network, Does: "is cut off"},
		{Kind: Deaf, Class: Network, Does: "receives nothing"},
		{Kind: Mute, Class: Network, Does: "can send nothing"},
		{Kind: LinkCut, Class: Network, Counts: true, Does: "is cut off from one member"},
		{Kind: Delayed, Class: Network, Counts: true, Does: "is delayed"},

		{Kind: Killed, Class: Process, Command: "kill", Cure: "start", Does: "is killed"},
		{Kind: Paused, Class: Process, Command: "pause", Cure: "resume", Does: "is paused"},
		{Kind: Restarted, Class: Process, Command: "restart", Does: "restarts"},
		{Kind: DiskLost, Class: Process, Command: "empty", Does: "loses its disk"},

		{
			Kind: SlowSyncs, Class: Sickness, Command: "slow-disk", Counts: true, Does: "has a slow disk",
			Severity: fmt.Sprintf("each fsync takes %s longer", SlowSyncTime),
		},
		{
			Kind: DiskHangs, Class: Sickness, Command: "hang-disk", Does: "has a hanging disk",
			Severity: "every fsync hangs",
		},
		{
			Kind: ThinLink, Class: Sickness, Command: "thin-link", Counts: true, Does: "has a thin link",
			Severity: fmt.Sprintf("each connection to another member is limited to %d KiB/s each way", ThinBytesPerSecond>>10),
		},
		{
			Kind: Starved, Class: Sickness, Command: "starve", Counts: true, Does: "is starved of CPU time",
			Severity: fmt.Sprintf("the process is paused for %s of every %s", StarvedPause, StarvedPause+StarvedRun),
		},
		{
			Kind: CrashLoop, Class: Sickness, Command: "crash-loop", Does: "is in a crash loop",
			Severity: fmt.Sprintf("the process is killed, is down for %s, runs for %s, and so on", CrashDownTime, CrashInterval),
		},
	}
}

// Of returns the faults in the given classes, in the same order as All.
func Of(classes ...Class) []Fault {
	return slices.DeleteFunc(All(), func(f Fault) bool { return !slices.Contains(classes, f.Class) })
}

// ByCommand returns the fault that a `tidalctl faults` subcommand injects. It returns false for other
// subcommands, such as start.
func ByCommand(command string) (Fault, bool) {
	for _, f := range Of(Process, Sickness) {
		if f.Command == command {
			return f, true
		}
	}
	return Fault{}, false
}
