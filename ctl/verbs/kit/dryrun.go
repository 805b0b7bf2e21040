package kit

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// A Preview is a read-only, client-side dry run for a command that has no server-side one. It returns either
// a list of checks that ends with the command's Effect, or the error that the command would return.
type Preview func(ctx context.Context, args []string) ([]api.Check, error)

// WithPreview adds a --dry-run flag to cmd, which runs p instead of the command.
func (f *Factory) WithPreview(cmd *cobra.Command, p Preview) *cobra.Command {
	return f.WithForecast(cmd, func(ctx context.Context, args []string) ([]api.Check, *api.Forecast, error) {
		checks, err := p(ctx, args)
		return checks, nil, err
	})
}

// WithForecast is like WithPreview, but p also returns a forecast, which may be nil.
func (f *Factory) WithForecast(cmd *cobra.Command, p func(context.Context, []string) ([]api.Check, *api.Forecast, error)) *cobra.Command {
	dry, run := cmd.Flags().Bool("dry-run", false, UsageDryRun), cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !*dry {
			return run(cmd, args)
		}
		checks, forecast, err := p(cmd.Context(), args)
		if err != nil {
			return ctl.Failed("the dry run of \""+pathOf(cmd)+"\" did not pass", err)
		}
		return f.Finish(forecastDocument(cmd, checks, forecast))
	}
	return cmd
}

// ApplyDryRunContract adds common behaviour to every command under cmd, including cmd itself, that has a
// --dry-run flag. They all accept --yes, so scripts can pass it unconditionally, but the help omits it where it
// has no effect. If a dry run fails with an error, JSON and YAML output also report the reason as a failed check.
func (f *Factory) ApplyDryRunContract(cmd *cobra.Command) {
	for _, sub := range cmd.Commands() {
		f.ApplyDryRunContract(sub)
	}
	flags := cmd.Flags()
	if flags.Lookup("dry-run") == nil {
		return
	}

	if flags.Lookup("yes") == nil {
		flags.Bool("yes", false, "has no effect")
		flags.Lookup("yes").Hidden = true
	}

	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		err := run(cmd, args)
		_, printed := errors.AsType[*ctl.ConditionError](err)
		dry, _ := flags.GetBool("dry-run") // the flag exists
		out := f.Printer()
		if err == nil || printed || !dry || out.Format.Name != output.JSON && out.Format.Name != output.YAML {
			return err
		}
		if unwritten := out.Print(DryRunDocument(cmd, checksOf(err))); unwritten != nil {
			return unwritten
		}
		return err
	}
}

// checksOf converts err to a list of checks, at least one of which has failed.
func checksOf(err error) (checks []api.Check) {
	if refused, ok := errors.AsType[*client.ProblemError](err); ok {
		checks = refused.Problem.Checks
	}
	if !AllPass(checks) {
		return checks
	}
	fault := ctl.Explain(err, ctl.ImpactRead)
	if len(fault.Why) == 0 {
		fault.Why = []string{fault.What}
	}
	return append(slices.Clip(checks), api.Check{Code: fault.Code, Detail: strings.Join(fault.Why, "; ")})
}

// AllPass reports whether none of the checks has failed.
func AllPass(checks []api.Check) bool {
	return !slices.ContainsFunc(checks, func(c api.Check) bool { return !c.OK })
}

// Passed returns a check that has passed.
func Passed(code, format string, args ...any) api.Check {
	return api.Check{Code: code, OK: true, Detail: fmt.Sprintf(format, args...)}
}

// Effect returns the final check of a successful dry run, which describes what the command would do.
func Effect(format string, args ...any) api.Check { return Passed("effect", format, args...) }

// WithEffect appends an Effect to checks if possible is true.
func WithEffect(checks []api.Check, possible bool, format string, args ...any) []api.Check {
	if !possible {
		return checks
	}
	return append(slices.Clip(checks), Effect(format, args...))
}

// RequireLeader reads the cluster status and checks that there is a leader. If there is none, it returns the
// same error as a member would.
func RequireLeader(ctx context.Context, c *client.Client) (api.Status, api.Check, error) {
	s, source, err := c.Status(ctx)
	switch {
	case err != nil:
		return s, api.Check{}, err
	case s.Leader == nil:
		return s, api.Check{}, Refusal(source, api.NewProblem(api.CodeNoLeader, "the cluster has no leader"))
	}
	return s, Passed("leader", "%s is the leader", *s.Leader), nil
}

// pathOf returns cmd's path without the program name.
func pathOf(cmd *cobra.Command) string {
	return strings.TrimPrefix(cmd.CommandPath(), cmd.Root().Name()+" ")
}

// dryRunAnswer is the generic dry-run output, used when the command has no document of its own for a dry run
// or the dry run fails with an error.
type dryRunAnswer struct {
	OK      bool        `json:"ok"` // all checks passed
	DryRun  bool        `json:"dry_run"`
	Command string      `json:"command"` // "feeds pause"
	Checks  []api.Check `json:"checks"`
	// Forecast is set for commands that inject a fault.
	Forecast *api.Forecast `json:"forecast,omitempty"`
}

// DryRunDocument returns the output for a dry run of cmd. Its exit code is exitcode.Refused if any check
// failed.
func DryRunDocument(cmd *cobra.Command, checks []api.Check) output.Document {
	return forecastDocument(cmd, checks, nil)
}

func forecastDocument(cmd *cobra.Command, checks []api.Check, f *api.Forecast) output.Document {
	a := dryRunAnswer{OK: AllPass(checks), DryRun: true, Command: pathOf(cmd), Checks: checks, Forecast: f}
	d := output.Document{Kind: "dry-run", Value: a, Names: NamesOf(checks, func(c api.Check) string { return c.Code }), View: func(bool) output.View {
		return output.View{Headline: DryRunNote("command", a.OK), Notes: viewmodel.Forecast(f), Sections: ChecksTable(checks)}
	}}
	if !a.OK {
		d.Exit = exitcode.Refused
	}
	return d
}

// OnLeader returns a Preview that checks for a leader and for the operate role, and then calls look to
// describe the change.
func (f *Factory) OnLeader(look func(ctx context.Context, c *client.Client, s api.Status, args []string) (api.Check, error)) Preview {
	return func(ctx context.Context, args []string) ([]api.Check, error) {
		c, err := f.Connect()
		if err != nil {
			return nil, err
		}
		s, leader, err := RequireLeader(ctx, c)
		if err != nil {
			return nil, err
		}
		if err := mayOperate(ctx, c, *s.Leader); err != nil {
			return nil, err
		}
		does, err := look(ctx, c, s, args)
		return []api.Check{leader, does}, err
	}
}

// mayOperate returns an error if the API key lacks the operate role. Reads alone would not reveal that, so it
// sends the cheapest dry run that needs the role: a leadership transfer to the current leader.
func mayOperate(ctx context.Context, c *client.Client, leader string) error {
	_, _, err := c.Promote(ctx, api.PromoteRequest{Region: leader, DryRun: true})
	if refused, ok := errors.AsType[*client.ProblemError](err); ok && refused.Problem.Code == api.CodeNotAllowed {
		refused.Problem.Detail = "the command needs a key with the operate role"
		return err
	}
	return nil
}

// DryRunNote returns the summary line for a dry run. what is a noun for the change, such as "drain".
func DryRunNote(what string, ok bool) string {
	if ok {
		return "dry run: the " + what + " is possible; nothing changed"
	}
	return "dry run: the " + what + " would be refused; nothing changed"
}
