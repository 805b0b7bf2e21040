package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/output"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
)

const (
	// drainTimeout is the default timeout for a drain.
	drainTimeout = time.Minute
	// drainPoll is how often a waiting drain polls the cluster status.
	drainPoll = 500 * time.Millisecond
	// mostTransfers limits the leadership transfers in one drain, in case the member keeps being re-elected.
	mostTransfers = 3
)

// drain is one run of "members drain".
type drain struct {
	f           *kit.Factory
	name        string
	dryRun, yes bool

	client    *client.Client
	restart   []api.Check // a warning if the member would fail to restart; computed only once
	transfers int
	movedTo   string // the target of this run's latest leadership transfer
}

func newDrainCmd(f *kit.Factory) *cobra.Command {
	f.Prints("drain", "The result of a drain, or its checks: members drain.", drainAnswer{})
	d := &drain{f: f}
	cmd := &cobra.Command{
		Use:   "drain NAME",
		Short: "Prepare a member for shutdown or maintenance",
		Long: `Transfer leadership away from a member, and return once it can be stopped without blocking
writes or losing a shard. If the other members are not ready to take over, the command first
waits for them, for up to a minute or --timeout. If they never could, as in a cluster with
two voters, it fails immediately.

A drain is not recorded, so there is nothing to undo. The member keeps serving and may be
re-elected, so stop it right away, and drain only one member at a time.

Exit 0: the member can be stopped. 6: it cannot; the error explains why, and whether
leadership has already moved.`,
		Example: `  tidalctl members drain eu-west --dry-run
  tidalctl members drain eu-west --yes && ssh -t eu-west sudo reboot`,
		Annotations:       ctl.ImpactChange.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: f.CompleteMembers(),
		RunE: func(cmd *cobra.Command, args []string) error {
			d.name = args[0]
			return d.run(cmd.Context())
		},
	}
	cmd.Flags().BoolVar(&d.dryRun, "dry-run", false, kit.UsageDryRun)
	cmd.Flags().BoolVar(&d.yes, "yes", false, kit.UsageYes)
	return ctl.Offer(cmd, ctl.Action{On: "member", Rank: 15, Title: "Prepare {} for shutdown", Args: "{}"})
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
// safe to stop. It returns that final state.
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

		obstacle, found := look.obstacle()
		switch {
		case !found && look.result.Successor == "":
			return look, nil
		case !found && d.transfers < mostTransfers:
			if err := d.transfer(ctx, look); err != nil {
				return look, err
			}
			continue
		case !found:
			return look, &ctl.RefusedError{Code: "leader", Detail: "leadership keeps returning to " + d.name, Try: []string{"tidalctl status"}}
		}

		hopeless := look.hopeless()
		if hopeless || time.Now().Add(drainPoll).After(end) {
			if obstacle.Code == api.CheckLinks {
				obstacle.Code = string(api.CodeBadLinks)
			}
			return look, &ctl.RefusedError{Code: obstacle.Code, Detail: obstacle.Detail, Try: []string{"tidalctl status"}, Retryable: !hopeless}
		}

		progress.Show(obstacle.Detail)
		if err := client.Sleep(ctx, drainPoll); err != nil {
			return look, err
		}
	}
}

func (d *drain) transfer(ctx context.Context, look drainLook) error {
	ctx, cancel := context.WithTimeout(ctx, promoteTimeout)
	defer cancel()

	to := look.result.Successor
	req := api.PromoteRequest{Region: to, OperationID: client.NewOperationID(), TimeoutMS: api.DefaultPromoteTimeoutMS}

	// The leader's link check assumes that it will keep running, and may reject a successor with worse
	// connectivity. Override the check only when it would fail, since earlier versions do not have it.
	if !forecast.Of(look.picture, forecast.Change{Leader: to}).LinksCheck().OK && len(look.status.BadLinks) > 0 {
		req.OverrideLinks = true
	}

	d.transfers++
	_, _, err := d.client.Promote(ctx, req)
	if err == nil {
		d.movedTo = to
	}
	return err
}

// failed wraps err for the command, mentioning any leadership transfer that already happened.
func (d *drain) failed(err error) error {
	what := d.name + " was not drained"
	if d.movedTo != "" {
		return kit.Halfway(what, err, "leadership has moved to "+d.movedTo)
	}
	return ctl.Failed(what, err)
}

// drainLook is a cluster status together with a forecast of what stopping the member would do.
type drainLook struct {
	member  string
	status  api.Status
	source  client.Source
	picture forecast.Picture
	result  forecast.Result
	checks  []api.Check
}

func (d *drain) look(ctx context.Context) (drainLook, error) {
	s, source, err := d.client.Status(ctx)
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

	look := drainLook{member: d.name, status: s, source: source, picture: forecast.PictureOf(s)}
	look.result = forecast.Of(look.picture, forecast.Stop(d.name))
	look.checks = stopChecks(d.name, look.result, sharesOf(d.name, s))
	look.checks = slices.Concat(look.checks, restartWarning(d.name, s), d.restart)
	return look, nil
}

// startWarning returns a warning if member would fail to start with its current files. This does not block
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

// obstacle returns the first check that fails.
func (l drainLook) obstacle() (api.Check, bool) {
	failed := slices.IndexFunc(l.checks, func(c api.Check) bool { return !c.OK })
	if failed < 0 {
		return api.Check{}, false
	}
	return l.checks[failed], true
}

// hopeless reports whether stopping the member would be unsafe even if all members and links were healthy.
func (l drainLook) hopeless() bool {
	// A learner is about to become a voter.
	if slices.ContainsFunc(l.picture.Members, func(m forecast.Member) bool { return m.Learner }) {
		return false
	}

	well := forecast.Picture{Leader: l.picture.Leader}
	for _, m := range l.picture.Members {
		well.Members = append(well.Members, forecast.Sound(m.Name, m.Voter))
	}
	for _, shard := range l.status.Shards {
		holders := kit.NamesOf(shard.Copies, func(c api.ShardCopy) string { return c.Member })
		well.Shards = append(well.Shards, forecast.Shard{Number: shard.Shard, Holders: holders})
	}
	return !kit.AllPass(stopChecks(l.member, forecast.Of(well, forecast.Stop(l.member)), sharesOf(l.member, l.status)))
}

// sharesOf returns the shards of which member may hold a readable replica. It ignores the replicas' reported
// state, because the observer may be unable to reach the member.
func sharesOf(member string, s api.Status) (shards []int) {
	runs := slices.ContainsFunc(s.Regions, func(r api.Region) bool { return r.Name == member && !r.IsDown() })
	for _, shard := range s.Shards {
		if runs && slices.ContainsFunc(shard.Copies, func(c api.ShardCopy) bool { return c.Member == member }) {
			shards = append(shards, shard.Shard)
		}
	}
	return shards
}

// stopChecks returns the checks that decide whether member is safe to stop. r is the forecast without it, and
// held lists the shards that it holds.
func stopChecks(member string, r forecast.Result, held []int) []api.Check {
	q := r.After.Quorum
	majority := api.Check{
		Code: api.CheckQuorum, OK: true, Measured: new(float64(q.Up)), Threshold: new(float64(q.Needed)), Unit: "voters",
		Detail: fmt.Sprintf("without %s, %d of %d voters are up, and %d are needed", member, q.Up, q.Voters, q.Needed),
	}
	switch {
	case len(r.After.Writers) == 0:
		majority.OK = false
		majority.Detail += ", so writes would stop"
	case r.Risk != "":
		majority = api.Check{Code: api.CheckQuorum, Detail: "without " + member + ", " + r.Risk}
	}

	checks := []api.Check{majority}
	if links := r.LinksCheck(); !links.OK {
		links.Overridable = false
		checks = []api.Check{links, majority}
	}
	if r.Shards == 0 {
		return checks
	}

	lost := slices.DeleteFunc(slices.Clone(r.After.LostShards), func(number int) bool { return !slices.Contains(held, number) })
	shards := api.Check{
		Code: api.CheckShards, OK: len(lost) == 0, Measured: new(float64(r.Shards - len(lost))), Threshold: new(float64(r.Shards)), Unit: "shards",
		Detail: "no shard depends on " + member,
	}
	if !shards.OK {
		shards.Detail = fmt.Sprintf("%s has the only readable replica of %d of %d shards", member, len(lost), r.Shards)
	}
	return append(checks, shards)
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
	kit.Observed
}

func (d *drain) document(look drainLook) output.Document {
	ok := kit.AllPass(look.checks)
	effect := d.name + " is not the leader, so nothing would change"
	if look.result.Successor != "" {
		effect = look.result.Successor + " would become the leader; " + d.name + " would keep running"
	}

	a := drainAnswer{
		OK: ok, DryRun: d.dryRun, Name: d.name, TransferredTo: d.movedTo, Checks: kit.WithEffect(look.checks, d.dryRun && ok, "%s", effect),
		Forecast: look.result.Forecast, Observed: kit.SeenBy(look.source, &look.status),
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
		v.Notes = append(v.Notes, kit.ForecastSummary(nil, a.Checks)...)
		return v
	}}
	if !ok {
		document.Exit = ctl.ExitRefused
	}
	return document
}
