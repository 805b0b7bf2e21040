// Package random generates seeded random drills: sequences of incidents on a local cluster, with the
// linearizability check enabled.
//
// An incident consists of one to three faults from package faults, a hold, and the recovery that the verdict
// would advise: start, resume, heal and wait. No incident destroys more than one disk, and the cluster is
// healthy before the next one starts, so a correct cluster never needs `recover`, which may lose acknowledged
// writes.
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
	// Name is the drill's name on the command line. Generated drills append their seed to it.
	Name = "random"
	Goal = "Show that reads and writes stay linearizable under seeded random faults"

	// MinMembers is the smallest number of voters that can survive the loss of a disk.
	MinMembers = 3
	// MaxLength keeps a file below the number of steps that runbooks.ParseFile accepts.
	MaxLength = 2 * time.Hour
)

const (
	// longestPause is the write pause limit. An incident may stop all writes, but not for this long.
	longestPause = time.Minute
	// recoverWithin gives a member enough time to fetch all its shards on a busy machine.
	recoverWithin = 3 * time.Minute
	// overhead estimates an incident's duration, excluding holds. diskOverhead is added if it destroys a
	// disk.
	overhead     = time.Second
	diskOverhead = 13 * time.Second
	// One in sickOneIn incidents is a grey failure.
	sickOneIn = 4
)

// Cluster derives a cluster size from seed.
func Cluster(seed uint64) runbooks.Local {
	d := drawing{source: rand.NewPCG(seed, 0)}
	return runbooks.Local{Members: []int{3, 3, 5}[d.below(3)], NonVoters: d.below(3) / 2}
}

// Draw generates the drill for seed. local must have between MinMembers and runbooks.MaxLocalMembers voters.
// The drill contains enough incidents to last about length, and at least one. For a given seed, a shorter
// drill is a prefix of a longer one.
func Draw(seed uint64, local runbooks.Local, length time.Duration) runbooks.File {
	// Grey failures use a separate generator, so that a seed's other incidents do not depend on them.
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

// DrawForProbes is like Draw, but appends one incident per member that kills only that member. Random faults
// alone might miss the member that an application depends on, or hit it only while the cluster is unavailable
// anyway. The run extends these incidents for as long as the probes need.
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

// Reached trims the generated drill f to the incidents that run r started. The first incident is always kept.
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

// drawing holds the state of a drill that is being generated.
type drawing struct {
	source          *rand.PCG
	voters, members []string

	steps  []runbooks.Step
	number int           // current incident, 1-based
	part   int           // current step within the incident, 1-based
	took   time.Duration // estimated total duration
}

// below returns a number in [0, n). It uses the raw PCG output, which is stable across Go versions.
func (d *drawing) below(n int) int { return int(d.source.Uint64() >> 1 % uint64(n)) }

func (d *drawing) oneOf(names []string) string { return names[d.below(len(names))] }

// run adds a step that runs a tidalctl command. Requests are retried, because they may legitimately fail just
// after a fault. Process actions are not, because a member that crashes on startup has a bug.
func (d *drawing) run(name, format string, args ...any) {
	command := fmt.Sprintf(format, args...)
	d.add(runbooks.Step{Name: name, Command: "tidalctl " + command, Retry: !strings.HasPrefix(command, "faults ")})
}

func (d *drawing) add(s runbooks.Step) {
	d.part++
	s.Name = fmt.Sprintf("%d.%d %s", d.number, d.part, s.Name)
	d.steps = append(d.steps, s)
}

// hold adds a random hold between least and most to the last step.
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

// outage adds one to three network or process faults.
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
	slices.Sort(rows) // Network faults come first, because `tidalctl partition` needs all members to respond.

	needs := map[string][]string{} // members, keyed by the command that revives them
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
	d.hold(500*time.Millisecond, 7*time.Second) // Some holds outlast an election plus a request's quorum timeout.

	for _, cure := range []string{"resume", "start"} {
		for _, m := range needs[cure] {
			d.run(cure+" "+m, "faults %s %s", cure, m)
		}
	}
	if table[rows[0]].Class == faults.Network {
		d.run("heal the network", "heal --all")
	}
}

// sickness adds a grey failure. Sometimes it also kills another member, so that writes may depend on the
// degraded one.
func (d *drawing) sickness(leader string) {
	table := faults.Of(faults.Sickness)
	sick := d.victim(d.members, leader)
	d.fault(table[d.below(len(table))], sick)
	d.hold(3*time.Second, 15*time.Second) // Some holds outlast a slow leader's transfer, or a second crash.

	if d.below(3) == 0 {
		other := d.other(sick)
		d.run(other+" is killed", "faults kill %s", other)
		d.hold(500*time.Millisecond, 5*time.Second)
		d.run("start "+other, "faults start %s", other)
	}
	d.run("heal "+sick, "heal --all")
}

// victim picks one of candidates at random. It favours the leader, because most bugs need a leader change.
func (d *drawing) victim(candidates []string, leader string) string {
	m := d.oneOf(candidates)
	if d.below(3) == 0 && slices.Contains(candidates, leader) {
		return leader
	}
	return m
}

// other picks a random member other than m.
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

// partition adds the step that injects a network fault of the given kind into m.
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
