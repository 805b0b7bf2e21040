package drill

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/pflag"

	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/runbooks"
	"github.com/tidaldb/tidal/runbooks/random"
)

// randomOptions holds the random drill's flags, and the drill generated from them.
type randomOptions struct {
	Seed uint64
	For  time.Duration

	drawn *runbooks.File // nil unless the random drill was selected
}

// randomDrill describes the random drill for listings. It has no steps until they are generated.
func randomDrill() runbooks.Runbook {
	return runbooks.Runbook{Name: random.Name, Goal: random.Goal, Runs: "tidalctl drill run random --local"}
}

func (r *randomOptions) addRandomFlags(flags *pflag.FlagSet) {
	flags.Uint64Var(&r.Seed, "seed", 0, "`number` that seeds the random drill")
	flags.DurationVar(&r.For, "for", time.Minute, "`duration` of the random drill")
}

// chooseRandom generates the random drill if args selects it, and otherwise returns nil.
func (o *drillOptions) chooseRandom(args []string) ([]runbooks.Runbook, error) {
	bad := func(format string, args ...any) ([]runbooks.Runbook, error) {
		return nil, kit.BadArgument(fmt.Sprintf(format, args...), randomDrill().Runs+" --seed 1 --for 10m")
	}
	named := !o.script && slices.Contains(args, random.Name)
	switch flag := o.firstGiven("seed", "for"); {
	case !named && flag != "":
		return bad("%s applies to the random drill; use --hold to extend the faults of other drills", flag)
	case !named:
		return nil, nil
	case len(args) > 1:
		return bad("random chooses its own cluster: run it alone")
	case !o.Local:
		return bad("random kills members and deletes their data, so it needs --local")
	case o.For <= 0 || o.For > random.MaxLength:
		return bad("--for %s: expected a positive duration of at most %.0fh", o.For, random.MaxLength.Hours())
	case o.Members < random.MinMembers || o.Members > runbooks.MaxLocalMembers:
		return bad("--members %d: expected %d to %d for random", o.Members, random.MinMembers, runbooks.MaxLocalMembers)
	case o.NonVoters < 0 || o.NonVoters > runbooks.MaxLocalNonVoters:
		return bad("--non-voters %d: expected 0 to %d", o.NonVoters, runbooks.MaxLocalNonVoters)
	}
	if !o.given.Changed("seed") {
		o.Seed = rand.Uint64N(1_000_000)
	}
	cluster := random.Cluster(o.Seed)
	if o.given.Changed("members") {
		cluster.Members = o.Members
	}
	if o.given.Changed("non-voters") {
		cluster.NonVoters = o.NonVoters
	}
	cluster.Security = runbooks.SecurityOf(o.firstGiven("load", "probe") == "") // These commands may use plain HTTP.

	draw := random.Draw
	if len(o.Probes) > 0 {
		draw = random.DrawForProbes
		o.Probe.NeedsWrites = true // An incident may break quorum.
	}
	o.drawn = new(draw(o.Seed, cluster, o.For))
	return []runbooks.Runbook{o.drawn.Runbook()}, nil
}

// keepDrawn saves a random drill that did not pass as a drill file, including anything that the flags added.
func (o *drillOptions) keepDrawn(d runbooks.Runbook, r runbooks.Report) error {
	if o.drawn == nil || r.Verdict == runbooks.Pass || r.Verdict == runbooks.Aborted {
		return nil
	}
	file := random.Reached(*o.drawn, r)
	file.Local, file.Limits, file.Load, file.Probes = d.Local, d.Limits, d.Load.Command, d.Probes
	file.StartWithin = d.StartWithin
	path := filepath.Join(cmp.Or(o.Report, o.JUnit), file.Name+".yaml")
	if err := os.WriteFile(path, file.Marshal(), 0o644); err != nil {
		return err
	}
	o.f.Note("To run these faults again: tidalctl drill run --local " + path)
	return nil
}
