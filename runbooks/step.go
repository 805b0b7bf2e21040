package runbooks

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// Step is one action, and what must hold before the next step begins.
type Step struct {
	Name    string   // for people and for JUnit: without measured values, so that two runs have the same steps
	Command string   // as an operator types it; empty: the step only waits
	Until   []string // conditions, which must hold at the same time
	Writes  uint64   // so many more writes of clients must then be acknowledged
	Within  time.Duration
	// AnyRate makes Writes a test that writes go on, and not of their rate. If Within is over after fewer of them, one more is enough.
	AnyRate bool
	// Hold is how long the drill goes on unchanged after all that. It does not count towards Within.
	Hold time.Duration
	// Undo is a command that reverses the step. If the step has begun, it runs after the last step, however the run ends.
	Undo string
	// Retry repeats a Command or an Undo that fails, as long as Within allows.
	Retry bool
	// Kind says what the step does to the cluster; empty: that is derived from Command.
	Kind Kind
	// Stops is the member that the step stops or prepares for a stop. Run.Drain drains it first.
	Stops string

	// Late returns the step as it is run, from the status when it begins; nil: it is run as it was planned.
	Late func(api.Status) (Step, error)

	// Do is an action that has no command line; nil: there is none. Its errors are those of Run.Command.
	Do func(context.Context) error

	// optional is set for a step that a drill has added for its probes, and that the cluster may refuse. The drill then goes on.
	optional bool
	// namesRoles is set if the command was planned for the leader or the followers at the start of the drill.
	namesRoles bool
	// spreads is set for a step after which the clients write through all members again.
	spreads bool
	// restarted is the member that the step restarts, if it may come back with an empty data directory.
	restarted memberIdentity
}

// Kind is the part that a step has in a drill. Steps that only wait or check have none.
type Kind string

// The kinds of steps.
const (
	KindFault  Kind = "fault"  // it disturbs the cluster
	KindRepair Kind = "repair" // it ends faults
	KindLimit  Kind = "limit"  // one of Limits, judged
	KindProbe  Kind = "probe"  // a Probe, judged
	KindLoad   Kind = "load"   // the Load, judged
)

// kind takes every command for a fault that is not known to be something else.
func (s Step) kind() Kind {
	if s.Kind != "" || s.Command == "" {
		return s.Kind
	}
	begins := func(verbs ...string) bool {
		return slices.ContainsFunc(verbs, func(verb string) bool { return strings.HasPrefix(s.Command+" ", "tidalctl "+verb+" ") })
	}
	switch {
	case begins("heal", "faults start", "faults resume"):
		return KindRepair
	case begins("wait", "verify", "status", "doctor"):
		return ""
	}
	return KindFault
}

// Runbook is a procedure.
type Runbook struct {
	Name string // "leader-loss"
	Goal string // one sentence, in the imperative
	When string // to use it, or something else

	// Runs is the command that runs the steps; empty: an operator does, with the page.
	Runs string

	// Drill: clients write during the steps, and every member must count what was acknowledged.
	Drill bool
	// Sharded: they also write to a sharded collection if the cluster has no shards yet.
	Sharded bool
	// Items is how many items are written to the sharded collection before the steps. They are audited like the clients' writes.
	Items int
	// DeletesData: the steps delete copies of shards, so a shard that is unavailable in the end has lost its writes.
	DeletesData bool
	// Fault is how long a fault of the steps can last if no command ends it. 0: they cause none.
	Fault time.Duration

	// Limits, Load and Probes are independent of the faults of the steps. The commands may have the placeholders of a File.
	Limits Limits
	Load   Load
	Probes []Probe
	// StartWithin is how long the first step waits for each probe to pass once; 0 means DefaultStartWithin.
	StartWithin time.Duration
	// Linearizable: more clients overwrite and read items, and their history must be linearizable.
	Linearizable bool
	// Local is the cluster that --local starts for the drill.
	Local Local
	// Dir is the working directory of the commands of the steps; empty: that of the process.
	Dir string

	// Plan returns the steps for a cluster. It changes nothing: pages and dry runs show its result.
	Plan func(api.Status, Args) ([]Step, error)

	// rounds returns the steps that bring the fault of Plan to the other members; nil: there are none.
	rounds func(api.Status, Args) ([]Step, error)
}

// Steps returns the steps that a run carries out: those of Plan and, for a drill, its hold and the rounds for its probes.
func (b Runbook) Steps(s api.Status, a Args) ([]Step, error) {
	a.Hold = b.Hold(a.Hold)
	a.forProbes = b.FaultForProbes()
	steps, err := b.Plan(s, a)
	if err != nil || !b.Drill {
		return steps, err
	}

	steps = withHold(steps, a.Hold)
	if b.rounds == nil || len(b.Probes) == 0 {
		return steps, nil
	}
	rounds, err := b.rounds(s, a)
	return append(steps, rounds...), err
}

// Args are what the operator adds.
type Args struct {
	// Restart returns the command that restarts a member.
	Restart func(api.Region) string
	// RestartWaits says that this command returns only after the old process has ended, as systemctl does. The steps then
	// need no number of a start, which a page cannot know.
	RestartWaits bool
	// Down is how long the command of Restart keeps a member down on purpose. It is added to the time limit of its step.
	Down    time.Duration
	Version string // that members must run after it; empty: any
	// Only has the members that a rolling restart restarts; nil: all.
	Only []string

	// Hold is how long a drill goes on after its last step, before its faults are ended; 0: as its steps say.
	Hold time.Duration
	// forProbes is Runbook.FaultForProbes.
	forProbes time.Duration

	// TLS says that the members serve HTTPS, for the placeholders of their URLs.
	TLS bool

	Index uint64 // of the backup that the cluster began with, for the drill restore
	Disks Disks  // of the cluster, for the drill replace-disks
	// Mistake is the client of the drill restore-to-a-moment.
	Mistake *Mistake
	// Loss has the collections of the drill restore-a-collection.
	Loss *Loss

	// What follows is for runbooks that no command runs: Start and Stop return what starts and stops tidald on the machine
	// of a member, New names members to add.
	Start func(name, flags string) string
	Stop  func(name string) string
	New   []string
}
