package members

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
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// startsWithin is how long to wait for the local member's first response.
const startsWithin = 10 * time.Second

// joinPoll is how often the joining member's status is polled.
const joinPoll = 200 * time.Millisecond

// phaseRemoved is the phase of a member that was removed from its cluster.
const phaseRemoved = "removed"

type joinOptions struct {
	f *kit.Factory

	Seeds  []string
	Name   string // the expected member name, or empty for any
	Rejoin bool
	Yes    bool
	NoWait bool
	Stall  time.Duration

	NonVoter   bool
	HoldShards bool // let a non-voter hold shard replicas
	// ShardsGiven is set if --hold-shards is on the command line, true or false. Otherwise the member keeps its setting.
	ShardsGiven bool

	// again is the command that resumes watching the join.
	again string
	// moved is when the join last made progress, or when the operator confirmed it.
	moved time.Time
}

// NewJoinCmd returns the "tidalctl join" command.
func NewJoinCmd(f *kit.Factory) *cobra.Command {
	f.Prints("join", "A member that has joined or is joining: join.", joinAnswer{})
	o := &joinOptions{f: f, again: "tidalctl join"}
	cmd := &cobra.Command{
		Use:   "join [--seed URL]",
		Short: "Join the member on this machine to a cluster",
		Long: `Join the member on this machine to a cluster. Start it first, either with "tidalctl start" or
with "tidald serve" and --await-join or --seed. The command gives it the address of a seed,
which can be any existing member, and shows its progress until it becomes a voter: admit,
snapshot, catch up, promote. To start and join a member from your own machine, use
"tidalctl members add".

A member started from a bundle needs no flags, because its address, CA, key and seeds are
already on this machine. Otherwise, the joining member is the first --endpoint, or a local
endpoint from the context or TIDALCTL_ENDPOINTS. By default, the command tries
http://127.0.0.1:9501 and then the seed's port on this machine.

--dry-run asks the leader whether it would admit the member, and tests the connection between
them in both directions. It exits with 6 if the join would currently fail.

If a firewall keeps the member from reaching some voters, and that would lower the fault
tolerance, it remains a learner until those links work. The command names them, and waits.

With --non-voter, the member becomes a read replica: it serves reads and forwards writes, but
never votes. The command returns as soon as the member is ready. If you omit --hold-shards,
the member holds shards only if it was started with that flag. --hold-shards is rejected if it
is too late for it to take effect.

It is always safe to run the command again. Ctrl-C only stops the progress display, and the
member keeps joining. There is no time limit unless you pass --timeout, but the command exits
with 124 if there is no progress for --stall-timeout. Exit 6: the member belongs to a
different cluster from the seed, was removed, cannot join as a non-voter, has keys that the
cluster rejects, lacks a newly issued API key, or is unreachable from the leader.`,
		Example: `  tidalctl join --seed https://db1.example:9500
  tidalctl join --seed https://db1.example:9500 --non-voter --yes
  tidalctl --endpoint http://127.0.0.1:9504 join --seed http://127.0.0.1:9501`,
		Annotations: ctl.ImpactChange.Annotation(),
		PreRun:      func(cmd *cobra.Command, _ []string) { o.ShardsGiven = o.NonVoter && cmd.Flags().Changed("hold-shards") },
		RunE: func(cmd *cobra.Command, _ []string) error {
			return runJoin(cmd.Context(), o)
		},
	}
	flags := cmd.Flags()
	flags.StringArrayVar(&o.Seeds, "seed", nil, "`URL` of any existing member (repeatable; default: the seeds in the bundle)")
	kit.CompleteFlag(cmd, "seed", o.completeSeed)
	flags.StringVar(&o.Name, "name", "", "fail unless the member on this machine has this `name`")
	flags.BoolVar(&o.Rejoin, "rejoin", false, "join even if a member with this name was removed")
	flags.BoolVar(&o.NonVoter, "non-voter", false, "join as a read replica, which serves reads and never votes")
	flags.BoolVar(&o.HoldShards, "hold-shards", false, usageHoldShards)
	flags.BoolVar(&o.Yes, "yes", false, "skip the confirmation prompt")
	flags.BoolVar(&o.NoWait, "no-wait", false, "send the seeds and return")
	flags.DurationVar(&o.Stall, "stall-timeout", kit.StallTimeout, "stop after this `duration` without progress")
	return f.WithPreview(cmd, o.preview)
}

// joinAnswer is the output of "join".
type joinAnswer struct {
	Name      string `json:"name"`
	ID        string `json:"id"`
	ClusterID string `json:"cluster_id"`
	Role      string `json:"role"`  // empty until the member is admitted
	Phase     string `json:"phase"` // admit, snapshot, catch up, promote, done
	Detail    string `json:"detail"`
	TookMS    int64  `json:"took_ms"`
}

// inspect finds the joining member and validates the flags against its status.
func (o *joinOptions) inspect(ctx context.Context) (c *client.Client, s api.LocalStatus, err error) {
	const notDone = "no member joined"
	if o.HoldShards && !o.NonVoter {
		return nil, s, kit.BadArgument("--hold-shards needs --non-voter: every voter holds shards", "tidalctl join --seed URL --non-voter --hold-shards")
	}
	o.Seeds = o.f.Selection().WithSchemes(o.Seeds)
	if err := o.checkSeeds(); err != nil {
		return nil, s, err
	}

	o.f.Selection().PreferHost()
	candidates, err := o.candidates()
	if err != nil {
		return nil, s, ctl.Failed(notDone, err)
	}
	c, s, err = o.find(ctx, "the member on this machine", candidates)
	if silent, ok := errors.AsType[*client.UnreachableError](err); ok && silent.Tried[0].Proxy() == "" && !silent.Expired() && silent.Corrected() == "" {
		seed, other := "URL", words.OtherEndpoint(candidates[0].Endpoints()[0])
		if len(o.Seeds) > 0 {
			seed, other = words.Quote(o.Seeds[0]), words.OtherEndpoint(o.Seeds[0])
		}
		return nil, s, &ctl.ActionError{What: "the member on this machine does not respond, so it did not join", Err: err,
			Try: []string{"tidalctl start BUNDLE  # if it is not running", "tidalctl --endpoint " + other + " join --seed " + seed + "  # if it listens at another address"}}
	}
	if err != nil {
		return nil, s, ctl.Failed(notDone, err)
	}
	if o.Name != "" && s.Name != o.Name {
		return nil, s, ctl.Failed(notDone, &cmderr.UsageError{Code: "wrong_member", Detail: fmt.Sprintf("the member on this machine is %s, not %s: pass the intended member's address with --endpoint", s.Name, o.Name)})
	}
	if err := o.checkHost(c, s); err != nil {
		return nil, s, ctl.Failed(notDone, err)
	}
	if err := o.checkRole(s); err != nil {
		return nil, s, err
	}
	if len(o.Seeds) == 0 && joins(s) && !admitted(s) {
		o.Seeds = o.seedsOfBundle(s.Name)
	}
	if err := o.checkSchemes(c); err != nil {
		return nil, s, ctl.Failed(s.Name+" did not join", err)
	}
	for _, seed := range o.Seeds {
		if err := o.compare(ctx, s, seed, joins(s)); err != nil {
			return nil, s, ctl.Failed(s.Name+" did not join", err)
		}
	}
	if err := o.checkBundle(ctx, s); err != nil {
		return nil, s, ctl.Failed(s.Name+" did not join", err)
	}
	return c, s, nil
}

// checkRole rejects a member that was removed, or that cannot take the requested role.
func (o *joinOptions) checkRole(s api.LocalStatus) error {
	if s.Phase == phaseRemoved {
		detail := s.Name + " was removed from its cluster; to join again, it needs an empty data directory"
		if s.Outbox.Pending > 0 {
			detail += "; its outbox still has " + words.Plural(s.Outbox.Pending, "ack=local write") + ", so first let it reach a member and hand them over"
		}
		return ctl.Failed(s.Name+" did not join", &cmderr.RefusedError{Code: "removed", Detail: detail, Try: []string{"tidalctl explain removed"}})
	}
	if o.NonVoter {
		if err := cmp.Or(canBeNonVoter(s), o.canHaveShards(s)); err != nil {
			return ctl.Failed(s.Name+" did not join as a non-voter", err)
		}
	}
	return nil
}

// joins reports whether a member has yet to join.
func joins(s api.LocalStatus) bool { return s.Phase == api.PhaseWaiting || s.Phase == api.PhaseJoining }

func (o *joinOptions) preview(ctx context.Context, _ []string) ([]api.Check, error) {
	c, s, err := o.inspect(ctx)
	switch {
	case err != nil:
		return nil, err
	case !joins(s) || len(o.Seeds) == 0 && admitted(s):
		return []api.Check{kit.Effect("%s was already admitted, so nothing would change: %s", s.Name, joinStep(s).Detail)}, nil
	case len(o.Seeds) == 0:
		return nil, noSeed(c)
	}

	checks, err := o.dryRun(ctx, c, s.Name)
	return kit.WithEffect(checks, kit.AllPass(checks), "%s would ask %s to admit it %s", s.Name, strings.Join(o.Seeds, ", "), o.admission(s)), err
}

// admission describes the role in which the member will join.
func (o *joinOptions) admission(s api.LocalStatus) string {
	switch {
	case o.HoldShards, s.JoinsWithShards:
		return "as a non-voter that holds shard replicas"
	case o.asNonVoter(s):
		return "as a non-voter"
	}
	return "as a learner, and become a voter automatically"
}

// admitted reports whether a joining member has been admitted, and so no longer needs seeds.
func admitted(s api.LocalStatus) bool { return s.Phase == api.PhaseJoining && s.ID != "" }

func noSeed(member *client.Client) error {
	return kit.BadArgument("--seed is required: the URL of any member of the cluster", "tidalctl join --seed "+words.OtherEndpoint(member.Endpoints()[0]))
}

func runJoin(ctx context.Context, o *joinOptions) error {
	start := time.Now()
	c, s, err := o.inspect(ctx)
	if err != nil {
		return err
	}
	o.moved = time.Now()
	if joins(s) {
		if err := o.invite(ctx, c, s); err != nil {
			return ctl.Failed(s.Name+" did not join", err)
		}
	} else if a := joinStep(s); a.Phase == joinDone {
		a.Detail = s.Name + " is already a " + doctor.RoleName(a.Role) + ", as member " + s.ID + "; nothing changed"
		return o.f.Printer().Print(joinDocument(a))
	}
	if o.NoWait {
		return o.f.Printer().Print(joinDocument(o.step(s)))
	}

	a, err := o.watch(ctx, c, s.Name, start)
	if err != nil {
		return err
	}
	return o.f.Printer().Print(joinDocument(a))
}

// compare rejects a seed that is the local member itself, or that belongs to a different cluster. If joins is
// set, an unreachable seed is accepted, because the member will keep trying it anyway.
func (o *joinOptions) compare(ctx context.Context, here api.LocalStatus, seed string, joins bool) error {
	c, err := o.f.At(seed, client.EndpointTimeout)
	if err != nil {
		return err
	}
	there, _, err := c.LocalStatus(ctx)
	_, isOutdated := errors.AsType[*client.ReleaseError](err)
	switch {
	case isOutdated:
		return err
	case err != nil && joins:
		return nil
	case err != nil:
		return ctl.Failed(fmt.Sprintf("%s already belongs to cluster %s, and it is unknown whether %s belongs to the same cluster", here.Name, here.ClusterID, seed), err)
	case there.Name == here.Name && there.Incarnation == here.Incarnation:
		return kit.BadArgument(fmt.Sprintf("--seed %s is the address of %s, the joining member: --endpoint is for the joining member, and --seed for a member of the cluster", seed, here.Name),
			"tidalctl join --seed URL  # another member's URL", "tidalctl --endpoint "+words.OtherEndpoint(seed)+" join --seed "+seed+"  # to join a different member")
	case here.ClusterID != "" && there.ClusterID != "" && here.ClusterID != there.ClusterID:
		return &cmderr.RefusedError{Code: "other_cluster", Detail: fmt.Sprintf("%s belongs to cluster %s, but %s, at %s, belongs to cluster %s; to join another cluster, a member needs an empty data directory", here.Name, here.ClusterID, there.Name, seed, there.ClusterID)}
	}
	return nil
}

// candidates returns clients for the addresses where the joining member might be listening, most likely
// first. If no address is configured, it also guesses the seed's port, since a cluster's members usually
// share one.
func (o *joinOptions) candidates() ([]*client.Client, error) {
	c, err := o.f.Local(client.EndpointTimeout)
	if err != nil {
		return nil, err
	}

	all := []*client.Client{c}
	if len(o.Seeds) > 0 {
		if guess := o.f.LocalLike(o.Seeds[0], client.EndpointTimeout); guess != nil {
			all = append(all, guess)
		}
	}
	return all, nil
}

// find returns the first candidate that responds, retrying briefly in case the member is still starting. who
// names the member in the progress line.
func (o *joinOptions) find(ctx context.Context, who string, candidates []*client.Client) (*client.Client, api.LocalStatus, error) {
	p := o.f.Progress("waiting for " + who)
	defer p.End()
	ctx, cancel := context.WithTimeout(ctx, min(startsWithin, o.Stall))
	defer cancel()
	for {
		var first error
		for _, c := range candidates {
			s, _, err := c.LocalStatus(ctx)
			_, isMember := errors.AsType[*client.ProblemError](err)
			counts := err == nil || isMember || c == candidates[0] // Another program may be listening on the guessed port.
			if counts && !client.Retryable(err) {
				return c, s, err
			}
			first = cmp.Or(first, err)
		}
		p.Show("no response yet")
		if client.Sleep(ctx, joinPoll) != nil {
			return nil, api.LocalStatus{}, first
		}
	}
}

// invite sends the seeds to the member. A member that was started with seeds needs none.
func (o *joinOptions) invite(ctx context.Context, c *client.Client, s api.LocalStatus) error {
	if len(o.Seeds) == 0 {
		if admitted(s) {
			return nil
		}
		return noSeed(c)
	}
	summary := fmt.Sprintf("%s will join the cluster at %s. It starts as a learner and becomes a voter automatically. To undo: tidalctl members remove %[1]s", s.Name, strings.Join(o.Seeds, ", "))
	if o.asNonVoter(s) {
		summary = fmt.Sprintf("%s will join the cluster at %s %s. To undo: tidalctl members remove %[1]s", s.Name, strings.Join(o.Seeds, ", "), o.admission(s))
	}
	if err := o.f.Confirm(ctx, o.Yes, "Join?", ctl.Lines(summary)); err != nil {
		return err
	}
	o.moved = time.Now()
	if err := o.refuseHopeless(ctx, c, s.Name); err != nil {
		return err
	}
	_, _, err := c.Invite(ctx, o.request())
	return err
}

// watch shows the member's progress until it becomes a voter or, for a non-voter, until it is ready.
func (o *joinOptions) watch(ctx context.Context, c *client.Client, name string, start time.Time) (joinAnswer, error) {
	p := o.f.Progress("joining " + name)
	p.Start = start
	defer p.End()
	last := joinAnswer{Phase: "nothing", Detail: name + " does not respond"}
	var best joinProgress
	var held heldPromotion
	var steady steadyPhase
	var retry client.Retrier
	retry.Progressed() // the member has responded before
	for {
		s, _, err := c.LocalStatus(ctx)
		switch {
		case ctx.Err() != nil:
			p.End()
			o.f.Note(name + " is still joining; to see its progress: " + o.again)
			return last, ctl.Doubtful("it is unknown whether "+name+" has joined", context.Cause(ctx), o.again)
		case retry.Check(err) != nil:
			return last, ctl.Doubtful("the progress of "+name+" is unknown", err, o.again)
		case err != nil:
			p.ShowPhase("no response", "no response")
		default:
			a := steady.of(s, o.step(s))
			if why := held.reason(ctx, c, a); why != "" {
				a.Detail = why
			}
			last = a
			if best.advance(s) {
				o.moved = time.Now()
			}
			if a.Phase == joinDone {
				p.End()
				if o.NonVoter && a.Role != api.RoleNonVoter {
					return last, joinedAsVoter(name)
				}
				if o.shardsDiffer(s) {
					return last, o.joinedWithOtherShards(s)
				}
				a.TookMS = time.Since(start).Milliseconds()
				return a, nil
			}
			p.ShowPhase(joinPhase(s, a)+held.why, a.Phase+": "+a.Detail)
		}
		stalled := time.Since(o.moved) > o.Stall
		if limit := o.f.Timeout(0); stalled || limit > 0 && time.Since(start) > limit {
			late := &ctl.TimeoutError{After: limit, Last: last.Phase + ": " + last.Detail}
			if stalled {
				late.After = o.Stall
			}
			if err == nil && joins(s) && !admitted(s) {
				late.Last = cmp.Or(o.diagnose(ctx, c, name), late.Last)
			}
			outcome := name + " has not joined yet, and is still trying"
			if err != nil {
				outcome = name + " has stopped responding, so it is unknown whether it has joined"
			}
			return last, ctl.Doubtful(outcome, late, "tidalctl why "+name, o.again)
		}
		_ = client.Sleep(ctx, joinPoll) // The next iteration handles cancellation.
	}
}

// The last two phases.
const (
	joinPromote = "4/4 promote"
	joinDone    = "done"
)

// step is like joinStep, but renumbers the phases for a non-voter, which is never promoted.
func (o *joinOptions) step(s api.LocalStatus) joinAnswer {
	a := joinStep(s)
	if o.asNonVoter(s) || a.Role == api.RoleNonVoter {
		a.Phase = strings.NewReplacer("1/4", "1/3", "2/4", "2/3", "3/4", "3/3").Replace(a.Phase)
	}
	return a
}

// joinStep derives the current join phase from a member's status.
func joinStep(s api.LocalStatus) joinAnswer {
	a := joinAnswer{Name: s.Name, ID: s.ID, ClusterID: s.ClusterID}
	var g api.GroupStatus
	if len(s.Groups) > 0 {
		g = s.Groups[0]
	}
	a.Role = g.Role
	switch {
	case s.Phase != api.PhaseServing && s.CatchUp != nil && s.CatchUp.Total > 0:
		a.Phase, a.Detail = "2/4 snapshot", viewmodel.CatchUpText(s.CatchUp)
	case s.Phase != api.PhaseServing && g.Install != nil:
		a.Phase, a.Detail = "2/4 snapshot", installText(*g.Install)
	case s.Phase != api.PhaseServing && s.ID != "":
		a.Phase, a.Detail = "2/4 snapshot", notReady(s)
	case s.Phase != api.PhaseServing:
		a.Phase, a.Detail = "1/4 admit", notReady(s)
	case g.Quarantine != nil:
		a.Phase, a.Detail = "3/4 catch up", "the replica is quarantined: "+g.Quarantine.Detail
	case g.LeaderLast == nil:
		a.Phase, a.Detail = "3/4 catch up", "no contact with a leader yet"
	case a.Role == api.RoleVoter:
		a.Phase, a.Detail = joinDone, fmt.Sprintf("%s is a voter, as member %s", s.Name, s.ID)
	case a.Role == api.RoleNonVoter && s.Ready:
		a.Phase, a.Detail = joinDone, fmt.Sprintf("%s serves as a non-voter, as member %s", s.Name, s.ID)
		if own, _ := inRoster(s); own.HoldShards {
			a.Detail = fmt.Sprintf("%s serves as %s, as member %s", s.Name, nonVoterWith(true), s.ID)
		}
	case s.CatchUp != nil && s.CatchUp.Left() > 0:
		a.Phase, a.Detail = "3/4 catch up", viewmodel.CatchUpText(s.CatchUp)
	case *g.LeaderLast > g.AppliedIndex:
		a.Phase, a.Detail = "3/4 catch up", fmt.Sprintf("%s entries behind", words.Count(*g.LeaderLast-g.AppliedIndex))
	case a.Role == api.RoleNonVoter:
		a.Phase, a.Detail = "3/4 catch up", notReady(s)
	default:
		a.Phase, a.Detail = joinPromote, "the leader is making it a voter"
	}
	return a
}

// joinPhase returns the phase and sub-phase of a join. Whenever it changes, a new progress line is printed.
func joinPhase(s api.LocalStatus, a joinAnswer) string {
	if s.CatchUp != nil && a.Phase != joinPromote {
		return a.Phase + " " + s.CatchUp.Phase
	}
	return a.Phase
}

// notReady returns the member's own explanation of why it is not ready.
func notReady(s api.LocalStatus) string {
	for _, c := range s.Checks[min(1, len(s.Checks)):] { // The first check only reports that it has not joined.
		if !c.OK && c.Detail != "" {
			return c.Detail
		}
	}
	return s.Phase
}

// installText formats the progress of a snapshot whose catch-up has no total yet, in steps of 10% and with
// an ETA.
func installText(i api.Install) string {
	if i.Total == 0 {
		return "requested"
	}
	text := fmt.Sprintf("%d%% of %.1f MiB", i.Bytes*10/i.Total*10, float64(i.Total)/(1<<20))
	if i.Rate > 0 {
		left := time.Duration(float64(i.Total-i.Bytes) / float64(i.Rate) * float64(time.Second))
		text += fmt.Sprintf(", %s/s, eta %s", words.Bytes(i.Rate), words.Age(left))
	}
	return text
}

func joinDocument(a joinAnswer) output.Document {
	return output.Document{Kind: "join", Value: a, Names: []string{a.Name}, View: func(bool) output.View {
		t := kit.AdviceTable("member", "id", "role", "phase", "detail", "took")
		kit.AddRow(&t, a.Name, words.Or(a.ID), doctor.RoleName(a.Role), a.Phase, a.Detail, kit.Age(a.TookMS))
		return output.View{Sections: []output.Section{t}}
	}}
}
