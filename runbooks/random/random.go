// Package random draws drills: sequences of incidents on a local cluster, as files that ask for the check of linearizability.
//
// An incident is one to three faults, a hold, and the cure that the verdict advises for these faults: start, resume, heal, and wait.
// The faults are those of package faults, as in testenv/operator. No incident loses more than one disk, and the cluster is healthy
// before the next one, so a correct cluster never needs `recover`, which may lose acknowledged writes.
//
// Callers: `drill run random`.
package random

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/runbooks"
	"github.com/tidaldb/tidal/runbooks/faults"
)

const (
	// Name is that of the drill on the command line. A file that was drawn has its seed in its name too.
	Name = "random"
	Goal = "Show that reads and writes stay linearizable under seeded random faults"

	// MinMembers is the least number of voters that outlives a lost disk.
	MinMembers = 3
	// MaxLength keeps a file below the number of steps that runbooks.ParseFile accepts.
	MaxLength = 2 * time.Hour
)

const (
	// longestPause is the limit of the pause of writes. An incident may stop all writes, but not for this long.
	longestPause = time.Minute
	// recoverWithin leaves a member the time to fetch all its shards on a busy machine.
	recoverWithin = 3 * time.Minute
	// overhead is about how long an incident takes beside its holds, and diskOverhead how much longer if it loses a disk.
	overhead     = time.Second
	diskOverhead = 13 * time.Second
	// One in sickOneIn incidents has a sick member.
	sickOneIn = 4
)

// Cluster returns the cluster of a seed.
func Cluster(seed uint64) runbooks.Local {
	d := drawing{source: rand.NewPCG(seed, 0)}
	return runbooks.Local{Members: []int{3, 3, 5}[d.below(3)], NonVoters: d.below(3) / 2}
}

// Draw returns the drill of a seed on a cluster of MinMembers to runbooks.MaxLocalMembers voters. It has as many incidents as take
// about length, and at least one. A shorter drill is the beginning of a longer one.
func Draw(seed uint64, local runbooks.Local, length time.Duration) runbooks.File {
	// Sicknesses have their own generator, so that the other incidents of a seed do not depend on them.
	outages := rand.NewPCG(seed, 1)
	sicknesses := rand.NewPCG(seed, 2)

	var d drawing
	d.members = local.Names()
	d.voters = d.members[:local.Members]
	for d.number == 0 || d.took < length {
		d.source = sicknesses
		if d.below(sickOneIn) == 0 {
			d.incident(d.sickness)
		} else {
			d.source = outages
			d.incident(d.outage)
		}
	}
	return runbooks.File{
		Name: fmt.Sprintf("%s-%d", Name, seed), Goal: Goal, Local: local, Linearizable: true,
		Limits: runbooks.Limits{Pause: longestPause}, Steps: d.steps,
	}
}

// DrawForProbes is Draw for a drill with probes. It adds an incident for each member, in which only that member is killed: the drawn
// faults may spare the member on which an application depends, or reach it only while the cluster takes no writes anyway. The run
// prolongs these incidents as far as the probes need.
func DrawForProbes(seed uint64, local runbooks.Local, length time.Duration) runbooks.File {
	f := Draw(seed, local, length)
	d := drawing{steps: f.Steps}
	for _, s := range f.Steps {
		if s.Writes > 0 {
			d.number++
		}
	}

	for _, m := range local.Names() {
		d.number++
		d.part = 0
		d.run(m+" is killed, for the probes", "faults kill %s", m)
		d.run("start "+m, "faults start %s", m)
		d.awaitRecovery()
	}
	f.Steps = d.steps
	return f
}

// Reached returns a drawn file without the incidents that a run of it has not begun. The first one always stays.
func Reached(f runbooks.File, r runbooks.Report) runbooks.File {
	ran := map[string]bool{}
	for _, s := range r.Steps {
		ran[s.Name] = s.Verdict != runbooks.Skipped
	}
	for i := 1; i < len(f.Steps); i++ {
		if cured := f.Steps[i-1].Writes > 0; cured && !ran[f.Steps[i].Name] {
			f.Steps = f.Steps[:i]
		}
	}
	return f
}

// drawing is a drill that is being drawn.
type drawing struct {
	source          *rand.PCG
	voters, members []string

	steps  []runbooks.Step
	number int           // of the last incident, from 1
	part   int           // of its last step, from 1
	took   time.Duration // an estimate for all steps
}

// below returns a number from 0 to n-1. It uses the generator alone, whose sequence does not change with the version of Go.
func (d *drawing) below(n int) int { return int(d.source.Uint64() >> 1 % uint64(n)) }

func (d *drawing) oneOf(names []string) string { return names[d.below(len(names))] }

// run adds a step with a command of tidalctl. The members may rightly fail a request just after a fault, so it is repeated. An action
// on a process is not: a member that crashes when it starts has a bug.
func (d *drawing) run(name, format string, args ...any) {
	command := fmt.Sprintf(format, args...)
	d.add(runbooks.Step{Name: name, Command: "tidalctl " + command, Retry: !strings.HasPrefix(command, "faults ")})
}

func (d *drawing) add(s runbooks.Step) {
	d.part++
	s.Name = fmt.Sprintf("%d.%d %s", d.number, d.part, s.Name)
	d.steps = append(d.steps, s)
}

// hold lets a time from least to most pass after the last step.
func (d *drawing) hold(least, most time.Duration) {
	const grain = 100 * time.Millisecond
	hold := least + grain*time.Duration(d.below(int((most-least)/grain)+1))
	d.steps[len(d.steps)-1].Hold += hold
	d.took += hold
}

// incident adds the steps of one incident. suffer adds its faults and their cure.
func (d *drawing) incident(suffer func(leader string)) {
	d.number, d.part, d.took = d.number+1, 0, d.took+overhead
	// The transfer is a fault of its own, and it makes the faults hit the same roles in every run.
	leader := d.oneOf(d.voters)
	d.run(leader+" takes the lead", "promote %s --yes", leader)

	suffer(leader)
	d.awaitRecovery()
}

// awaitRecovery adds the last step of an incident.
func (d *drawing) awaitRecovery() {
	d.add(runbooks.Step{Name: "the cluster recovers", Until: []string{"healthy"}, Writes: 20, Within: recoverWithin})
}

// outage adds one to three faults of the network and of processes.
func (d *drawing) outage(leader string) {
	table := faults.Of(faults.Network, faults.Process)
	losesDisk := func(row int) bool { return table[row].Kind == faults.DiskLost }
	rows := []int{d.below(len(table))}
	for range d.below(3) {
		next := rows[len(rows)-1] // Faults with a common cause repeat.
		if d.below(3) > 0 || losesDisk(next) {
			next = d.below(len(table))
		}
		if !losesDisk(next) || !slices.ContainsFunc(rows, losesDisk) {
			rows = append(rows, next)
		}
	}
	slices.Sort(rows) // Those of the network come first, because all members must respond to `tidalctl partition`.

	needs := map[string][]string{} // the members by their cure
	unharmed := slices.Clone(d.members)
	for i, row := range rows {
		if i > 0 && row != rows[i-1] {
			d.hold(0, 1500*time.Millisecond)
		}
		m := d.victim(unharmed, leader)
		unharmed = slices.DeleteFunc(unharmed, func(name string) bool { return name == m })
		f := table[row]
		d.fault(f, m)
		needs[f.Cure] = append(needs[f.Cure], m)
	}
	d.hold(500*time.Millisecond, 7*time.Second) // Some outlast an election, and then the wait of a request for a majority.

	for _, cure := range []string{"resume", "start"} {
		for _, m := range needs[cure] {
			d.run(cure+" "+m, "faults %s %s", cure, m)
		}
	}
	if table[rows[0]].Class == faults.Network {
		d.run("heal the network", "heal --all")
	}
}

// sickness adds a sick member. Sometimes another member is killed too, so that writes may depend on the sick one.
func (d *drawing) sickness(leader string) {
	table := faults.Of(faults.Sickness)
	sick := d.victim(d.members, leader)
	d.fault(table[d.below(len(table))], sick)
	d.hold(3*time.Second, 15*time.Second) // Some outlast the handover of a slow leader, and a second crash.

	if d.below(3) == 0 {
		other := d.other(sick)
		d.run(other+" is killed", "faults kill %s", other)
		d.hold(500*time.Millisecond, 5*time.Second)
		d.run("start "+other, "faults start %s", other)
	}
	d.run("heal "+sick, "heal --all")
}

// victim draws one of the candidates. It prefers the leader, because most bugs need a change of the leader.
func (d *drawing) victim(candidates []string, leader string) string {
	m := d.oneOf(candidates)
	if d.below(3) == 0 && slices.Contains(candidates, leader) {
		return leader
	}
	return m
}

// other draws a member that is not m.
func (d *drawing) other(m string) string {
	return d.members[(slices.Index(d.members, m)+1+d.below(len(d.members)-1))%len(d.members)]
}

// fault adds the step that causes a fault on the member m.
func (d *drawing) fault(f faults.Fault, m string) {
	name := m + " " + f.Does
	switch f.Class {
	case faults.Network:
		d.partition(f.Kind, name, m)
	case faults.Process:
		d.run(name, "faults %s %s", f.Command, m)
	case faults.Sickness:
		d.run(name, "faults %s %s --for 5m", f.Command, m)
	}
	if f.Kind == faults.DiskLost {
		d.took += diskOverhead
	}
}

// partition is fault for the class faults.Network.
func (d *drawing) partition(kind faults.Kind, name, m string) {
	cut := func(name, how string) {
		d.run(name, "partition --isolate %s --for 5m --confirm=%[1]s%s", m, how)
	}
	switch kind {
	case faults.Isolated:
		cut(name, "")
	case faults.Deaf:
		cut(name, " --one-way=in")
	case faults.Mute:
		cut(name, " --one-way=out")
	case faults.Delayed:
		delay := []string{"50ms", "200ms", "800ms"}[d.below(3)]
		cut(name+" by "+delay, " --delay "+delay)
	case faults.LinkCut:
		sides := []string{m, d.other(m)}
		d.run("the link between "+strings.Join(sides, " and ")+" is cut", "partition --split %s --for 5m --confirm=%[1]s", strings.Join(sides, "/"))
	}
}
