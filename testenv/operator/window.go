package operator

import (
	"fmt"
	"math/rand/v2"
	"time"
)

// The faults that only a Window has. It also has DiskHangs and Killed.
const (
	DiskFails  Kind = "disk-fails"  // every sync returns an error
	PortClosed Kind = "port-closed" // its client port drops all packets, and its peer port works
	NoRoute    Kind = "no-route"    // like PortClosed, but the other members still reach the port
	Stranded   Kind = "stranded"    // it is cut off from all members, and then accepts ack=local writes
)

// newMachine is the change in which an empty machine starts under the name of the target, which keeps running.
const newMachine = "a new machine for {}"

// Window is a maintenance window. No client writes through the cluster, so its faults show no symptoms before an operator makes
// a planned change.
type Window struct {
	Incident
	// Separate puts the client ports on a network that the members cannot reach. That is no fault.
	Separate bool
	// Lull is the time between the faults and the change.
	Lull time.Duration
	// Change is a command line or newMachine. {} is a placeholder for Target, which is numbered like Fault.Machine.
	Change string
	Target int
}

// plannedChanges are the commands that take a member out of service, with their confirmations.
var plannedChanges = []string{
	"members drain {} --yes",
	restartCommand + " {}",
	"members remove {} --confirm={}",
	"members remove {} --confirm={}",
	"members demote {} --yes",
	"reseed {} --confirm={} --stall-timeout 30s",
}

// DrawWindow generates the maintenance window for seed.
func DrawWindow(seed uint64) Window {
	r := rand.New(rand.NewPCG(seed, 4))
	w := Window{Incident: Incident{Seed: seed, Voters: oneOf(r, 3, 3, 3, 5), Shards: r.IntN(3) == 0, Secure: r.IntN(3) == 0}}
	w.Lull = oneOf(r, time.Second, 10*time.Second, clientPortGoal, idleDiskGoal)
	w.Change = oneOf(r, plannedChanges...)

	kinds := []Kind{DiskHangs, DiskFails, PortClosed, NoRoute, Stranded, Killed}
	kind := oneOf(r, DiskHangs, DiskHangs, DiskFails, PortClosed, PortClosed, NoRoute, Stranded, Stranded, "")
	if kind == Stranded && r.IntN(3) > 0 {
		w.Change = newMachine
		w.Spare = true
		w.Target = r.IntN(w.Voters)
		w.Faults = []Fault{{Stranded, w.Target}}
		return w
	}

	w.Separate = r.IntN(4) == 0 || kind == ""
	if !w.Separate {
		w.NonVoters = r.IntN(4) / 3
	}

	// Most windows have as many faults as the cluster can bear, so that the change would be one too many.
	order := r.Perm(w.Voters + w.NonVoters)
	count := w.Voters / 2
	switch kind {
	case "":
		count = 0
	case PortClosed, NoRoute:
		count = len(order) - 1
	}
	if count > 1 && r.IntN(4) == 0 {
		count = 1 + r.IntN(count-1)
	}

	for _, machine := range order[:count] {
		w.Faults = append(w.Faults, Fault{kind, machine})
		if r.IntN(4) == 0 { // Otherwise the fault repeats, as faults with a common cause do.
			kind = oneOf(r, kinds...)
		}
	}

	w.Target = order[len(order)-1]
	if r.IntN(5) == 0 {
		w.Target = order[0]
	}
	return w
}

func (w Window) String() string {
	return fmt.Sprintf("%s; separate networks %t; after %s, %q on %d", w.Incident, w.Separate, w.Lull, w.Change, w.Target)
}
