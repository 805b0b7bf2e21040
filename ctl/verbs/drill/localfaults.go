package drill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/local"
	"github.com/tidaldb/tidal/ctl/verbs/kit/runs"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/runbooks/faults"
	"github.com/tidaldb/tidal/runbooks/harm"
)

// localFault describes the command for an action on the members of a local drill.
type localFault struct {
	action      local.Action
	done        string // the past participle
	short, long string
}

func localFaults() []localFault {
	return append([]localFault{
		{local.Kill, "killed", "Kill members of a local drill", `They receive SIGKILL, and stay down until "faults start" or the end of the drill's steps.`},
		{local.Revive, "started", "Start killed members of a local drill again", "They keep their data and their ports. The command returns once they are listening."},
		{local.Restart, "restarted", "Restart members of a local drill", "Each receives SIGTERM, and is started again once it has exited, or after --for."},
		{local.Pause, "paused", "Freeze members of a local drill", `They receive SIGSTOP, and do not respond until "faults resume" or the end of the drill's steps.`},
		{local.Resume, "resumed", "Resume paused members of a local drill", "They receive SIGCONT."},
		{local.Empty, "emptied", "Wipe members' disks in a local drill", "Each is killed, loses all its data, and is started again unless it had been killed before."},
	}, sicknessCommands()...)
}

// localFaultAnswer is what the commands of localFaults print.
type localFaultAnswer struct {
	Action  string   `json:"action"`
	Members []string `json:"members"` // excludes members that were already in that state
	// Faults lists the sickness (such as a slow disk) injected into each member. It is absent for other
	// actions.
	Faults []api.Fault `json:"faults,omitempty"`
}

// harmWithin limits how long the impact check may delay a fault, because drill steps have time limits.
const harmWithin = 500 * time.Millisecond

// localFaultOptions holds one of localFaults together with its flags.
type localFaultOptions struct {
	localFault
	f *kit.Factory

	All bool
	For time.Duration // how long a sickness lasts, or a restarted member stays down
}

func newLocalFaultCmd(f *kit.Factory, x localFault) *cobra.Command {
	f.Prints("local-fault", "A fault injected in a local drill: all faults subcommands except list.", localFaultAnswer{})
	o := &localFaultOptions{localFault: x, f: f}
	cmd := &cobra.Command{
		Use:   string(x.action) + " (MEMBER... | --all)",
		Short: x.short,
		Long: x.short + ".\n" + x.long + `

The command works only in the steps and scripts of "tidalctl drill run --local",
on the members that the drill started. It never prompts. --dry-run shows
whether quorum or a shard would be lost; in a script, that is printed as a warning.

Exit 0: done. 5: the drill has no such member. 6: refused, for example because
the command was not run by a local drill.`,
		Example:           "  " + o.example(),
		Annotations:       ctl.ImpactFault.Annotation(),
		Args:              func(_ *cobra.Command, args []string) error { return o.check(args) },
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE:              func(cmd *cobra.Command, args []string) error { return o.run(cmd.Context(), args) },
	}
	cmd.Flags().BoolVar(&o.All, "all", false, "every member of the drill")
	if o.sickens() {
		cmd.Use += " --for DURATION"
		cmd.Flags().DurationVar(&o.For, "for", 0, "`duration` of the fault (required)")
	}
	if x.action == local.Restart {
		cmd.Flags().DurationVar(&o.For, "for", 0, "`duration` for which the members stay down")
	}
	return f.WithForecast(cmd, o.preview)
}

func (x localFault) sickens() bool {
	_, sick := x.action.Sickness()
	return sick
}

// example returns a command line for these members, or else for one that every local cluster has.
func (x localFault) example(members ...string) string {
	line := "tidalctl faults " + string(x.action) + " " + words.Quote(cmp.Or(strings.Join(members, ","), "us-east"))
	if x.sickens() {
		line += " --for 30s"
	}
	return line
}

func (o *localFaultOptions) check(args []string) error {
	if o.All == (len(namesIn(args)) > 0) {
		return kit.BadArgument("member names or --all are required", o.example())
	}
	if o.sickens() {
		return checkSickFor(o.For, o.example(args...))
	}
	if o.For < 0 {
		return kit.BadArgument(fmt.Sprintf("--for %s: expected a positive duration", o.For), o.example(args...))
	}
	return nil
}

func (o *localFaultOptions) send(ctx context.Context, action local.Action, args []string, dryRun bool) (local.Result, error) {
	ctx, cancel := o.f.Within(ctx, 0)
	defer cancel()

	req := local.Request{Action: action, Members: namesIn(args), All: o.All, For: o.For, DryRun: dryRun}
	done, err := local.Send(ctx, o.f.Env(local.EnvControl), req)
	if errors.Is(err, local.ErrNoDrill) {
		return done, &cmderr.RefusedError{
			Code: "no_local_drill", Detail: "this works only in a step or a script of a drill that is running with --local, on the members that it has started",
			Try: []string{"tidalctl drill run --local -- " + o.example(), "tidalctl partition --help"},
		}
	}
	return done, err
}

// warn prints a warning if the fault is predicted to cause harm. A step that is a single command runs with
// JSON output and shows no notes, so its fault is not delayed.
func (o *localFaultOptions) warn(ctx context.Context, args []string) {
	if o.f.Printer().Format.Name == output.JSON {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, harmWithin)
	defer cancel()
	checks, _, _ := o.preview(ctx, args) // The request itself reports why it is refused.
	for _, line := range runs.Warnings(checks...) {
		o.f.Note(line)
	}
}

// carryOut injects the fault. A slow restart waits here, in the client, so that the cluster can handle other
// requests in the meantime.
func (o *localFaultOptions) carryOut(ctx context.Context, args []string) (local.Result, error) {
	if o.action != local.Restart || o.For == 0 {
		return o.send(ctx, o.action, args, false)
	}

	stopped, err := o.send(ctx, local.Shutdown, args, false)
	if err == nil {
		err = client.Sleep(ctx, o.For)
	}
	if err == nil {
		_, err = o.send(ctx, local.Revive, args, false)
	}
	return stopped, err
}

func (o *localFaultOptions) run(ctx context.Context, args []string) error {
	o.warn(ctx, args)
	done, err := o.carryOut(ctx, args)
	if err != nil {
		return ctl.Failed("the members were not "+o.done, err)
	}

	view := output.View{Headline: o.done + " " + listOrNone(done.Members)}
	if len(done.Faults) > 0 {
		view.Headline = fmt.Sprintf("fault %s is active; to end it: tidalctl heal %[1]s", done.Faults[0].ID)
		view.Sections = []output.Section{faultsTable(done.Faults)}
	}
	answer := localFaultAnswer{string(o.action), done.Members, done.Faults}
	return o.f.Finish(output.Document{Kind: "local-fault", Value: answer, Names: done.Members, View: func(bool) output.View { return view }})
}

func (o *localFaultOptions) preview(ctx context.Context, args []string) ([]api.Check, *api.Forecast, error) {
	planned, err := o.send(ctx, o.action, args, true)
	if err != nil {
		return nil, nil, err
	}

	effect := kit.Effect("%s would be %s", listOrNone(planned.Members), o.done)
	fault, harms := faults.ByCommand(string(o.action))
	if !harms {
		return []api.Check{effect}, nil, nil
	}
	if o.sickens() {
		effect.Detail += fmt.Sprintf(" for %s: %s", o.For, fault.Severity)
	}

	result, known := o.forecast(ctx, harm.Fault{Members: planned.Members, Slow: fault.Counts})
	if !known {
		return []api.Check{warning(api.CheckQuorum, unknownHarm), effect}, nil, nil
	}
	return append(harm.ChecksOf(result), effect), &result.Forecast, nil
}

// forecast predicts the combined impact of next and the active sicknesses, which the status may not show yet.
func (o *localFaultOptions) forecast(ctx context.Context, next harm.Fault) (result forecast.Result, known bool) {
	sicknesses, err := listSicknesses(ctx, o.f)
	if err != nil {
		return result, false
	}
	var all []harm.Fault
	for _, s := range sicknesses {
		fault, _ := faults.ByCommand(s.Effect)
		all = append(all, harm.Fault{Members: []string{s.Member}, Slow: fault.Counts})
	}

	c, err := o.f.Client(0)
	if err != nil {
		return result, false
	}
	status, _, err := c.ProbedStatus(ctx)
	if err != nil {
		return result, false
	}
	if o.action != local.Restart || len(next.Members) == 0 {
		return harm.Of(status, append(all, next)...), true
	}

	for _, name := range next.Members { // They restart one after the other.
		result = harm.Of(status, append(all, harm.Fault{Members: []string{name}})...)
		if len(runs.Warnings(harm.ChecksOf(result)...)) > 0 {
			break
		}
	}
	return result, true
}

func listOrNone(members []string) string { return cmp.Or(strings.Join(members, ", "), "no member") }

// namesIn returns the member names in args. It also splits at commas, because {minority} expands to a
// comma-separated list.
func namesIn(args []string) []string {
	return strings.FieldsFunc(strings.Join(args, ","), func(r rune) bool { return r == ',' })
}
