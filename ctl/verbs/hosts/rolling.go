package hosts

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/doctor/drift"
	"github.com/tidaldb/tidal/ctl/hosts/ssh"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/drains"
	"github.com/tidaldb/tidal/ctl/verbs/kit/runs"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/runbooks"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

type rollingOptions struct {
	f *kit.Factory

	Exec    string // the command that restarts a member
	Version string // the version expected after the restart, if any
	DryRun  bool
	Yes     bool
	// Override lists the checks that are allowed to fail.
	Override []string

	hosts *ssh.Runner // nil if Exec restarts the members
}

// NewRollingCmd makes "tidalctl rolling".
func NewRollingCmd(f *kit.Factory) *cobra.Command {
	return kit.Noun(&cobra.Command{
		Use:     "rolling",
		Short:   "Apply a change to all members, one at a time",
		Example: "  tidalctl rolling restart",
	}, newRollingRestartCmd(f))
}

func newRollingRestartCmd(f *kit.Factory) *cobra.Command {
	f.Prints("rolling-restart", "The steps of a rolling restart: rolling restart.", rollingAnswer{})
	o := &rollingOptions{f: f}
	cmd := &cobra.Command{
		Use:        "restart",
		SuggestFor: []string{"upgrade"},
		Short:      "Restart all members, one at a time",
		Long: `Restart all members one at a time: first the non-voters, then the followers, and finally
the leader, after it has transferred leadership to another voter.

At the end, leadership returns to the original leader, even after a failure or an interrupt. If
that is not possible, the command prints a warning, which does not affect the exit code.

In a cluster created by "tidalctl init", the command connects to the hosts as configured with "tidalctl hosts set".
Otherwise it needs --exec, a shell command that runs on this machine once per member. {name} is replaced with
the member's name, and {host} with the host in its HTTP address. The restart moves on once the member
responds from a new process with the expected version, and the cluster is healthy.
A member with a lot of data first warms its read caches for up to 15 minutes, which extends
the wait unless --timeout is given. The restart stops at the first failure, leaving the remaining
members untouched.

Each member is drained while it restarts, as with "tidalctl members drain". If another operator is
stopping a member, and the cluster cannot spare both, the restart waits for up to 5m, or for --timeout
but at least 35s, so that it outlasts the drain of a command that was killed.

Before it begins, it runs three of doctor's checks: that each member could start with its current
files (restart_fails), that all members can open new connections to each other (connections_fail),
and that their files agree on the settings that must match (settings_differ). If your restart command
itself fixes the problem, skip that check with --override. It also checks that the members run at
least the previous release, and that the upgrade to that release was finalized (upgrade_path).
Override this check if the restart does not install the new version. With --exec, it also refuses
if a member of the previous release has API keys without a name, which the new version may reject
(unnamed_keys).

Exit 0: all members were restarted. 1: a member failed to restart or did not come back in time (2m, or
--timeout); the message shows which. 6: the cluster is not healthy or a check failed; nothing
changed.`,
		Example: `  tidalctl rolling restart
  tidalctl rolling restart --exec 'ssh -t {host} sudo systemctl restart tidald'
  tidalctl rolling restart --exec './upgrade.sh {name}' --expect-version 1.4.3 --dry-run`,
		Annotations: ctl.ImpactChange.Annotation(),
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			o.hosts, err = hostsUnless(f, cmd.Flags().Changed("exec"))
			if err != nil {
				return err
			}
			if strings.TrimSpace(o.Exec) == "" && o.hosts == nil {
				return kit.BadArgument("--exec is required: the command that restarts a member", "tidalctl rolling restart --exec 'ssh -t {host} sudo systemctl restart tidald'")
			}
			return runRolling(cmd.Context(), o)
		},
	}
	cmd.Flags().StringVar(&o.Exec, "exec", "", "`command` that restarts a member; {name} and {host} are replaced")
	cmd.Flags().StringVar(&o.Version, "expect-version", "", "`version` that each member must run after its restart")
	cmd.Flags().BoolVar(&o.DryRun, "dry-run", false, "show the steps and change nothing")
	cmd.Flags().BoolVar(&o.Yes, "yes", false, "do not ask for confirmation")
	kit.OverrideFlag(cmd, &o.Override, overridable()...)
	return cmd
}

func runRolling(ctx context.Context, o *rollingOptions) error {
	const notDone = "no member was restarted"
	if err := o.f.MayChange(); err != nil && !o.DryRun {
		return ctl.Failed(notDone, err)
	}

	endpoints, _, err := o.f.Target()
	if err != nil {
		return ctl.Failed(notDone, err)
	}
	c, err := o.f.Client(0)
	if err != nil {
		return ctl.Failed(notDone, err)
	}
	s, _, err := c.ProbedStatus(ctx)
	if err != nil {
		return ctl.Failed(notDone, err)
	}

	s.Addresses = c.TestAddresses(ctx, s)
	if access := doctor.Named(doctor.ClientAccess).Check(doctor.Input{Status: s}); access.Bad() {
		o.f.Note("warning: " + access.Detail + "; clients may have no member to use while another one restarts")
	}

	if !slices.Contains(o.Override, drift.UpgradePath) {
		if err := checkUpgrade(ctx, c, s); err != nil {
			return ctl.Failed(notDone, err)
		}
	}
	// Without --exec, each host checks its files with the new tidald before it stops the member.
	if o.hosts == nil && !slices.Contains(o.Override, checkUnnamedKeys) {
		if err := checkOldKeyFiles(s.Regions); err != nil {
			return ctl.Failed(notDone, err)
		}
	}
	setups := o.f.ReadSetups(ctx, c, s)
	args := runbooks.Args{Restart: runs.FillIn(o.Exec), Version: o.Version, Down: longestDrain(setups)}
	run := runs.New(o.f, endpoints, c, runbooks.RollingRestart(), args)
	if o.hosts != nil {
		restartOnHosts(run, c, o.hosts)
	}
	steps, err := run.Book.Plan(s, run.Args)
	if err != nil {
		return ctl.Failed(notDone, notHealthy(err.Error()))
	}

	memo := newLeaderMemo(o.f)
	memo.attach(run)
	if leader := memo.original(s); leader != "" {
		steps = append(steps, runbooks.LeaderBack(leader))
	}

	healthy := runs.HealthCheck(s)
	if o.DryRun && !healthy.OK {
		return ctl.Failed(notDone, notHealthy("the cluster is "+healthy.Detail))
	}
	survives, err := kit.RestartChecks(doctor.Input{Status: s, Setups: setups}, o.Override)
	if err != nil {
		return ctl.Failed(notDone, err)
	}
	checks := slices.Concat([]api.Check{healthy}, survives, drainWarnings(s))
	worst := worstRestart(s)
	noteDisplaced(o.f, memo.displaced(s))
	if o.DryRun {
		checks = append(checks, kit.Effect("%s would be restarted, one at a time", words.Plural(len(s.Regions), "member")))
		return o.f.Printer().Print(rollingDocument(runbooks.Planned(run.Book, steps), worst, checks...))
	}
	if o.Yes { // Then there is no summary.
		for _, line := range runs.Warnings(survives...) {
			o.f.Note(line)
		}
	}
	summary := slices.Concat([]string{kit.HealthLine(s)}, viewmodel.Forecast(worst), runs.Warnings(checks...))
	for _, step := range steps {
		summary = append(summary, step.Name+": "+step.Command)
	}
	if err := o.f.Confirm(ctx, o.Yes, "Restart all members?", ctl.Lines(summary...)); err != nil {
		return ctl.Failed(notDone, err)
	}
	report := run.Do(ctx)
	last := report.Steps[report.Decisive()]
	switch {
	case report.Verdict == runbooks.Pass:
		return o.f.Printer().Print(rollingDocument(report, nil))
	case len(report.Steps) == 1 && ctx.Err() == nil:
		return ctl.Failed(notDone, notHealthy(last.Name+": "+last.Detail))
	case isBlockedFromStart(report):
		return ctl.Failed(notDone, drains.Refusal(last.Name+": "+last.Detail))
	}
	if err := o.f.Printer().Print(rollingDocument(report, nil)); err != nil {
		return err
	}
	return stopped(ctx, report)
}

// isBlockedFromStart reports whether a rolling restart ended before its first command, because the first member could not be drained.
func isBlockedFromStart(r runbooks.Report) bool {
	const first = 1 // The step before it waits for a healthy cluster.
	return r.Decisive() == first && r.Steps[first].Verdict == runbooks.Inconclusive && r.Steps[first].StartedAt.IsZero() && r.Steps[first].Command != ""
}

// noteDisplaced explains why leadership will go to a member other than the current leader. leader may be empty.
func noteDisplaced(f *kit.Factory, leader string) {
	if leader != "" {
		f.Note("an earlier restart moved leadership away from " + leader + ", so this command transfers it back")
	}
}

// drainWarnings returns a warning for each member that someone else is about to stop.
func drainWarnings(s api.Status) (checks []api.Check) {
	for _, d := range s.Drains {
		checks = append(checks, api.Check{Code: api.CheckDrained, OK: true, Warning: true, Detail: d.Text() + ", so the restart may have to wait"})
	}
	return checks
}

// longestDrain returns the members' highest http.drain setting. A step that timed out during a drain would
// leave its member down.
func longestDrain(setups *doctor.Setups) (longest time.Duration) {
	for _, report := range setups.Reports {
		drain, _ := time.ParseDuration(report.Settings["http.drain"]) // A member reports only valid settings.
		longest = max(longest, drain)
	}
	return longest
}

// worstRestart returns the forecast for the member whose restart has the greatest impact. Ties go to the
// leader.
func worstRestart(s api.Status) *api.Forecast {
	picture := forecast.PictureOf(s)
	var worst *api.Forecast
	for _, m := range s.Regions {
		f := forecast.Of(picture, forecast.Stop(m.Name)).Forecast
		f.After.Text = "stopping " + m.Name + ": " + f.After.Text

		if worst == nil || worse(f.After, worst.After) || m.IsLeader && !worse(worst.After, f.After) {
			worst = &f
		}
	}
	return worst
}

func worse(a, b api.Outlook) bool {
	return cmp.Or(
		cmp.Compare(len(a.Writers), len(b.Writers)),
		cmp.Compare(len(b.LostShards), len(a.LostShards)),
		cmp.Compare(a.Quorum.Spare, b.Quorum.Spare),
	) < 0
}

// stopped returns the error for a rolling restart that stopped partway.
func stopped(ctx context.Context, r runbooks.Report) error {
	failed := r.Steps[r.Decisive()]
	e := &ctl.ActionError{
		What: "not all members were restarted", Err: errors.New(failed.Name + ": " + failed.Detail),
		Effect: api.EffectUnknown, Try: []string{"tidalctl status", "tidalctl events"},
	}
	if ctx.Err() != nil {
		e.Err = context.Cause(ctx)
	}
	if len(r.Steps) > 1 && r.Steps[1].Verdict == runbooks.Pass {
		e.Effect = api.EffectApplied
	}
	return e
}

// rollingAnswer is what rolling restart prints.
type rollingAnswer struct {
	runbooks.Report
	Checks []api.Check `json:"checks,omitempty"` // set in a dry run
	// Forecast is set in a dry run. Its "after" describes the worst moment, when one member is stopped.
	Forecast *api.Forecast `json:"forecast,omitempty"`
}

func rollingDocument(r runbooks.Report, worst *api.Forecast, checks ...api.Check) output.Document {
	return output.Document{Kind: "rolling-restart", Value: rollingAnswer{r, checks, worst}, Names: []string{r.Name}, View: func(bool) output.View {
		switch r.Verdict {
		case runbooks.Pass:
			return output.View{Headline: "all members were restarted in " + kit.Age(r.TookMS), Notes: asWarnings(r.Changes)}
		case runbooks.Skipped:
		default:
			return output.View{Headline: "the restart stopped after " + kit.Age(r.TookMS) + " at the step: " + r.Steps[r.Decisive()].Name, Notes: asWarnings(r.Changes)}
		}
		t := kit.AdviceTable("step", "command")
		for _, s := range r.Steps {
			kit.AddRow(&t, s.Name, s.Command)
		}
		return output.View{Notes: slices.Concat(viewmodel.Forecast(worst), runs.Warnings(checks...), []string{"dry run: nothing changed"}), Sections: []output.Section{t}}
	}}
}

// notHealthy returns a retryable refusal of a rolling restart.
func notHealthy(detail string) error {
	return &cmderr.RefusedError{Code: "not_healthy", Detail: detail, Try: []string{"tidalctl status"}, Retryable: true}
}
