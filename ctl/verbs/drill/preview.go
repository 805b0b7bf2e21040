package drill

import (
	"context"
	"strings"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/data/staging"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/runs"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks"
	"github.com/tidaldb/tidal/runbooks/harm"
)

// confirm asks before drills run on the operator's cluster. --yes skips the question, but not the warnings.
func (o *drillOptions) confirm(ctx context.Context, c *client.Client) error {
	err := o.f.Confirm(ctx, o.Yes, "Run this?", func(ctx context.Context) []string {
		health, checks := o.outlook(ctx, c)
		lines := []string{health}
		for _, d := range o.Drills {
			lines = append(lines, d.Name+": "+d.Goal)
			lines = append(lines, commandsOf(o.files[d.Name])...)
		}
		return append(lines, checkLines(checks)...)
	})

	if err == nil && o.Yes {
		_, checks := o.outlook(ctx, c)
		o.tell(runs.Warnings(checks...))
	}
	return err
}

// outlook returns the health of the operator's cluster, and the harm that the drills would do to it.
func (o *drillOptions) outlook(ctx context.Context, c *client.Client) (health string, checks []api.Check) {
	s, _, err := c.ProbedStatus(ctx)
	if err != nil {
		return "The cluster did not respond", []api.Check{warning(api.CheckQuorum, unknownHarm)}
	}
	for _, d := range o.Drills {
		checks = append(checks, o.harmOf(d, recovered(s))...)
	}
	return kit.HealthLine(s), checks
}

// preview is the dry run of the drills.
func (o *drillOptions) preview(ctx context.Context) ([]api.Check, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	names := strings.Join(kit.NamesOf(o.Drills, func(d runbooks.Runbook) string { return d.Name }), ", ")
	if restores := o.Drills[0].Runs == runbooks.Restore().Runs; restores || o.Local {
		does := kit.Effect("a cluster would be started on this machine for %s, and removed afterwards", names)
		if restores {
			_, l, err := o.findBackup(ctx, o.Backup)
			if err != nil {
				return nil, err
			}
			data := l.Backup.Short()
			if target := pinned(l); target.NeedsLog() {
				data += " and the log up to " + target.String()
			}
			does = kit.Effect("a member would be started on this machine with the backup %s, and removed afterwards", data)
		}
		exe, err := staging.FindTidald()
		checks := []api.Check{kit.Passed("tidald", "the program is %s", exe)}
		if o.Local {
			left := o.findRemains(ctx, nil)
			defer left.close()
			checks = append(checks, left.checks()...)
		}
		for _, d := range o.Drills {
			checks = append(checks, o.localCommandChecks(d)...)
			checks = append(checks, o.localHarmOf(d)...)
			if d.Local.Backup != "" && !restores && err == nil {
				_, _, err = o.findBackup(ctx, d.Local.Backup)
			}
		}
		return append(checks, does), err
	}
	return o.previewOnCluster(ctx, names)
}

// localCommandChecks lists the commands of a file that would run on a local cluster.
func (o *drillOptions) localCommandChecks(d runbooks.Runbook) (checks []api.Check) {
	file, ok := o.files[d.Name]
	if !ok {
		return nil
	}
	s := localStatus(d.Local)
	steps, _ := o.plan(d, s) // localHarmOf reports the error.
	_, harmful := o.forecast(d, s, steps)

	list := func(part runbooks.File, warn bool) {
		for i, line := range commandsOf(part) {
			checks = append(checks, api.Check{Code: d.Name, OK: true, Warning: warn && i == 0, Detail: strings.TrimSpace(line)})
		}
	}
	list(runbooks.File{Load: file.Load, Probes: file.Probes}, false)
	for i := range file.Steps {
		list(runbooks.File{Steps: file.Steps[i : i+1]}, i < len(harmful) && harmful[i])
	}
	return checks
}

func (o *drillOptions) previewOnCluster(ctx context.Context, names string) ([]api.Check, error) {
	on, err := o.connect()
	if err != nil {
		return nil, err
	}
	s, _, err := on.client.ProbedStatus(ctx)
	if err != nil {
		return nil, err
	}
	left := o.findRemains(ctx, on)
	defer left.close()

	health := runs.HealthCheck(s)
	if !health.OK && len(left.undos()) > 0 { // The drill would undo the likely cause first, and then wait for a healthy cluster.
		checks := append(left.checks(), warning(health.Code, health.Detail))
		for _, d := range o.Drills {
			checks = append(checks, o.harmOf(d, recovered(s))...)
		}
		return append(checks, kit.Effect("that would be undone, and %s would run if the cluster is healthy then", names)), nil
	}

	checks := append(left.checks(), health)
	if !health.OK {
		return checks, nil
	}
	for _, d := range o.Drills {
		steps, err := o.plan(d, s)
		if err != nil {
			checks = append(checks, api.Check{Code: d.Name, Detail: err.Error()})
			continue
		}
		effects := func(line string) []harm.Effect { return effectsOf(o.f, line, memberNames(s)) }
		if why := runbooks.DrainInTheWay(s, steps, effects); why != "" {
			checks = append(checks, api.Check{Code: api.CheckDrained, Detail: why})
		}
		outlook, harmful := o.forecast(d, s, steps)
		checks = append(checks, stepChecks(ctx, on, d.Name, steps, harmful)...)
		checks = append(checks, outlook...)
	}
	return kit.WithEffect(checks, kit.AllPass(checks), "%s would run while clients write to the collection __drill", names), nil
}

// stepChecks lists the steps of a drill. Only the members can tell whether they would accept the first one.
func stepChecks(ctx context.Context, on *stage, drill string, steps []runbooks.Step, harmful []bool) (checks []api.Check) {
	for i, step := range steps {
		check := kit.Passed(drill, "%s", step.Name)
		check.Warning = harmful[i]
		if step.Undo != "" {
			check.Detail += "; undo: " + strings.TrimSpace(step.Undo)
		}

		// Later steps depend on what the first has done. Other commands may have no dry run.
		if args, plain := runs.TidalctlArgs(step.Command); plain && i == 0 && (args[0] == "partition" || args[0] == "reseed") {
			if err := on.Own(ctx, append(args, "--dry-run")); err != nil {
				check.OK = false
				check.Detail = step.Name + ": " + err.Error()
			}
		}
		checks = append(checks, check)
	}
	return checks
}
