package drill

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/output"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/local"
	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks"
	"github.com/tidaldb/tidal/tui/words"
)

type drillOptions struct {
	f *kit.Factory

	Drills  []runbooks.Runbook
	Local   bool
	JUnit   string // a directory; empty: none
	Report  string // likewise
	Restart string // the command that restarts a member
	Backup  string // STORE or STORE@TARGET; empty: for restore, the store of the context
	Keys    stores.Keys
	Yes     bool
	overrides
	randomOptions

	script bool                     // the drill is a command after "--"
	files  map[string]runbooks.File // of the drills that come from one, by their names
}

// NewDrillCmd makes "tidalctl drill".
func NewDrillCmd(f *kit.Factory) *cobra.Command {
	return ctl.WithDefaultVerb(kit.Noun(&cobra.Command{
		Use:     "drill",
		Short:   "Practise failures while clients write",
		Example: "  tidalctl drill list\n  tidalctl drill run all --local",
	}, newDrillListCmd(f), newDrillShowCmd(f), newDrillRunCmd(f)), "run")
}

func newDrillRunCmd(f *kit.Factory) *cobra.Command {
	f.Prints("drill", "Drills and their steps: drill run.", drillAnswer{})
	o := &drillOptions{f: f}
	var list strings.Builder
	names := []cobra.Completion{cobra.CompletionWithDesc("all", "All of them, one after the other")}
	for _, d := range append(runbooks.Drills(), drillsAlone()...) {
		fmt.Fprintf(&list, "  %-20s %s\n", d.Name, strings.TrimPrefix(d.Goal, "Show that "))
		names = append(names, cobra.CompletionWithDesc(d.Name, d.Goal))
	}
	cmd := &cobra.Command{
		Use:   "run (NAME... | FILE... | all | -- COMMAND [ARGUMENT...])",
		Short: "Run drills, or a file or a command of your own, while clients write",
		Long: `Run drills, or a file or a command of your own, while clients write. Each drill shows that:

` + list.String() + `
A drill starts when the cluster is healthy. Clients then write to the collection "__drill"
and, if there are shards, to "__drill-sharded". No change feed or export has their writes.
In the end, all faults are ended, and every member must have each acknowledged write.

scale-3-5-3 is not one of all: it needs --local, and starts two more members.

replace-disks is not one of all: it needs --local. It kills each member in turn, empties
its data directory, starts it again, and waits for its /readyz alone, as Kubernetes does.
It deletes nothing but the directories of the cluster that it has started, in $TMPDIR.

restore is not one of all: it starts a member on this machine, in $TMPDIR, with the newest
backup of --backup or of the context. The member compares every file and the digest of its
data with the backup before it serves. STORE@TIME, @index=N and @latest apply the log too.

restore-to-a-moment is not one of all: it needs --local. It follows the log into a store
in $TMPDIR, deletes items, and restores a second cluster to the second before that.

restore-a-collection is not one of all: it needs --local. It deletes a replicated and a
sharded collection, and restores them from a store in $TMPDIR while clients write to others.

random is not one of all: it needs --local. It draws kills, pauses, lost disks, partitions and
transfers of leadership from --seed, and checks what its clients read and wrote with Porcupine.
If it does not pass, it writes its faults to random-SEED.yaml, which runs like any FILE.

A FILE has steps, a load, probes and limits of your own; see "tidalctl drill show --help".
Your own command is a drill with one step, which must exit with 0. Commands find the cluster
in TIDALCTL_ENDPOINTS, and can use tidalctl. With --local, "tidalctl faults" kills, pauses
and empties its members.

A drill fails if it exceeds a limit. Without one, writes may pause for 10s; the drills that
are not one of all have no such default. Flags replace what a file says; --probe adds to it.

The members end the faults of the built-in drills after 20s and --hold, also if tidalctl is
killed, and refuse faults that would cost the majority. They need drills.enabled: true.

--timeout replaces the time limit of each step.

Exit 0: passed. 20: failed. 21: it could not be judged, for example because the cluster
was not healthy. 22: stopped. 23: faults may remain; the message says until when.`,
		Example: `  tidalctl drill run all --local --junit out/
  tidalctl drill run leader-loss --hold 30s --max-pause 2s
  tidalctl drill run checkout.yaml --local --members 5
  tidalctl drill run random --local --seed 1 --for 10m --report out/
  tidalctl drill run replace-disks --local
  tidalctl drill run restore --backup /backups/orders
  tidalctl drill run restore-to-a-moment --local
  tidalctl drill run restore-a-collection --local
  tidalctl drill run --local -- ./pull-the-plug.sh`,
		Annotations:       ctl.ImpactFault.Annotation(),
		Args:              cobra.ArbitraryArgs,
		ValidArgsFunction: cobra.FixedCompletions(names, cobra.ShellCompDirectiveDefault),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.choose(args, cmd.ArgsLenAtDash()); err != nil {
				return err
			}
			return runDrills(cmd.Context(), o)
		},
	}
	flags := cmd.Flags()
	flags.BoolVar(&o.Local, "local", false, "start a cluster on this machine for the drills")
	flags.StringVar(&o.JUnit, "junit", "", "write a JUnit file for each drill into this `directory`")
	flags.StringVar(&o.Report, "report", "", "write JUnit, a Markdown summary and an HTML page for each drill into this `directory`")
	o.addRandomFlags(flags)
	flags.StringVar(&o.Restart, "exec", "", "`command` that restarts a member, for rolling-restart; see \"tidalctl rolling restart --help\"")
	o.Keys.AddIdentity(cmd)
	flags.StringVar(&o.Backup, "backup", "", "`store` of the backup to restore, or STORE@ID, @TIME, @index=N or @latest; for restore and --local")
	o.addFlags(cmd)
	flags.BoolVar(&o.Yes, "yes", false, "do not ask for a confirmation")
	kit.CompleteFlag(cmd, "backup", stores.CompleteBackup(f))
	kit.FlagFiles(cmd, "junit")
	kit.FlagFiles(cmd, "report")
	ctl.Offer(cmd,
		ctl.Action{On: "drill", Rank: 10, Title: "Run the drill {}", Args: "{}"},
		ctl.Action{On: "operation", Rank: 10, Title: "Run a drill", Args: " "},
	)
	return f.WithPreview(cmd, func(ctx context.Context, args []string) ([]api.Check, error) {
		if err := o.choose(args, cmd.ArgsLenAtDash()); err != nil {
			return nil, err
		}
		return o.preview(ctx)
	})
}

// choose sets the drills that the arguments name, as the flags change them.
func (o *drillOptions) choose(args []string, dash int) (err error) {
	o.script, o.files = dash == 0, map[string]runbooks.File{}
	o.Drills, err = o.chooseRandom(args)
	if o.Drills == nil && err == nil {
		o.Drills, err = o.chooseDrills(args, dash)
	}
	if err != nil {
		return err
	}
	for i := range o.Drills {
		if err := o.override(&o.Drills[i]); err != nil {
			return err
		}
		if err := o.checkMembers(o.Drills[i]); err != nil {
			return err
		}
	}
	return o.checkOverrides()
}

// chooseDrills returns the drills that the arguments name. dash is the number of arguments before "--"; -1: there is
// no "--".
func (o *drillOptions) chooseDrills(args []string, dash int) ([]runbooks.Runbook, error) {
	drills, restore, scale, disks := runbooks.Drills(), runbooks.Restore(), runbooks.Scale(), runbooks.ReplaceDisks()
	moment, collection := runbooks.RestoreToMoment(), runbooks.RestoreCollection()
	names := []string{"all", restore.Name, moment.Name, collection.Name, scale.Name, disks.Name, runbooks.SlowLeader().Name, randomDrill().Name}
	for _, d := range drills {
		names = append(names, d.Name)
	}
	switch {
	case dash == 0 && len(args) > 0:
		return []runbooks.Runbook{runbooks.Script(filepath.Base(args[0]), quote(args))}, nil
	case dash > 0 || len(args) == 0:
		return nil, kit.BadArgument("expected names or files of drills, or all, or -- and a command; the drills are "+strings.Join(names[1:], ", "), "tidalctl drill run leader-loss", "tidalctl drill run --help")
	case slices.Equal(args, []string{"all"}):
		return drills, nil
	}
	for _, alone := range []struct {
		runbooks.Runbook
		why string
	}{
		{runbooks.SlowLeader(), "needs a cluster with TLS and keys"},
		{moment, "starts a second cluster"},
		{collection, "deletes collections"},
		{disks, "replaces the members"},
		{scale, "changes the members"},
		{restore, "starts a cluster of its own"},
	} {
		if !slices.Contains(args, alone.Name) {
			continue
		}
		if len(args) > 1 {
			return nil, kit.BadArgument(alone.Name+" "+alone.why+": run it alone", alone.Runs)
		}
		return []runbooks.Runbook{alone.Runbook}, nil
	}
	var chosen []runbooks.Runbook
	for _, name := range args {
		i := slices.IndexFunc(drills, func(d runbooks.Runbook) bool { return d.Name == name })
		var next runbooks.Runbook
		switch {
		case i >= 0:
			next = drills[i]
		case isFile(name):
			file, err := o.readFile(name)
			if err != nil {
				return nil, err
			}
			next, o.files[file.Name] = file.Runbook(), file
		default:
			return nil, ctl.Failed("no drill was run", &ctl.NotFoundError{Kind: "drill", Name: name, Nearest: api.Nearest(name, names), Try: []string{"tidalctl drill run --help"}})
		}
		if slices.ContainsFunc(chosen, func(d runbooks.Runbook) bool { return d.Name == next.Name }) {
			return nil, kit.BadArgument("the drill " + next.Name + " is named twice")
		}
		chosen = append(chosen, next)
	}
	return chosen, nil
}

// quote makes a command line of arguments for a shell.
func quote(args []string) string {
	quoted := make([]string, len(args))
	for i, a := range args {
		quoted[i] = "'" + strings.ReplaceAll(a, "'", `'\''`) + "'"
	}
	return strings.Join(quoted, " ")
}

// check refuses drills that lack a flag.
func (o *drillOptions) check() error {
	switch d := o.Drills[0]; {
	case o.Local:
	case d.Runs == runbooks.Scale().Runs:
		return kit.BadArgument("scale-3-5-3 starts and removes members, so it needs --local", d.Runs)
	case d.Runs == runbooks.RestoreToMoment().Runs:
		return kit.BadArgument(d.Name+" deletes items and starts a second cluster, so it needs --local", d.Runs, "tidalctl drill run restore --backup /backups/orders@latest")
	case d.Runs == runbooks.RestoreCollection().Runs:
		return kit.BadArgument(d.Name+" deletes collections, so it needs --local", d.Runs)
	case d.Runs == runbooks.SlowLeader().Runs:
		return kit.BadArgument(d.Name+" slows the disk of a member, so it needs --local", d.Runs)
	case d.DeletesData:
		return kit.BadArgument(d.Name+" deletes the data of members, so it needs --local", d.Runs)
	case o.Restart == "" && slices.ContainsFunc(o.Drills, func(d runbooks.Runbook) bool { return d.Runs == "tidalctl drill run rolling-restart" }):
		return kit.BadArgument("rolling-restart needs --exec, the command that restarts a member; or --local", "tidalctl drill run rolling-restart --exec 'ssh {host} systemctl restart tidald'")
	}
	return nil
}

func runDrills(ctx context.Context, o *drillOptions) error {
	const notDone = "no drill was run"
	if err := o.check(); err != nil {
		return ctl.Failed(notDone, err)
	}
	if err := o.makeReportDirs(); err != nil {
		return ctl.Failed(notDone, err)
	}
	if o.Drills[0].Runs == runbooks.Restore().Runs {
		report, err := o.restore(ctx, o.Drills[0])
		if err != nil {
			return ctl.Failed(notDone, err)
		}
		return o.finish(drillAnswer{[]runbooks.Report{report}}, o.keep(report))
	}
	s, err := o.firstStage(ctx)
	if err != nil {
		return ctl.Failed(notDone, err)
	}
	defer func() { s.stop() }()
	if runs := o.Drills[0].Runs; runs == runbooks.RestoreToMoment().Runs || runs == runbooks.RestoreCollection().Runs {
		report, err := o.runWithArchive(ctx, s)
		if err != nil {
			return ctl.Failed(notDone, err)
		}
		return o.finish(drillAnswer{[]runbooks.Report{report}}, o.keep(report))
	}
	var a drillAnswer
	for i, d := range o.Drills {
		if o.Local && i > 0 && d.Local != o.Drills[i-1].Local {
			s.stop()
			s, err = o.startLocal(ctx, d)
			if err != nil {
				return ctl.Failed(d.Name+" and the drills after it were not run", err)
			}
		}
		o.begin(d)
		report := kit.DoDrill(ctx, s.newRun(d))
		a.Drills = append(a.Drills, report)
		if err := o.keep(report); err != nil {
			return err
		}
		if report.Verdict == runbooks.Aborted || report.Verdict == runbooks.FaultsRemain {
			break
		}
	}
	return o.finish(a, nil)
}

// firstStage starts the cluster of the first drill, or has the operator confirm the drills on theirs.
func (o *drillOptions) firstStage(ctx context.Context) (*stage, error) {
	if o.Local {
		return o.startLocal(ctx, o.Drills[0])
	}
	s, err := o.connect()
	if err != nil {
		return nil, err
	}
	return s, o.f.Confirm(ctx, o.Yes, "Run this?", o.summary(s.client))
}

// begin writes the line above the steps of a drill.
func (o *drillOptions) begin(d runbooks.Runbook) { o.f.Note(d.Name + ": " + d.Goal) }

// finish prints what came of the drills. kept is what came of their files.
func (o *drillOptions) finish(a drillAnswer, kept error) error {
	if kept != nil {
		return kept
	}
	if err := o.f.Printer().Print(drillDocument(a)); err != nil {
		return err
	}
	return a.exit()
}

func (o *drillOptions) summary(c *client.Client) ctl.Summary {
	return func(ctx context.Context) []string {
		lines := []string{"The cluster did not respond"}
		if s, _, err := c.Status(ctx); err == nil {
			lines[0] = kit.HealthLine(s)
		}
		for _, d := range o.Drills {
			lines = append(append(lines, d.Name+": "+d.Goal), commandsOf(o.files[d.Name])...)
		}
		return lines
	}
}

// drillAnswer is what drill run prints.
type drillAnswer struct {
	Drills []runbooks.Report `json:"drills"`
}

// exit is that of the worst drill.
func (a drillAnswer) exit() error {
	worst := slices.MaxFunc(a.Drills, func(a, b runbooks.Report) int { return a.Verdict.Compare(b.Verdict) })
	switch worst.Verdict {
	case runbooks.Pass:
		return nil
	case runbooks.FaultsRemain:
		return ctl.Failed("faults of "+worst.Name+" may remain", &ctl.FaultsRemainError{Until: *worst.FaultsUntil, Why: []string{worst.Steps[worst.Decisive()].Detail}})
	}
	return kit.ExitWith(worst.Verdict.Exit())
}

func drillDocument(a drillAnswer) output.Document {
	return output.Document{Kind: "drill", Value: a, Names: kit.NamesOf(a.Drills, func(d runbooks.Report) string { return d.Name }), View: func(bool) output.View {
		t := kit.Table("drill", "verdict", "took>", "writes>", "lost>", "unknown>", "pause>", "decided by")
		for _, d := range a.Drills {
			row := []string{d.Name, string(d.Verdict), kit.Age(d.TookMS), "-", "-", "-", "-", ""}
			if w := d.Writes; w != nil {
				copy(row[3:], []string{words.Count(w.Acknowledged), words.Count(w.Lost), words.Count(w.Unknown), kit.Age(w.LongestPauseMS)})
			}
			if d.Verdict != runbooks.Pass {
				row[7] = d.Steps[d.Decisive()].Name
			}
			kit.AddRow(&t, row...)
		}
		return output.View{Sections: []output.Section{t}}
	}}
}

// preview plans the drills, and has the members check those of their steps that are commands of tidalctl.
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
		exe, err := local.FindTidald()
		checks := []api.Check{kit.Passed("tidald", "the program is %s", exe)}
		for _, d := range o.Drills {
			for _, line := range commandsOf(o.files[d.Name]) {
				checks = append(checks, kit.Passed(d.Name, "%s", strings.TrimSpace(line)))
			}
			if d.Local.Backup != "" && !restores && err == nil {
				_, _, err = o.findBackup(ctx, d.Local.Backup)
			}
		}
		return append(checks, does), err
	}
	endpoints, _, err := o.f.Target()
	if err != nil {
		return nil, err
	}
	c, err := o.f.Client(0)
	if err != nil {
		return nil, err
	}
	s, _, err := c.Status(ctx)
	if err != nil {
		return nil, err
	}
	checks := []api.Check{healthCheck(s)}
	if !kit.AllPass(checks) {
		return checks, nil
	}
	for _, d := range o.Drills {
		steps, err := d.Plan(s, runbooks.Args{Restart: fillIn(o.Restart), Hold: o.Hold})
		if err != nil {
			checks = append(checks, api.Check{Code: d.Name, Detail: err.Error()})
			continue
		}
		for i, step := range steps {
			check := kit.Passed(d.Name, "%s", step.Name)
			// Later steps depend on what the first has done. Other commands may have no dry run.
			if args, plain := tidalctlArgs(step.Command); plain && i == 0 && (args[0] == "partition" || args[0] == "reseed") {
				if err := (shell{f: o.f, endpoints: endpoints}).own(ctx, append(args, "--dry-run")); err != nil {
					check.OK, check.Detail = false, step.Name+": "+err.Error()
				}
			}
			checks = append(checks, check)
		}
	}
	return kit.WithEffect(checks, kit.AllPass(checks), "%s would run while clients write to the collection __drill", names), nil
}
