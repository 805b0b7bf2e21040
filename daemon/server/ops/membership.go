package ops

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/reconfig"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/server/status"
)

// The verbs of membership that are about one member.
const (
	VerbPromote = "promote"
	VerbDemote  = "demote"
	VerbRemove  = "remove"
	VerbReplace = "replace"
)

// Changes changes the membership of the cluster, on the leader. On other members its verbs return
// *command.NotLeaderError.
type Changes interface {
	Join(ctx context.Context, c membership.Candidate) (reconfig.Admission, error)
	Promote(ctx context.Context, name string, p reconfig.Plan) (reconfig.Change, error)
	Demote(ctx context.Context, name string, o reconfig.DemoteOptions) (reconfig.Change, error)
	Remove(ctx context.Context, name string, o reconfig.RemoveOptions) (reconfig.Change, error)
	Replace(ctx context.Context, name string, o reconfig.ReplaceOptions) (reconfig.Change, error)
	Drain(ctx context.Context, name string, o reconfig.DrainOptions) (reconfig.Change, error)
	Undrain(ctx context.Context, name string, o reconfig.UndrainOptions) (reconfig.Change, error)
	ResetShard(ctx context.Context, number int, dryRun bool) (reconfig.Change, error)
}

// Membership lets processes join, and changes the members of the cluster.
type Membership struct{ *shared }

// holdsShards ends the request of an operation that demotes a member and lets it hold shards.
const holdsShards = " hold_shards"

// errJoinWait is the cause of the end of a join that was not applied in time.
var errJoinWait = errors.New("the join timed out")

// Join admits a candidate, from here, the leader: it returns when the roster that holds it is applied.
func (o Membership) Join(ctx context.Context, c membership.Candidate) (api.Joined, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, o.opts.JoinWait, errJoinWait)
	defer cancel()

	// No operator has checked an automatic replacement. Its candidate may run on another host than the address that it gives.
	if !c.DryRun && o.opts.Member.Roster().WouldReplace(c) {
		trial := c
		trial.DryRun = true
		if _, err := o.admit(ctx, trial); err != nil {
			return api.Joined{}, err
		}
	}
	return o.admit(ctx, c)
}

func (o Membership) admit(ctx context.Context, c membership.Candidate) (api.Joined, error) {
	a, err := o.opts.Changes.Join(ctx, c)
	if err == nil && c.DryRun && o.opts.Member.Roster().WouldReplace(c) {
		// A waiting candidate asks again and again, so the members are only polled once nothing else is in its way.
		c.Observed = new(o.reportedPicture(ctx))
		a, err = o.opts.Changes.Join(ctx, c)
	}
	if err == nil && c.Observed != nil && c.DryRun {
		// The probe comes last for the same reason: each one adds an entry to the log.
		c.Observed = new(o.picture(ctx))
		a, err = o.opts.Changes.Join(ctx, c)
	}
	if err != nil {
		if errors.Is(context.Cause(ctx), errJoinWait) {
			p := api.NewProblem(api.CodeJoinPending, fmt.Sprintf("%s was not admitted within %s: %v", c.Name, o.opts.JoinWait, err))
			p.RetryAfterMS = time.Second.Milliseconds()
			return api.Joined{}, p
		}
		return api.Joined{}, err
	}
	if c.DryRun {
		if err := o.opts.Reach(ctx, c); err != nil {
			return api.Joined{}, api.BadField("grpc_addr", "the leader %s cannot connect to %s at %s: %v", a.Leader.Name, c.Name, c.GRPCAddr, err)
		}
	}
	out := api.Joined{
		ID: a.ID.String(), ClusterID: a.Cluster.String(), Role: a.Role.String(), Term: a.Term, Index: a.Index, Roster: status.RosterOf(a.Roster),
	}
	for _, m := range out.Roster.Members {
		if m.ID == a.Leader.ID.String() {
			out.Leader = m
		}
	}
	return out, nil
}

// Invite gives this member, which belongs to no cluster yet, the members to ask. The error is an *api.Problem.
func (o Membership) Invite(req api.SeedRequest) (api.Seeded, error) {
	accepted, err := o.opts.Member.Invite(req)
	if err != nil {
		return api.Seeded{}, err
	}
	return o.seeded(accepted), nil
}

// TrySeeds is the dry run of Invite.
func (o Membership) TrySeeds(ctx context.Context, req api.SeedRequest) api.Seeded {
	out := o.seeded(false)
	if checks := o.opts.TrySeeds(ctx, req); len(checks) > 0 {
		out.Checks = &checks
	}
	return out
}

func (o Membership) seeded(accepted bool) api.Seeded {
	s := o.opts.Member.Status()
	return api.Seeded{Name: s.Name, Accepted: accepted, Phase: string(s.Phase), ID: status.IDText(s.ID), ClusterID: status.ClusterText(s.Cluster)}
}

// ChangeMember promotes, demotes, removes or replaces a member, from here, the leader. It returns the operation:
// Wait for it, or ask for it by its id. Errors: *command.NotLeaderError, those of Options.Replica, of an
// operation's id.
func (o Membership) ChangeMember(ctx context.Context, verb string, req api.MemberRequest) (*Started, error) {
	r, err := o.opts.Replica()
	if err != nil {
		return nil, err
	}
	if s := r.Status(); s.State != raft.StateLeader {
		return nil, &command.NotLeaderError{Term: s.Term, Leader: s.Leader}
	}
	in := purpose{
		verb: opMembers + verb, id: req.OperationID, request: fmt.Sprintf("%s dry_run=%t override=%s", req.Name, req.DryRun, strings.Join(req.Override, ",")),
		about: req.Name, dry: req.DryRun,
	}
	if req.HoldShards {
		in.request += holdsShards
	}
	if m, ok := o.opts.Member.Roster().Named(req.Name); ok {
		in.target = m.ID
	}
	if req.ID != "" {
		in.request += " id=" + req.ID
		in.target = chosenID(req)
	}
	return o.begin(ctx, in, func(ctx context.Context, op *operation) (outcome, error) {
		ctx, cancel := context.WithTimeoutCause(ctx, time.Duration(req.TimeoutMS)*time.Millisecond, ErrTimeout)
		defer cancel()
		return o.changeMember(ctx, verb, op.id, req)
	})
}

// chosenID returns the id in a request, which httpd has checked; 0: there is none.
func chosenID(req api.MemberRequest) ident.MemberID {
	id, _ := ident.ParseMemberID(req.ID)
	return id
}

// ask hands a request to the coordinator. prepare is as in reconfig.RemoveOptions.
func (o Membership) ask(ctx context.Context, verb string, req api.MemberRequest, plan reconfig.Plan, prepare bool) (reconfig.Change, error) {
	switch verb {
	case VerbPromote:
		return o.opts.Changes.Promote(ctx, req.Name, plan)
	case VerbDemote:
		return o.opts.Changes.Demote(ctx, req.Name, reconfig.DemoteOptions{Plan: plan, HoldShards: req.HoldShards})
	case VerbRemove:
		return o.opts.Changes.Remove(ctx, req.Name, reconfig.RemoveOptions{Plan: plan, Prepare: prepare, ID: chosenID(req)})
	}
	return o.opts.Changes.Replace(ctx, req.Name, reconfig.ReplaceOptions{Plan: plan, Prepare: prepare})
}

func (o Membership) changeMember(ctx context.Context, verb, id string, req api.MemberRequest) (outcome, error) {
	plan := reconfig.Plan{Observed: o.withReportedQueue(o.picture(ctx, req.Name), req), DryRun: req.DryRun, Override: req.Override}
	if err := o.checkOverride(ctx, verb, req, plan); err != nil {
		return outcome{}, err
	}

	var c reconfig.Change
	var err error
	if givesUpDisk := verb == VerbRemove || verb == VerbReplace; givesUpDisk && !req.DryRun {
		c, err = o.askAfterHandover(ctx, verb, req, plan)
	} else {
		c, err = o.ask(ctx, verb, req, plan, false)
	}
	if err != nil {
		return outcome{}, o.changeProblem(ctx, verb, req, err)
	}

	_, isRefused := membership.Failed(c.Checks, req.Override...)
	out := api.MemberChanged{
		OK: !req.DryRun || !isRefused, DryRun: req.DryRun, Op: id, Verb: verb, Name: req.Name, ID: status.IDText(c.Member.ID), Role: o.roleOf(c.Member.ID),
		Index: c.Index, Term: o.opts.Self.Position().Term, Settled: c.Settled, Checks: membership.Checks(c.Checks),
	}
	if c.Forecast != nil {
		out.Forecast = &c.Forecast.Forecast
	}
	for _, m := range c.Removed {
		out.Removed = append(out.Removed, api.RemovedMember{ID: m.ID.String(), Role: m.Role.String()})
	}
	return outcome{result: out, unchanged: !c.Changed}, nil
}

// checkOverride rejects a request that overrides a check which does not exist or cannot be overridden.
func (o Membership) checkOverride(ctx context.Context, verb string, req api.MemberRequest, plan reconfig.Plan) error {
	// The forecast lists its checks only when they have something to report, but they can always be named.
	named := slices.DeleteFunc(slices.Clone(req.Override), func(code string) bool {
		return code == api.CheckLinks || code == api.CheckDrained || code == api.CheckLastCopy
	})
	if len(named) == 0 {
		return nil
	}
	if verb == VerbPromote {
		return api.BadField("override", "only the checks %q and %q can be overridden", api.CheckLinks, api.CheckDrained)
	}

	plan.DryRun = true
	c, err := o.ask(ctx, verb, req, plan, false)
	if verb == VerbDemote && err == nil && c.Member.Role == membership.RoleNonVoter {
		return nil // the request is repeated, and the checks of a voter no longer exist
	}
	if err != nil || len(c.Checks) == 0 { // Without checks, the request is repeated and has had its effect.
		return err
	}

	for _, name := range named {
		i := slices.IndexFunc(c.Checks, func(c membership.Check) bool { return c.Code == name })
		switch {
		case i < 0:
			return api.BadField("override", "there is no check %q", name)
		case !c.Checks[i].OK && !c.Checks[i].Overridable:
			return api.BadField("override", "the check %q cannot be overridden: %s", name, c.Checks[i].Detail)
		}
	}
	return nil
}

// changeProblem says what is known of a change that ran out of its time.
func (o Membership) changeProblem(ctx context.Context, verb string, req api.MemberRequest, err error) error {
	if cause := context.Cause(ctx); !errors.Is(cause, ErrTimeout) && !errors.Is(cause, ErrStopping) {
		return err
	}
	if _, lost := errors.AsType[*command.NotLeaderError](err); lost {
		return err
	}
	p := api.NewProblem(api.CodeOutcomeUnknown, fmt.Sprintf("%s %s: %v; the change may still take effect", verb, req.Name, err))
	p.Try = "tidalctl members list"
	return p
}

// roleOf is what a member is now, in the words of the interface.
func (o Membership) roleOf(id ident.MemberID) string {
	r := o.opts.Member.Roster()
	if m, ok := r.Member(id); ok {
		return m.Role.String()
	}
	if r.Removed(id) {
		return api.RoleRemoved
	}
	return ""
}
