package members

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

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
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
)

const (
	// drainTimeout is the default timeout for a drain.
	drainTimeout = time.Minute
	// mostTransfers limits the leadership transfers in one drain, in case the member keeps being re-elected.
	mostTransfers = 3

	checkSharedDrain = "shared_drain"
)

// drain is one run of "members drain".
type drain struct {
	f           *kit.Factory
	name        string
	dryRun, yes bool
	reason      string
	lasts       time.Duration
	override    []string
	hook        shutdownHook

	client    *client.Client
	restart   []api.Check       // a warning if the member would fail to restart; computed only once
	addresses []api.AddressTest // tested only once
	transfers int
	movedTo   string // the target of this run's latest leadership transfer

	recorded      *api.Drain
	mayBeRecorded bool // the response to a request to record the drain was lost
}

func newDrainCmd(f *kit.Factory) *cobra.Command {
	f.Prints("drain", "The result of a drain, or its checks: members drain.", drainAnswer{})
	d := &drain{f: f, hook: shutdownHook{lookup: lookupService}}
	cmd := &cobra.Command{
		Use:   "drain NAME",
		Short: "Prepare a member for shutdown or maintenance",
		Long: `Transfer leadership away from a member, and return once it can be stopped without blocking
writes or losing data. If the other members are not ready to take over, the command first
waits for them, for up to a minute or --timeout. If they never could, as in a cluster with
two voters, it fails immediately.

The drain is recorded in the cluster, and "tidalctl status" shows it. Other operators' commands
then treat the member as down, and wait or refuse if the cluster cannot spare both. The record
ends when the member has restarted and caught up, after --for, or with "tidalctl members undrain".
The member keeps serving and may be re-elected, so stop it soon.

Use --on-shutdown in a hook that delays a shutdown but cannot cancel it, such as a preStop hook
on Kubernetes. NAME then defaults to the host name, and the command stops waiting once the
cluster has accepted no writes for 10 seconds.

Exit 0: the member can be stopped. 6: it cannot; the error explains why, and whether
leadership has already moved.`,
		Example: `  tidalctl members drain eu-west --dry-run
  tidalctl members drain eu-west --yes && ssh -t eu-west sudo reboot`,
		Annotations: ctl.ImpactChange.Annotation(),
		Args: func(cmd *cobra.Command, args []string) error {
			if d.hook.isEnabled && len(args) == 0 {
				return nil
			}
			return cobra.ExactArgs(1)(cmd, args)
		},
		ValidArgsFunction: f.CompleteMembers(),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			d.name, err = d.hook.member(args)
			if err != nil {
				return err
			}
			if err := d.checkFlags(); err != nil {
				return err
			}

			// The checks append a probe entry, which a refused command must not do.
			if err := d.f.MayChange(); err != nil && !d.dryRun {
				return d.failed(err)
			}
			return d.run(cmd.Context())
		},
	}
	cmd.Flags().BoolVar(&d.dryRun, "dry-run", false, kit.UsageDryRun)
	cmd.Flags().BoolVar(&d.yes, "yes", false, kit.UsageYes)
	cmd.Flags().StringVar(&d.reason, "reason", "", "`text` that tells other operators why")
	cmd.Flags().DurationVar(&d.lasts, "for", api.DefaultDrainMS*time.Millisecond, "let the drain expire after this `duration`")
	cmd.Flags().BoolVar(&d.hook.isEnabled, "on-shutdown", false, "run as a shutdown hook, which does not wait during an outage")
	cmd.Flags().StringVar(&d.hook.ifResolves, "if-resolves", "", "with --on-shutdown, wait only while this `host` name exists")
	kit.OverrideFlag(cmd, &d.override, api.CheckDrained, api.CheckClients, api.CheckLastCopy)
	return ctl.Offer(cmd, ctl.Action{On: "member", Rank: 15, Title: "Prepare {} for shutdown", Args: "{}"})
}

// checkFlags rejects bad flags before leadership moves.
func (d *drain) checkFlags() error {
	const least, most = api.MinDrainMS * time.Millisecond, api.MaxDrainMS * time.Millisecond
	switch {
	case d.lasts < least || d.lasts > most:
		return kit.BadArgument(fmt.Sprintf("--for is %s; expected %s to %.0fh", d.lasts, least, most.Hours()))
	case len(d.reason) > api.MaxDrainText:
		return kit.BadArgument(fmt.Sprintf("--reason has %d bytes; the limit is %d", len(d.reason), api.MaxDrainText))
	case strings.ContainsFunc(d.reason, unicode.IsControl):
		return kit.BadArgument(fmt.Sprintf("--reason is %q; expected one line without control characters", d.reason))
	}
	return nil
}

func (d *drain) run(ctx context.Context) (err error) {
	d.client, err = d.f.Client(client.ReadTimeout)
	if err != nil {
		return d.failed(err)
	}

	look, err := d.look(ctx)
	if err != nil {
		return d.failed(err)
	}
	d.restart = startWarning(d.name, doctor.Input{Status: look.status, Setups: d.f.ReadSetups(ctx, d.client, look.status)})
	look.checks = append(look.checks, d.restart...)
	if d.dryRun {
		return d.f.Finish(d.document(look))
	}

	summary := slices.Concat([]string{kit.HealthLine(look.status)}, kit.ForecastSummary(&look.result.Forecast, look.checks))
	if err := d.f.Confirm(ctx, d.yes, "Drain "+d.name+"?", ctl.Lines(summary...)); err != nil {
		return d.failed(err)
	}

	look, err = d.await(ctx)
	if err != nil {
		return d.failed(err)
	}
	return d.f.Finish(d.document(look))
}

// await polls the cluster, transferring leadership if necessary, until the member is not the leader and is
// safe to stop. It then records the drain, and returns that final state.
func (d *drain) await(ctx context.Context) (drainLook, error) {
	progress := d.f.Progress("waiting until " + d.name + " can be stopped")
	defer progress.End()

	// The deadline is not put on ctx, because a poll that it cut short could not report what is blocking the
	// drain. Each poll has its own timeout.
	for end := time.Now().Add(d.f.Timeout(drainTimeout)); ; {
		look, err := d.look(ctx)
		if err != nil {
			return look, err
		}

		obstacle, found := forecast.Blocker(look.checks, d.override)
		switch {
		case found:
			err = refusalOf(obstacle, look.picture.CanSpare(d.name))
		case look.result.Successor == "":
			// The leader checks the drains again, because another operator may have been quicker.
			err = d.record(ctx, &look)
		case d.transfers < mostTransfers:
			err = d.transfer(ctx, look)
			if err == nil {
				continue
			}
			if _, mustWait := errors.AsType[*cmderr.RefusedError](err); !mustWait {
				return look, err
			}
		default:
			return look, &cmderr.RefusedError{Code: "leader", Detail: "leadership keeps returning to " + d.name, Try: []string{"tidalctl status"}}
		}

		refused, isRefused := errors.AsType[*cmderr.RefusedError](err)
		isHopeless := isRefused && !refused.Retryable || !drains.IsTransient(err)
		if err == nil || isHopeless || ctx.Err() != nil || time.Now().Add(drains.Poll).After(end) {
			return look, err
		}

		if err := d.hook.reasonToGiveUp(ctx, d.name, look.result.Now, found); err != nil {
			return look, err
		}

		if isRefused {
			progress.Show(refused.Detail)
		}
		if err := client.Sleep(ctx, drains.Poll); err != nil {
			return look, err
		}
	}
}

// refusalOf returns the error for a failed check. canHelp reports whether waiting may make it pass.
func refusalOf(obstacle api.Check, canHelp bool) error {
	switch obstacle.Code {
	case api.CheckDrained:
		return drains.Refusal(obstacle.Detail)
	case api.CheckClients:
		return clientsRefusal(obstacle)
	case api.CheckLinks:
		obstacle.Code = string(api.CodeBadLinks)
	}
	return &cmderr.RefusedError{Code: obstacle.Code, Detail: obstacle.Detail, Try: []string{"tidalctl status"}, Retryable: canHelp}
}

// record records the drain in the cluster. If drains are not available, it adds a warning to look instead.
func (d *drain) record(ctx context.Context, look *drainLook) (err error) {
	req := api.DrainRequest{Name: d.name, By: drains.Operator(d.f.Env), Reason: d.reason, DurationMS: d.lasts.Milliseconds()}
	if slices.Contains(d.override, api.CheckDrained) { // The leader makes no other check.
		req.Override = []string{api.CheckDrained}
	}

	d.recorded, err = drains.Record(ctx, d.client, req)
	if unrecorded, ok := errors.AsType[*drains.UnrecordedError](err); ok {
		look.checks = append(look.checks, api.Check{Code: "recorded", OK: true, Warning: true, Detail: unrecorded.Error()})
		return nil
	}

	isWarned := slices.ContainsFunc(look.checks, func(c api.Check) bool { return c.Code == checkSharedDrain })
	if d.recorded != nil && !isWarned { // Another drain may be newer than the status in look.
		if s := kit.ReadHealth(ctx, d.client); s != nil {
			look.checks = append(look.checks, d.sharedWarning(s.Drains...)...)
		}
	}

	_, isLost := errors.AsType[*client.LostError](err)
	d.mayBeRecorded = d.mayBeRecorded || isLost
	return err
}

// transfer moves leadership to the successor in look. It returns a *cmderr.RefusedError if the successor has been drained
// since then.
func (d *drain) transfer(ctx context.Context, look drainLook) error {
	ctx, cancel := context.WithTimeout(ctx, kit.ChangeTimeout)
	defer cancel()

	to := look.result.Successor
	req := api.PromoteRequest{Region: to, OperationID: api.DrainOperationPrefix + client.NewOperationID(), TimeoutMS: api.DefaultPromoteTimeoutMS}

	// The leader's link check assumes that it will keep running, and may reject a successor with worse
	// connectivity. Override the check only when it would fail.
	if !forecast.Of(look.picture, forecast.Change{Leader: to}).LinksCheck().OK && len(look.status.BadLinks) > 0 {
		req.OverrideLinks = true
	}
	req.OverrideDrained = slices.Contains(d.override, api.CheckDrained) && len(look.status.Drains) > 0

	_, _, err := d.client.Promote(ctx, req)
	if refused, ok := errors.AsType[*client.ProblemError](err); ok && refused.Problem.Code == api.CodeDrained {
		return drains.Refusal(refused.Problem.Detail)
	}

	d.transfers++
	if err == nil {
		d.movedTo = to
	}
	return err
}

// failed wraps err for the command, mentioning any leadership transfer that already happened.
func (d *drain) failed(err error) error {
	if d.mayBeRecorded {
		return ctl.Doubtful("it is unknown whether "+d.name+" was drained; do not stop it", err, "tidalctl status")
	}

	what := d.name + " was not drained"
	if d.movedTo != "" {
		return kit.Halfway(what, err, "leadership has moved to "+d.movedTo)
	}
	return ctl.Failed(what, err)
}

// drainLook is a cluster status together with a forecast of what stopping the member would do.
type drainLook struct {
	status  api.Status
	source  client.Source
	picture forecast.Picture
	result  forecast.Result
	checks  []api.Check
}

func (d *drain) look(ctx context.Context) (drainLook, error) {
	s, source, err := d.client.ProbedStatus(ctx)
	if err != nil {
		return drainLook{}, err
	}

	if names := kit.RegionNames(s.Regions); !slices.Contains(names, d.name) {
		problem := (&api.NotFoundError{What: "member", Name: d.name}).Problem()
		if near := api.Nearest(d.name, names); len(near) > 0 {
			problem.Detail += "; did you mean: " + strings.Join(near, ", ")
		}
		return drainLook{}, kit.Refusal(source, problem)
	}

	// A shutdown hook cannot cancel the stop, so it would only be delayed by addresses that time out.
	if d.addresses == nil && !d.hook.isEnabled {
		d.addresses = d.client.TestAddresses(ctx, s)
	}
	s.Addresses = d.addresses

	look := drainLook{status: s, source: source, picture: forecast.PictureOf(kit.WithQueueOf(ctx, d.client, s, d.name))}
	look.result = forecast.Of(look.picture, forecast.Drain(d.name))
	look.checks = slices.Concat(look.result.Checks(), restartWarning(d.name, s), d.restart, d.sharedWarning(s.Drains...))
	return look, nil
}

// sharedWarning returns a warning if someone else has drained the same member. It cannot be a refusal, because a
// shutdown hook drains the member that its operator has just drained.
func (d *drain) sharedWarning(recorded ...api.Drain) []api.Check {
	for _, other := range recorded {
		isOwn := other.Holder == "" && other.By == drains.Operator(d.f.Env)
		if other.Member == d.name && !isOwn {
			detail := other.Text() + " too, and its next restart ends the drain for both of you; if that restart is not yours, drain it again before you stop it"
			return []api.Check{{Code: checkSharedDrain, OK: true, Warning: true, Detail: detail}}
		}
	}
	return nil
}

// startWarning returns a warning if member would fail to start with its current files or disk. This does not block
// the drain, because the member may be stopping so that they can be fixed, or for good.
func startWarning(member string, in doctor.Input) []api.Check {
	found := doctor.Named("restart_fails").Check(in)
	if !found.Bad() || !slices.Contains(found.Members, member) {
		return nil
	}
	return []api.Check{{Code: found.Check, OK: true, Warning: true, Detail: found.Sentence()}}
}

// restartWarning returns a warning if new connections between member and a peer are failing, since a restart
// would drop the existing ones.
func restartWarning(member string, s api.Status) []api.Check {
	closed := forecast.Links(s.BadLinks).Of(member).Where(func(l api.BadLink) bool { return l.NewFailure != "" })
	if len(closed) == 0 {
		return nil
	}

	detail := closed.Describe() + ", so " + member + " could not reconnect to all its peers after a restart"
	return []api.Check{{Code: "connections_fail", OK: true, Warning: true, Detail: detail}}
}

// drainAnswer is the output of "members drain".
type drainAnswer struct {
	OK     bool   `json:"ok"` // the member can be stopped (in a dry run, after a leadership transfer)
	DryRun bool   `json:"dry_run,omitempty"`
	Name   string `json:"name"`
	// TransferredTo is the new leader. It is omitted if no transfer was needed.
	TransferredTo string       `json:"transferred_to,omitempty"`
	Checks        []api.Check  `json:"checks"`
	Forecast      api.Forecast `json:"forecast"` // "after" describes the cluster once the member has stopped
	// Drain is the record in the cluster. It is omitted in a dry run, and if the cluster cannot record drains.
	Drain *api.Drain `json:"drain,omitempty"`
	kit.Observed
}

func (d *drain) document(look drainLook) output.Document {
	_, isRefused := forecast.Blocker(look.checks, d.override)
	ok := !isRefused
	effect := d.name + " is not the leader, so it would only be marked as drained"
	if look.result.Successor != "" {
		effect = look.result.Successor + " would become the leader; " + d.name + " would keep running, marked as drained"
	}

	a := drainAnswer{
		OK: ok, DryRun: d.dryRun, Name: d.name, TransferredTo: d.movedTo, Checks: kit.WithEffect(look.checks, d.dryRun && ok, "%s", effect),
		Forecast: look.result.Forecast, Drain: d.recorded, Observed: kit.SeenBy(look.source, &look.status),
	}
	document := output.Document{Kind: "drain", Value: a, Names: []string{d.name}, View: func(bool) output.View {
		v := kit.Head(&look.status)
		if d.dryRun {
			v.Notes = kit.DryRunNotes("drain", ok, &a.Forecast, a.Checks)
			v.Sections = kit.ChecksTable(a.Checks)
			return v
		}

		if d.movedTo != "" {
			v.Notes = append(v.Notes, "leadership has moved from "+d.name+" to "+d.movedTo)
		}
		v.Notes = append(v.Notes, d.name+" can be stopped now", "then   "+a.Forecast.After.Text)
		if d.recorded != nil {
			v.Notes = append(v.Notes, "it counts as down until it has restarted, or until "+d.recorded.ExpiresAt.Format("15:04:05Z")+"; to cancel: tidalctl members undrain "+words.Quote(d.name))
		}
		v.Notes = append(v.Notes, kit.ForecastSummary(nil, a.Checks)...)
		return v
	}}
	if !ok {
		document.Exit = exitcode.Refused
	}
	return document
}
