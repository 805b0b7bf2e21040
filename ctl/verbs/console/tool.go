package console

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/contexts"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks"
	"github.com/tidaldb/tidal/tui"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// consoleTool runs the console's commands in-process. They have no terminal, so an unconfirmed command
// refuses to run, as it would in a script.
type consoleTool struct {
	f *kit.Factory
	// cluster holds the flags that point a command at the displayed cluster.
	cluster []string

	mu          sync.Mutex
	interrupted []string // output of mutating commands that were interrupted when the console exited
}

// tree returns a fresh command tree. Each invocation needs its own, because flags retain their values.
func (t *consoleTool) tree() *cobra.Command {
	streams, _, _ := iostreams.Test()
	return ctl.NewRoot(t.f.Fork(streams), t.f.Tree)
}

func (t *consoleTool) Actions(kind, name string, args []string, s *api.Status) []tui.Action {
	var actions []tui.Action
	for _, a := range ctl.ActionsOn(t.tree(), kind) {
		if name == "" && strings.Contains(a.Args, "{}") {
			continue
		}
		line := a.Command.CommandPath()
		if store := t.f.Selection().Backups(); line == "tidalctl backup save" && store != "" {
			line += " " + words.Command(store)
		} else if a.Args != "" {
			line += " " + strings.ReplaceAll(strings.TrimLeft(a.Args, " "), "{}", words.Command(args...))
		}
		actions = append(actions, tui.Action{Title: strings.ReplaceAll(a.Title, "{}", name), About: strings.TrimPrefix(line, "tidalctl "), Line: line, NotFor: a.NotFor})
	}
	if s == nil {
		return actions
	}
	if kind == "member" {
		actions = append(actions, questions(name)...)
	}
	return fitting(actions, kind, name, s)
}

func (t *consoleTool) Drills() []tui.Action {
	var actions []tui.Action
	for _, d := range runbooks.Drills() {
		a := tui.Action{Title: d.Name, About: d.Goal, Line: d.Runs}
		if d.Name == "rolling-restart" { // Only the user knows how a member is restarted.
			a.Line += " --exec "
		}
		actions = append(actions, a)
	}
	if t.f.Selection().Backups() != "" {
		d := runbooks.Restore()
		actions = append(actions, tui.Action{Title: d.Name, About: d.Goal, Line: d.Runs})
	}
	return actions
}

func (t *consoleTool) Contexts() ([]tui.Context, error) {
	names, err := contexts.Names(t.f.Env)
	all := make([]tui.Context, len(names))
	for i, name := range names {
		all[i].Name = name
		all[i].Endpoints, _, all[i].Err = t.f.InContext(name).Target()
	}
	return all, err
}

// completeWithin is the timeout for tab completion, which may query the cluster.
const completeWithin = 3 * time.Second

func (t *consoleTool) Complete(ctx context.Context, line string) []viewmodel.Choice {
	args, err := splitLine(line)
	if err != nil {
		return nil
	}
	if !strings.HasSuffix(line, "-") {
		args = append(args, "")
	}
	if args[0] == "tidalctl" {
		args = args[1:]
	}
	ctx, cancel := context.WithTimeout(ctx, completeWithin)
	defer cancel()
	var out strings.Builder
	root := t.tree()
	root.SetOut(&out)
	root.SetErr(io.Discard)
	root.SetArgs(slices.Concat([]string{cobra.ShellCompRequestCmd}, t.cluster, args))
	if root.ExecuteContext(ctx) != nil {
		return nil
	}
	var choices []viewmodel.Choice
	for line := range strings.Lines(out.String()) {
		name, about, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		if shorthand := len(name) == 2 && name[0] == '-'; name != "" && name[0] != ':' && !shorthand && !strings.HasPrefix(name, "_activeHelp_") {
			choices = append(choices, viewmodel.Choice{Name: name, About: about})
		}
	}
	return choices
}

// invocation is a command line whose flags were parsed.
type invocation struct {
	cmd  *cobra.Command
	args []string // excludes the program name
	end  int      // index in args where the flags end
}

// with returns the arguments with flags added after the existing flags, so that they take precedence.
func (in invocation) with(flags ...string) []string {
	return slices.Insert(slices.Clone(in.args), in.end, flags...)
}

func (t *consoleTool) parse(line string) (invocation, error) {
	args, err := splitLine(line)
	if err != nil {
		return invocation{}, err
	}
	if len(args) > 0 && args[0] == "tidalctl" {
		args = args[1:]
	}
	cmd, rest, err := t.tree().Find(args)
	if err == nil {
		cmd.InitDefaultHelpFlag()
		err = cmd.ParseFlags(rest)
		if err != nil {
			err = cmd.FlagErrorFunc()(cmd, err)
		}
	}
	if err == nil && !isSet(cmd, "help") {
		err = cmd.ValidateArgs(cmd.Flags().Args())
	}
	if usage, ok := errors.AsType[*cmderr.UsageError](err); ok {
		return invocation{}, errors.New(usage.Detail)
	} else if err != nil {
		return invocation{}, err
	}
	in := invocation{cmd, args, len(args)}
	if dash := cmd.ArgsLenAtDash(); dash >= 0 {
		in.end -= cmd.Flags().NArg() - dash + 1
	}
	localDrill := cmd.CommandPath() == "tidalctl drill run" && isSet(cmd, "local") // It starts a cluster of its own.
	if !localDrill && !cmd.Flags().Changed("context") && !cmd.Flags().Changed("endpoint") {
		in.args = in.with(t.cluster...) // At the end, so that a dialog begins with what the command does.
		in.end += len(t.cluster)
	}
	return in, nil
}

// isSet reports whether cmd has a boolean flag of that name, and it is true.
func isSet(cmd *cobra.Command, flag string) bool {
	set, err := cmd.Flags().GetBool(flag)
	return err == nil && set
}

func (t *consoleTool) Parse(line string) (tui.Command, error) {
	in, err := t.parse(line)
	if err != nil {
		return tui.Command{}, err
	}
	c := tui.Command{
		Title: strings.TrimSpace(strings.TrimPrefix(in.cmd.CommandPath(), "tidalctl") + " " + words.Command(in.cmd.Flags().Args()...)),
		Line:  "tidalctl " + words.Command(in.args...),
	}
	impact, _ := ctl.ImpactOf(in.cmd)
	onlyReads := impact == ctl.ImpactRead && (in.cmd.Flags().Lookup("dry-run") == nil || ctl.ChangingFlag(in.cmd) != "")
	if onlyReads || isSet(in.cmd, "dry-run") || isSet(in.cmd, "help") {
		c.Job = &consoleJob{tool: t, args: in.args}
	} else {
		c.Rehearse = func(ctx context.Context) tui.Plan { return t.rehearse(ctx, keepingMajority(in)) }
	}
	return c, nil
}

// rehearse performs a dry run of in, and returns a plan whose command line includes the required confirmation
// flag.
func (t *consoleTool) rehearse(ctx context.Context, in invocation) tui.Plan {
	streams, out, errs := iostreams.Test()
	f, asked := t.f.Fork(streams), ""
	exit := ctl.Run(kit.WithAsked(ctx, &asked), f, t.f.Tree, in.with("--dry-run", "--output=json"))

	var plan tui.Plan
	args := in.args
	switch confirm := in.cmd.Flags().Lookup("confirm"); {
	case asked != "" && (confirm == nil || confirm.Value.String() != asked):
		args = in.with("--confirm=" + asked)
	case asked == "" && in.cmd.Flags().Lookup("yes") != nil && !isSet(in.cmd, "yes"):
		args = in.with("--yes")
	}
	plan.Line = "tidalctl " + words.Command(args...)
	if f.Selection().Protected() {
		plan.Names = append(plan.Names, f.Selection().Name())
	} else if f.Selection().Name() == "" && t.f.Selection().Protected() { // An endpoint that is named in the line may well belong to the cluster on the screen.
		plan.Names = append(plan.Names, t.f.Selection().Name())
	}
	if asked != "" {
		plan.Names = append(plan.Names, asked)
	}

	var dry struct {
		Checks   []api.Check   `json:"checks"`
		Forecast *api.Forecast `json:"forecast"`
	}
	var fault ctl.ErrorDocument
	failed := json.NewDecoder(errs).Decode(&fault) == nil && fault.Exit != exitcode.OK
	_ = json.NewDecoder(out).Decode(&dry) // A command line that was not understood prints nothing.
	plan.Checks, plan.Forecast = dry.Checks, dry.Forecast
	switch {
	case exit == exitcode.OK, exit == exitcode.Differs && !failed && kit.AllPass(dry.Checks): // For reconcile, differences are the reason to run it.
		if costsMajority(dry.Checks) {
			plan.Danger, plan.Names = "The cluster will lose quorum: all writes will stop.", append(plan.Names, stopWrites)
		}
		job := &consoleJob{tool: t, args: args, changes: true}
		plan.Job = job
		job.outdated = func(ctx context.Context) string { return plan.Change(t.rehearse(ctx, in)) }
	case fault.Exit == exitcode.Auth:
		plan.Refusal = []string{"This console's API key does not allow it."}
	case failed && kit.AllPass(dry.Checks):
		plan.Refusal, plan.Try = []string{fault.Message + ": " + fault.Why}, fault.Try
	default:
		plan.Refusal, plan.Try = whyRefused(in, dry.Checks), fault.Try
		if dry.Forecast != nil && dry.Forecast.Repair != "" {
			plan.Refusal = slices.Insert(plan.Refusal, 1, "First "+dry.Forecast.Repair+".")
		}
	}
	return plan
}

// whyRefused explains that checks have failed and, where possible, how to override them.
func whyRefused(in invocation, checks []api.Check) []string {
	var failed, overrides []string
	for _, check := range checks {
		if !check.OK {
			failed = append(failed, check.Code)
		}
		if !check.OK && check.Overridable {
			overrides = append(overrides, "--override="+check.Code)
		}
	}
	why := []string{"The command would be refused."}
	if costsMajority(checks) {
		why = []string{"The command would be refused: the cluster would lose quorum, so all writes would stop."}
	}
	if len(overrides) > 0 && len(overrides) == len(failed) && in.cmd.Flags().Lookup(keepQuorum) != nil {
		return append(why, "If you accept that, press tab and add --"+keepQuorum+"=false")
	}
	if len(overrides) > 0 && len(overrides) == len(failed) && in.cmd.Flags().Lookup("override") != nil {
		return append(why, "If you accept the risk, press tab and add "+strings.Join(overrides, " "))
	}
	return why
}

// report prints the outcome of any mutating commands that were still running when the console exited.
func (t *consoleTool) report() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, line := range t.interrupted {
		t.f.Note(line)
	}
}
