package hosts

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/drains"
	"github.com/tidaldb/tidal/ctl/verbs/kit/runs"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/daemon/base/reach"
	"github.com/tidaldb/tidal/runbooks"
)

const checkRestartFails = "restart_fails"

// repairCheckLimit is how long the restart_fails check may delay a repair. A member whose disk hangs never completes it.
const repairCheckLimit = 5 * time.Second

// memberRestart is one run of "members restart".
type memberRestart struct {
	f           *kit.Factory
	name        string
	exec        string
	dryRun, yes bool
	override    []string
}

// restartPlan is what "members restart" has found out before it changes anything.
type restartPlan struct {
	status    *api.Status // nil if no member responds
	member    api.Region
	predicted forecast.Restart
	args      runbooks.Args
}

// NewMembersRestartCmd makes "tidalctl members restart".
func NewMembersRestartCmd(f *kit.Factory) *cobra.Command {
	f.Prints("member-restart", "The checks and steps of one member's restart: members restart.", memberRestartAnswer{})
	o := &memberRestart{f: f}
	cmd := &cobra.Command{
		Use:   "restart NAME",
		Short: "Restart one member, or start it if it is stopped",
		Long: `Restart a member's process, and wait until the member is ready again.

A member that hangs or is stopped is restarted at once. For any other member, the command first
checks that it could start with its current files. If the cluster accepts writes, the command also
checks that it can spare the member, drains the member, and moves leadership away and back if
necessary. It refuses to restart a member that someone else has drained, except during an outage.
If a majority of the voters is silent, it may be working beyond a partition, so restarting one of
them needs --override quorum. If the member's files were deleted while it has queued ack=local
writes, run "tidalctl reconcile" first, or lose them with --override last_copy. That check needs a
response from the member, so it does not protect one that hangs.

In a cluster created by "tidalctl init", the command connects to the host as configured with
"tidalctl hosts set". Otherwise it needs --exec, a shell command that runs on this machine. {name} is
replaced with the member's name, and {host} with the host in its HTTP address.

Exit 0: the member is ready, or it responds and waits for other voters. 1: the restart failed, or the
member did not come back in time (2m, or --timeout). 6: a check failed; nothing changed.`,
		Example: `  tidalctl members restart eu-west --dry-run
  tidalctl members restart eu-west
  tidalctl members restart eu-west --exec 'ssh -t {host} sudo systemctl restart tidald'`,
		Annotations:       ctl.ImpactChange.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: f.CompleteMembers(),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.name = args[0]
			return o.run(cmd.Context(), cmd.Flags().Changed("exec"))
		},
	}
	cmd.Flags().StringVar(&o.exec, "exec", "", "`command` that restarts the member; {name} and {host} are replaced")
	cmd.Flags().BoolVar(&o.dryRun, "dry-run", false, kit.UsageDryRun)
	cmd.Flags().BoolVar(&o.yes, "yes", false, kit.UsageYes)
	kit.OverrideFlag(cmd, &o.override, api.CheckQuorum, api.CheckShards, api.CheckLinks, api.CheckDrained, api.CheckClients, api.CheckLastCopy, checkRestartFails)
	return cmd
}

func (o *memberRestart) run(ctx context.Context, hasExec bool) error {
	notDone := o.name + " was not restarted"
	if err := o.f.MayChange(); err != nil && !o.dryRun {
		return ctl.Failed(notDone, err)
	}

	hosts, err := hostsUnless(o.f, hasExec)
	if err != nil {
		return ctl.Failed(notDone, err)
	}
	c, err := o.f.Client(0)
	if err != nil {
		return ctl.Failed(notDone, err)
	}
	plan, err := o.plan(ctx, c)
	if err != nil {
		return ctl.Failed(notDone, err)
	}

	// The checks come first, so that the operator is never told to do by hand what they would refuse.
	if obstacle, isRefused := forecast.Blocker(plan.predicted.Checks, o.override); isRefused {
		if o.dryRun {
			return o.f.Finish(o.document(plan, runbooks.Planned(runbooks.Runbook{}, nil)))
		}
		return ctl.Failed(notDone, o.refusal(obstacle))
	}
	if hosts == nil && strings.TrimSpace(o.exec) == "" {
		return ctl.Failed(notDone, o.noWayToHost(plan.member))
	}

	run := runs.New(o.f, c.Endpoints(), c, runbooks.Runbook{Name: "restart"}, plan.args)
	run.Drain = runs.Leases(o.f, c, "restart").Checked(o.leaseOverrides(plan)).Drain
	if hosts != nil {
		restartOnHosts(run, c, hosts)
	}
	steps, err := runbooks.RestartSteps(plan.member, plan.predicted, run.Args)
	if err != nil {
		return ctl.Failed(notDone, err)
	}
	if o.dryRun {
		return o.f.Finish(o.document(plan, runbooks.Planned(run.Book, steps)))
	}

	if err := o.confirm(ctx, plan, steps); err != nil {
		return ctl.Failed(notDone, err)
	}

	var leader string
	if plan.predicted.Successor != "" {
		leader = o.name
	}
	report := run.DoNow(ctx, steps, leader)
	if report.Verdict != runbooks.Pass {
		return o.failed(ctx, report)
	}

	plan.status = kit.ReadHealth(ctx, c)
	return o.f.Finish(o.document(plan, report))
}

// leaseOverrides returns the checks that the leader must skip when it records the restart's drain. It would take the
// operator's own drain of the member for a rival's, whereas plan has already checked for those of others.
func (o *memberRestart) leaseOverrides(plan restartPlan) []string {
	isOfMember := func(d api.Drain) bool { return d.Member == o.name }
	if plan.status != nil && slices.ContainsFunc(plan.status.Drains, isOfMember) {
		return []string{api.CheckDrained}
	}
	return o.override
}

// plan reads the status, and checks the restart against it.
func (o *memberRestart) plan(ctx context.Context, c *client.Client) (restartPlan, error) {
	plan := restartPlan{args: runbooks.Args{Restart: runs.FillIn(o.exec)}}
	s, err := o.readStatus(ctx, c)
	if err != nil {
		return o.planWithoutStatus(ctx, plan, err)
	}

	plan.status = &s
	member, found := runningNamed(s.Regions, o.name)
	if !found {
		return plan, &cmderr.NotFoundError{Kind: "member", Name: o.name, Nearest: api.Nearest(o.name, kit.RegionNames(s.Regions)), Try: []string{"tidalctl members list"}}
	}
	plan.member = member

	picture := forecast.PictureOf(kit.WithQueueOf(ctx, c, s, o.name))
	if drill := runs.DrillTag(o.f); drill != "" {
		picture.Drains = slices.DeleteFunc(slices.Clone(s.Drains), func(d api.Drain) bool { return d.Holder == drill })
	}
	plan.predicted = forecast.OfRestart(picture, o.name, drains.Operator(o.f.Env))
	if silent := silentMajority(s); slices.Contains(silent, o.name) {
		unknown := o.unknownQuorum(strings.Join(silent, ", ") + " do not respond here, but are a majority, and may still be working")
		checks := slices.DeleteFunc(plan.predicted.Checks, func(c api.Check) bool { return c.Code == api.CheckQuorum })
		plan.predicted.Checks = append(checks, unknown)
	}
	if plan.predicted.IsRepair && !member.Reachable {
		return plan, nil
	}

	// Even if the cluster does not depend on the member, a running process can recover and one that fails to start cannot.
	if plan.predicted.IsRepair {
		limited, cancel := context.WithTimeout(ctx, repairCheckLimit)
		defer cancel()
		ctx = limited
	}

	setups := o.f.ReadSetups(ctx, c, s)
	plan.args.Down = longestDrain(setups)
	if found := doctor.Named(checkRestartFails).Check(doctor.Input{Status: s, Setups: setups}); found.Fails() && slices.Contains(found.Members, o.name) {
		plan.predicted.Checks = append(plan.predicted.Checks, api.Check{Code: checkRestartFails, Detail: found.Sentence(), Overridable: true})
	}
	return plan, nil
}

// readStatus returns the status, with fresh tests of the disks and addresses unless the member is down. They could not
// forbid its restart, and would wait for it.
func (o *memberRestart) readStatus(ctx context.Context, c *client.Client) (api.Status, error) {
	s, _, err := c.Status(ctx)
	if member, found := runningNamed(s.Regions, o.name); err != nil || !found || member.IsDown() {
		return s, err
	}

	s, _, err = c.ProbedStatus(ctx)
	if err != nil {
		return s, err
	}
	s.Addresses = c.TestAddresses(ctx, s)
	return s, nil
}

// planWithoutStatus completes plan if reading the status has failed with cause. Every member may hang, but it is also possible
// that only this machine cannot reach them.
func (o *memberRestart) planWithoutStatus(ctx context.Context, plan restartPlan, cause error) (restartPlan, error) {
	_, isUnreachable := errors.AsType[*client.UnreachableError](cause)
	isSilent := isUnreachable || errors.Is(cause, context.DeadlineExceeded)
	if !isSilent || ctx.Err() != nil {
		return plan, cause
	}

	plan.member = api.Region{Name: o.name}
	d, err := o.f.Dirs().Open("")
	switch {
	case err == nil:
		m, err := memberNamed(d, o.name)
		if err != nil {
			return plan, err
		}
		plan.member.HTTPAddr = m.HTTPAddr
		plan.member.GRPCAddr = m.GRPCAddr
	case strings.Contains(o.exec, "{host}"):
		return plan, kit.BadArgument("no member responds, so the host of " + o.name + " is unknown; write it in --exec instead of {host}")
	}

	// Without --exec, the host drains the member first if it can reach a working cluster.
	check := o.unknownQuorum("no member responds")
	check.OK = err == nil && o.exec == ""
	check.Warning = check.OK

	plan.predicted = forecast.Restart{IsRepair: true, Checks: []api.Check{check}}
	return plan, nil
}

// unknownQuorum returns the failing check for a restart that may stop a cluster which this machine cannot see.
func (o *memberRestart) unknownQuorum(why string) api.Check {
	return api.Check{Code: api.CheckQuorum, Overridable: true, Detail: why + ", so it is unknown whether the cluster depends on " + o.name}
}

// silentMajority returns the voters in s that are down but not known to be stopped, if there are enough of them for a quorum.
func silentMajority(s api.Status) (names []string) {
	for _, r := range s.Regions {
		isStopped := r.Error != nil && r.Error.Code == string(reach.Refused)
		if r.Role == api.RoleVoter && r.IsDown() && !isStopped {
			names = append(names, r.Name)
		}
	}

	// A restart of the only voter always interrupts writes, and is allowed anyway.
	if len(names) < max(s.Quorum.Needed, 2) {
		return nil
	}
	return names
}

// runningNamed returns the member with the given name. During a replacement, it prefers the one that responds.
func runningNamed(members []api.Region, name string) (member api.Region, found bool) {
	for _, m := range members {
		if m.Name == name && m.Role != api.RoleRemoved && !member.Reachable {
			member = m
			found = true
		}
	}
	return member, found
}

// refusal returns the error for a check that has failed.
func (o *memberRestart) refusal(obstacle api.Check) error {
	again := []string{"members", "restart", o.name}
	if o.exec != "" {
		again = append(again, "--exec", o.exec)
	}
	for _, check := range append(slices.Clone(o.override), obstacle.Code) {
		again = append(again, "--override", check)
	}

	code := obstacle.Code
	if code == api.CheckLinks {
		code = string(api.CodeBadLinks)
	}
	return &cmderr.RefusedError{Code: code, Detail: obstacle.Detail, Retryable: true, Try: []string{"tidalctl status", commandLine(again) + "  # to accept that"}}
}

// noWayToHost returns the error for a restart that has passed its checks, but has neither --exec nor a cluster directory.
func (o *memberRestart) noWayToHost(m api.Region) error {
	host := runs.FillIn("{host}")(m)
	if host == "" {
		host = "the host of " + o.name
	}

	name := words.Quote(o.name)
	return kit.BadArgument("this context has no cluster directory that says how to reach "+host+"; pass --exec, or restart the process yourself",
		"tidalctl members restart "+name+" --exec 'ssh -t {host} sudo systemctl restart tidald'",
		"sudo systemctl restart tidald  # on "+host,
		"kubectl -n tidal delete pod "+name+"  # on Kubernetes",
	)
}

func (o *memberRestart) confirm(ctx context.Context, plan restartPlan, steps []runbooks.Step) error {
	if o.yes { // Then there is no summary.
		for _, line := range runs.Warnings(plan.predicted.Checks...) {
			o.f.Note(line)
		}
	}

	var summary []string
	if plan.status != nil {
		summary = append(summary, kit.HealthLine(*plan.status))
	}
	summary = append(summary, kit.ForecastSummary(plan.forecast(), plan.predicted.Checks)...)
	for _, step := range steps {
		summary = append(summary, step.Name+": "+step.Command)
	}
	return o.f.Confirm(ctx, o.yes, "Restart "+o.name+"?", ctl.Lines(summary...))
}

// forecast returns the cluster while the member is stopped. It returns nil for a repair, which takes nothing away.
func (p restartPlan) forecast() *api.Forecast {
	if p.predicted.IsRepair {
		return nil
	}
	return &p.predicted.Forecast
}

// failed returns the error for a run that did not pass.
func (o *memberRestart) failed(ctx context.Context, r runbooks.Report) error {
	step := r.Steps[r.Decisive()]
	cause := errors.New(step.Name + ": " + step.Detail)
	if ctx.Err() != nil {
		cause = context.Cause(ctx)
	}

	if hasBegun := !r.Steps[0].StartedAt.IsZero(); !hasBegun {
		if ctx.Err() == nil {
			cause = drains.Refusal(step.Detail)
		}
		return ctl.Failed(o.name+" was not restarted", cause)
	}
	return &ctl.ActionError{
		What: "the restart of " + o.name + " did not finish", Err: cause,
		Effect: api.EffectUnknown, Try: []string{
			"tidalctl why " + words.Quote(o.name),
			"sudo journalctl -u tidald  # on its host, if the process does not start",
			"tidalctl status",
		},
	}
}

// memberRestartAnswer is the output of "members restart".
type memberRestartAnswer struct {
	OK     bool        `json:"ok"`
	DryRun bool        `json:"dry_run,omitempty"`
	Name   string      `json:"name"`
	Checks []api.Check `json:"checks"`
	// Forecast describes the cluster while the member is stopped. It is omitted if the restart takes nothing away.
	Forecast *api.Forecast     `json:"forecast,omitempty"`
	Steps    []runbooks.Result `json:"steps"`
	kit.ClusterHealth
}

func (o *memberRestart) document(plan restartPlan, report runbooks.Report) output.Document {
	_, isRefused := forecast.Blocker(plan.predicted.Checks, o.override)
	a := memberRestartAnswer{
		OK: !isRefused, DryRun: o.dryRun, Name: o.name, Checks: plan.predicted.Checks,
		Forecast: plan.forecast(), Steps: report.Steps, ClusterHealth: kit.HealthOf(plan.status),
	}
	if o.dryRun && a.OK {
		a.Checks = kit.WithEffect(a.Checks, true, "%s would be restarted with: %s", o.name, report.Steps[len(report.Steps)-1].Command)
	}

	document := output.Document{Kind: "member-restart", Value: a, Names: []string{o.name}, View: func(bool) output.View {
		v := kit.Head(plan.status)
		if o.dryRun {
			v.Notes = kit.DryRunNotes("restart", a.OK, a.Forecast, a.Checks)
			v.Sections = kit.ChecksTable(a.Checks)
			return v
		}

		v.Notes = slices.Concat(v.Notes, []string{o.name + " was restarted in " + kit.Age(report.TookMS)}, asWarnings(report.Changes))
		return v
	}}
	if isRefused {
		document.Exit = exitcode.Refused
	}
	return document
}
