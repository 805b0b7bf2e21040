package drill

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/runbooks"
)

// overrides holds the flags that override or extend a drill's definition.
type overrides struct {
	given *pflag.FlagSet

	Hold               time.Duration
	Load               string
	Probes             []string
	Probe              runbooks.Probe // settings shared by all Probes
	Members, NonVoters int
	Secure             bool
	StartWithin        time.Duration
}

// limitNames are the limits that have a flag --max-NAME.
func limitNames() []string { return []string{"pause", "p99", "failed"} }

func (v *overrides) addFlags(cmd *cobra.Command) {
	flags := cmd.Flags()
	v.given = flags
	flags.DurationVar(&v.Hold, "hold", 0, "extra `time` to hold the faults at the end")
	flags.String("max-pause", "", "longest `time` without writes (default 10s)")
	flags.String("max-p99", "", "limit on the p99 write `time`")
	flags.String("max-failed", "", "`share` of writes that may fail, such as 1%")
	flags.StringVar(&v.Load, "load", "", "`command` that runs during the whole drill")
	flags.StringArrayVar(&v.Probes, "probe", nil, "`command` that must keep passing (repeatable)")
	flags.DurationVar(&v.Probe.Every, "probe-every", time.Second, "`time` between runs of a --probe")
	flags.DurationVar(&v.Probe.MayFailFor, "probe-may-fail-for", 0, "`time` for which a --probe may fail")
	flags.DurationVar(&v.StartWithin, "start-within", runbooks.DefaultStartWithin, "`time` for probes to first pass")
	flags.IntVar(&v.Members, "members", localNodes, "`number` of voters, for --local")
	flags.IntVar(&v.NonVoters, "non-voters", 0, "`number` of non-voters, for --local")
	flags.BoolVar(&v.Secure, "secure", false, "use TLS and keys, for --local")
}

// firstGiven returns the first of flags that was set on the command line, or an empty string.
func (v *overrides) firstGiven(flags ...string) string {
	if i := slices.IndexFunc(flags, v.given.Changed); i >= 0 {
		return "--" + flags[i]
	}
	return ""
}

// checkOverrides rejects invalid values, and flags that would have no effect.
func (o *drillOptions) checkOverrides() error {
	d := o.Drills[0]
	restores := d.Runs == runbooks.Restore().Runs
	fixed := restores || slices.Contains([]string{runbooks.Scale().Runs, runbooks.RestoreToMoment().Runs, runbooks.RestoreCollection().Runs}, d.Runs)
	shape := o.firstGiven("members", "non-voters", "secure")
	if shape == "" && !restores {
		shape = o.firstGiven("backup")
	}
	limit, probing := o.firstGiven("max-pause", "max-p99", "max-failed"), o.firstGiven("probe-every", "probe-may-fail-for")
	var why string
	switch {
	case o.Hold < 0:
		why = fmt.Sprintf("--hold %s: expected a positive duration", o.Hold)
	case o.StartWithin < runbooks.MinStartWithin:
		why = fmt.Sprintf("--start-within %s: expected at least %s", o.StartWithin, runbooks.MinStartWithin)
	case o.Probe.Every < 10*time.Millisecond:
		why = fmt.Sprintf("--probe-every %s: expected at least 10ms", o.Probe.Every)
	case o.Probe.MayFailFor < 0:
		why = fmt.Sprintf("--probe-may-fail-for %s: expected a positive duration", o.Probe.MayFailFor)
	case probing != "" && len(o.Probes) == 0:
		why = probing + " applies to --probe; for probes in a file, use the keys every and may_fail_for"
	case o.Members < 1 || o.Members > runbooks.MaxLocalMembers:
		why = fmt.Sprintf("--members %d: expected 1 to %d", o.Members, runbooks.MaxLocalMembers)
	case o.NonVoters < 0 || o.NonVoters > runbooks.MaxLocalNonVoters:
		why = fmt.Sprintf("--non-voters %d: expected 0 to %d", o.NonVoters, runbooks.MaxLocalNonVoters)
	case shape != "" && fixed:
		why = d.Name + " chooses its own cluster, so it does not take " + shape
	case shape != "" && !o.Local:
		why = shape + " describes the cluster that a drill starts, so it needs --local"
	case limit != "" && d.Runs == runbooks.RestoreToMoment().Runs:
		why = d.Name + " does not measure its client, so it does not take " + limit
	case slices.ContainsFunc(o.Probes, func(p string) bool { return strings.TrimSpace(p) == "" }):
		why = "--probe is empty: expected a command"
	default:
		return o.checkFlagCommands()
	}
	return kit.BadArgument(why, "tidalctl drill run --help")
}

func (o *drillOptions) checkFlagCommands() error {
	for i, line := range append([]string{o.Load}, o.Probes...) {
		sample, err := runbooks.Sample(line)
		if err == nil && line != "" {
			err = o.checkCommand(sample)
		}
		if err != nil {
			return kit.BadArgument([]string{"--load", "--probe"}[min(i, 1)] + ": " + err.Error())
		}
	}
	return nil
}

// override applies the flags to a drill.
func (o *drillOptions) override(d *runbooks.Runbook) error {
	for _, name := range limitNames() {
		flag := o.given.Lookup("max-" + name)
		if !flag.Changed {
			continue
		}
		if err := d.Limits.Set(name, flag.Value.String()); err != nil {
			return kit.BadArgument(fmt.Sprintf("--%s %q: %v", flag.Name, flag.Value, err))
		}
	}
	if o.given.Changed("load") {
		d.Load = runbooks.Load{Command: o.Load}
	}
	for _, line := range o.Probes {
		p := o.Probe
		p.Command = line
		d.Probes = append(d.Probes, p)
	}
	if o.given.Changed("start-within") {
		d.StartWithin = o.StartWithin
	}
	if o.given.Changed("secure") {
		d.Local.Security = runbooks.SecurityOf(o.Secure)
	}
	if o.given.Changed("members") {
		d.Local.Members = o.Members
	}
	if o.given.Changed("non-voters") {
		d.Local.NonVoters = o.NonVoters
	}
	if o.given.Changed("backup") {
		d.Local.Backup = o.Backup
	}
	return nil
}
