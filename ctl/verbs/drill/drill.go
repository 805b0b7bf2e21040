package drill

import (
	"context"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks"
)

type drillOptions struct {
	f *kit.Factory

	Drills  []runbooks.Runbook
	Local   bool
	JUnit   string // optional directory for JUnit files
	Report  string // optional directory for all reports
	Restart string // the command that restarts a member
	Backup  string // STORE or STORE@TARGET; the restore drill defaults to the context's store
	Keys    stores.Keys
	Yes     bool
	overrides
	randomOptions

	script bool                     // the drill is a command after "--"
	files  map[string]runbooks.File // the parsed drill files, by drill name

	evidence []exhibit // collected from the most recent drill
}

// NewDrillCmd makes "tidalctl drill".
func NewDrillCmd(f *kit.Factory) *cobra.Command {
	return ctl.WithDefaultVerb(kit.Noun(&cobra.Command{
		Use:     "drill",
		Short:   "Run failure drills (chaos tests) under write load",
		Long:    drillHelp(),
		Example: "  tidalctl drill list\n  tidalctl drill run all --local",
	}, newDrillListCmd(f), newDrillShowCmd(f), newDrillRunCmd(f), newDrillUndoCmd(f)), "run")
}

func newDrillRunCmd(f *kit.Factory) *cobra.Command {
	f.Prints("drill", "Drills and their steps: drill run.", drillAnswer{})
	o := &drillOptions{f: f}
	names := []cobra.Completion{cobra.CompletionWithDesc("all", "Run the standard drills one at a time")}
	for _, d := range append(runbooks.Drills(), drillsAlone()...) {
		names = append(names, cobra.CompletionWithDesc(d.Name, d.Goal))
	}
	cmd := &cobra.Command{
		Use:   "run (NAME... | FILE... | all | -- COMMAND [ARG...])",
		Short: "Run built-in or custom drills under write load",
		Long: `Run built-in drills, or your own file or command, under write load. A drill
stops when a limit is exceeded or a probe fails, undoes its steps, and checks
for lost writes. See "tidalctl drill --help" and "tidalctl drill show --help".

Exit 0: pass. 20: fail. 21: inconclusive. 22: stopped. 23: faults may remain.`,
		Example: `  tidalctl drill run all --local --report out/
  tidalctl drill run leader-loss --hold 30s --max-pause 2s
  tidalctl drill run checkout.yaml --dry-run
  tidalctl drill run --local -- ./pull-the-plug.sh`,
		Annotations:       ctl.ImpactFault.Annotation(),
		Args:              cobra.ArbitraryArgs,
		ValidArgsFunction: cobra.FixedCompletions(names, cobra.ShellCompDirectiveDefault),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.choose(args, cmd.ArgsLenAtDash()); err != nil {
				o.removeReportsOf(args, cmd.ArgsLenAtDash())
				return err
			}
			return runDrills(cmd.Context(), o)
		},
	}
	flags := cmd.Flags()
	flags.BoolVar(&o.Local, "local", false, "start a cluster on this machine")
	flags.StringVar(&o.JUnit, "junit", "", "write JUnit files into this `directory`")
	flags.StringVar(&o.Report, "report", "", "`directory` for JUnit, Markdown, HTML and logs")
	o.addRandomFlags(flags)
	flags.StringVar(&o.Restart, "exec", "", "`command` that restarts a member")
	o.Keys.AddIdentity(cmd)
	flags.StringVar(&o.Backup, "backup", "", "`store` to restore, or STORE@ID, @TIME, @index=N")
	o.addFlags(cmd)
	flags.BoolVar(&o.Yes, "yes", false, "do not ask for confirmation")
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

// choose selects the drills named in args, and applies the flags to them.
func (o *drillOptions) choose(args []string, dash int) (err error) {
	if o.Local {
		o.f.Detach()
	}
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

// chooseDrills returns the drills named in args. dash is the number of arguments before "--", or -1 if there
// is no "--".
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
		return nil, kit.BadArgument("expected drill names, drill files, all, or -- followed by a command; the drills are "+strings.Join(names[1:], ", "), "tidalctl drill run leader-loss", "tidalctl drill run --help")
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
			return nil, ctl.Failed("no drill was run", &cmderr.NotFoundError{Kind: "drill", Name: name, Nearest: api.Nearest(name, names), Try: []string{"tidalctl drill run --help"}})
		}
		if slices.ContainsFunc(chosen, func(d runbooks.Runbook) bool { return d.Name == next.Name }) {
			return nil, kit.BadArgument("the drill " + next.Name + " is named twice")
		}
		chosen = append(chosen, next)
	}
	return chosen, nil
}

// quote joins args into a command line for any POSIX sh. An argument may be a script of several lines, which
// words.Quote and mvdan.cc/sh can only write in Bash's $'...' form.
func quote(args []string) string {
	quoted := make([]string, len(args))
	for i, a := range args {
		quoted[i] = "'" + strings.ReplaceAll(a, "'", `'\''`) + "'"
	}
	return strings.Join(quoted, " ")
}

// check returns an error if a drill needs a flag that was not given.
func (o *drillOptions) check() error {
	switch d := o.Drills[0]; {
	case o.Local:
	case d.Runs == runbooks.Scale().Runs:
		return kit.BadArgument("scale-3-5-3 starts and removes members, so it needs --local", d.Runs)
	case d.Runs == runbooks.RestoreToMoment().Runs:
		return kit.BadArgument(d.Name+" deletes items and starts a second cluster, so it needs --local", d.Runs, "tidalctl drill run restore --backup /backups/orders")
	case d.Runs == runbooks.RestoreCollection().Runs:
		return kit.BadArgument(d.Name+" deletes collections, so it needs --local", d.Runs)
	case d.Runs == runbooks.SlowLeader().Runs:
		return kit.BadArgument(d.Name+" slows the disk of a member, so it needs --local", d.Runs)
	case d.DeletesData:
		return kit.BadArgument(d.Name+" deletes the data of members, so it needs --local", d.Runs)
	case o.Restart == "" && slices.ContainsFunc(o.Drills, func(d runbooks.Runbook) bool { return d.Runs == "tidalctl drill run rolling-restart" }):
		return kit.BadArgument("rolling-restart needs --exec, the command that restarts a member; or --local", "tidalctl drill run rolling-restart --exec 'ssh -t {host} sudo systemctl restart tidald'")
	}
	return nil
}

func runDrills(ctx context.Context, o *drillOptions) error {
	const notDone = "no drill was run"
	o.removeEarlierReports()
	if err := o.check(); err != nil {
		return ctl.Failed(notDone, err)
	}
	if err := o.makeReportDirs(); err != nil {
		return ctl.Failed(notDone, err)
	}
	ctx, release := outliveTerminal(ctx)
	defer release()
	defer o.outlastInterruptions()()

	if o.Drills[0].Runs == runbooks.Restore().Runs {
		report, err := o.restore(ctx, o.Drills[0])
		if err != nil {
			return ctl.Failed(notDone, err)
		}
		return o.finishOne(report)
	}
	s, err := o.firstStage(ctx)
	if err != nil {
		return ctl.Failed(notDone, err)
	}
	defer func() { s.stop() }()
	if err := o.clearRemains(ctx, s); err != nil {
		return err
	}
	if !o.Local {
		if err := o.confirm(ctx, s.client); err != nil {
			return ctl.Failed(notDone, err)
		}
	}

	if runs := o.Drills[0].Runs; runs == runbooks.RestoreToMoment().Runs || runs == runbooks.RestoreCollection().Runs {
		report, err := o.runWithArchive(ctx, s)
		if err != nil {
			return ctl.Failed(notDone, err)
		}
		return o.finishOne(report)
	}
	var a drillAnswer
	for i, d := range o.Drills {
		if o.Local && i > 0 && o.shapeOf(d) != o.shapeOf(o.Drills[i-1]) {
			s.stop()
			s, err = o.startLocal(ctx, d)
			if err != nil {
				return ctl.Failed(d.Name+" and the drills after it were not run", err)
			}
		}
		o.begin(d)
		report := o.perform(ctx, s, s.newRun(d))
		if err := o.keep(&report); err != nil {
			return err
		}
		a.Drills = append(a.Drills, report)
		if o.endsSeries(report) {
			o.tellRest(o.Drills[i+1:])
			break
		}
	}
	return o.finish(a)
}

// firstStage starts the cluster of the first drill, or connects to the operator's.
func (o *drillOptions) firstStage(ctx context.Context) (*stage, error) {
	if o.Local {
		return o.startLocal(ctx, o.Drills[0])
	}
	return o.connect()
}

// begin writes the line above the steps of a drill, and the reports that remain if the process is killed.
func (o *drillOptions) begin(d runbooks.Runbook) {
	o.f.Note(d.Name + ": " + d.Goal)
	o.writeUnfinished(d)
}

// finishOne saves and prints the report of a drill that runs on its own.
func (o *drillOptions) finishOne(r runbooks.Report) error {
	if err := o.keep(&r); err != nil {
		return err
	}
	return o.finish(drillAnswer{[]runbooks.Report{r}})
}

// finish prints the drills' results.
func (o *drillOptions) finish(a drillAnswer) error {
	if err := o.f.Printer().Print(drillDocument(a)); err != nil {
		return err
	}
	return o.exit(a)
}

// drillAnswer is what drill run prints.
type drillAnswer struct {
	Drills []runbooks.Report `json:"drills"`
}

// exit returns the error, and thus the exit code, for the worst verdict in a.
func (o *drillOptions) exit(a drillAnswer) error {
	worst := slices.MaxFunc(a.Drills, func(a, b runbooks.Report) int { return a.Verdict.Compare(b.Verdict) })
	switch worst.Verdict {
	case runbooks.Pass:
		return nil
	case runbooks.FaultsRemain:
		if step := worst.Steps[worst.Decisive()]; worst.FaultsUntil == nil || step.Name != runbooks.StepHeal {
			return o.notUndone("faults from "+worst.Name+" may remain", step.Name+": "+step.Detail)
		}
		return ctl.Failed("faults from "+worst.Name+" may remain", &ctl.FaultsRemainError{Until: *worst.FaultsUntil, Why: []string{worst.Steps[worst.Decisive()].Detail}})
	}
	return kit.ExitWith(worst.Verdict.Exit())
}

func drillDocument(a drillAnswer) output.Document {
	return output.Document{Kind: "drill", Value: a, Names: kit.NamesOf(a.Drills, func(d runbooks.Report) string { return d.Name }), View: func(bool) output.View {
		t := kit.Table("drill", "verdict", "took>", "writes>", "lost>", "unknown>", "pause>", "decided by")
		var notes []string
		for _, d := range a.Drills {
			if len(d.Changes) > 0 {
				notes = append(notes, "warning: the cluster is not as "+d.Name+" found it: "+strings.Join(d.Changes, "; "))
			}
			for _, s := range d.Steps {
				if s.Name == runbooks.StepFaults && s.Warning {
					notes = append(notes, "warning: "+d.Name+": "+s.Detail)
				}
			}
			row := []string{d.Name, string(d.Verdict), kit.Age(d.TookMS), "-", "-", "-", "-", ""}
			if w := d.Writes; w != nil {
				copy(row[3:], []string{words.Count(w.Acknowledged), words.Count(w.Lost), words.Count(w.Unknown), kit.Age(w.LongestPauseMS)})
			}
			if d.Verdict != runbooks.Pass {
				row[7] = d.Steps[d.Decisive()].Name
			}
			kit.AddRow(&t, row...)
		}
		return output.View{Notes: notes, Sections: []output.Section{t}}
	}}
}
