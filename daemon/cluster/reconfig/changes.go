package reconfig

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/replica"
)

// approvedFor is how long an operator's request to replace a member is valid.
const approvedFor = 10 * time.Minute

// ErrHandOver: the leader is to be removed or demoted, but no other voter became the leader. Nothing changed.
var ErrHandOver = api.NewError(api.CodeTransferFailed, "no other voter has become the leader")

// errPrepareTimeout is the cause with which prepare gives up.
var errPrepareTimeout = errors.New("no majority responded in time to enable this kind of write")

// Admission is the result of a join.
type Admission struct {
	ID      ident.MemberID
	Cluster ident.ClusterID
	Role    membership.Role
	Term    uint64 // of the leader
	Index   uint64 // of the record that made it a member; 0: it was one already
	Roster  membership.Roster
	Leader  membership.Member
}

// Change is the result of a change of the membership.
type Change struct {
	Index   uint64             // of the record; 0: no record was needed
	Roster  membership.Roster  // as it is now
	Member  membership.Member  // the member that was changed; after a removal, as it was before
	Checks  []membership.Check // the rules that were checked, in order
	Settled bool               // a majority of the voters has it on disk; false for a dry run
	// Changed is set if the request had an effect. That need not be a record: Replace only grants a permission.
	Changed bool
	// Removed are the members that a removal takes out, as they were before.
	Removed []membership.Member
	// KeptAfter is the index after which a reset shard keeps its writes; 0: it keeps all of them.
	KeptAfter uint64
	// Forecast is the prediction behind Checks. It is nil if nothing had to be checked.
	Forecast *forecast.Result
	// Drain is the drain that was recorded or ended, if any.
	Drain *api.Drain
	// Ended lists all drains that an Undrain has ended.
	Ended []membership.Drain
}

// Plan holds the options that all changes to a member share. The zero value makes the change, without any override.
type Plan struct {
	// Observed is the cluster according to all members' reports. Without it, only the leader's own view is used.
	Observed forecast.Picture
	DryRun   bool // run the checks and change nothing
	// Override lists the codes of the checks that may fail, if they allow that.
	Override []string
}

// RemoveOptions varies Remove.
type RemoveOptions struct {
	Plan
	// Prepare stops short of the change itself, after the checks, any leadership transfer and the move of shard replicas.
	Prepare bool
	// ID chooses one of the members that have the name; 0: all of them.
	ID ident.MemberID
	// Until is how long a removal waits for the member's copies of shards to move to other members. Remove sets it.
	Until time.Time
}

// DemoteOptions varies Demote.
type DemoteOptions struct {
	Plan
	HoldShards bool // the non-voter holds copies of shards
}

// ReplaceOptions varies Replace.
type ReplaceOptions = RemoveOptions

// The methods below run on the leader. Each returns when the change is settled: a majority of the voters has applied it
// and has its commit on disk. All of them are idempotent.
//
// After these errors nothing happened: *command.NotLeaderError, *replica.NotProposedError (ctx ended before the
// request's turn), *membership.ChangeInProgressError, and the errors of each method. After *command.UnknownOutcomeError
// the change may have happened, or may still happen; it is safe to repeat the call.

// Join makes a candidate a learner or a non-voter, or returns the member that it already is. Joins wait for each other.
// Errors as of membership.View.Join.
func (c *Coordinator) Join(ctx context.Context, who membership.Candidate) (Admission, error) {
	v, err := c.BeginJoin(who)
	if err != nil {
		return Admission{}, err
	}
	if err := c.await(ctx, v); err != nil {
		return Admission{}, err
	}
	return v.Admission()
}

// Promote makes a non-voter a voter, or a learner without waiting until the leader does so automatically. It succeeds if
// the member already is a voter. Errors: *membership.UnknownMemberError, *membership.UnsafeError.
func (c *Coordinator) Promote(ctx context.Context, name string, p Plan) (Change, error) {
	return c.do(ctx, func() (*Request, error) { return c.BeginPromote(name, p) })
}

// Demote makes a member a non-voter. It succeeds if the member already is one. A leader transfers its leadership first, as
// in Remove. The member keeps each of its copies of shards until the copy that replaces it is ready. Errors:
// *membership.UnknownMemberError, *membership.UnsafeError, *membership.CapabilityMissingError, ErrHandOver.
func (c *Coordinator) Demote(ctx context.Context, name string, o DemoteOptions) (Change, error) {
	return c.do(ctx, func() (*Request, error) { return c.BeginDemote(name, o) })
}

// Remove removes a member from the cluster. It succeeds if the member was removed before. If the member leads, it
// transfers its leadership first, and Remove returns the *command.NotLeaderError that names the new leader; the
// caller has to repeat the request there. If it responds, its copies of shards move to other members before it is removed;
// otherwise they are replaced afterwards. Errors: *membership.UnknownMemberError, *membership.UnsafeError, *ShardsMovingError, ErrHandOver.
func (c *Coordinator) Remove(ctx context.Context, name string, o RemoveOptions) (Change, error) {
	if end, ok := ctx.Deadline(); ok {
		o.Until = c.opts.Now().Add(time.Until(end) * 9 / 10) // the rest is for the removal itself
	}
	return c.do(ctx, func() (*Request, error) { return c.BeginRemove(name, o) })
}

// Replace allows an empty member to join under the name of a lost one. The lost member is removed when the new one
// becomes a voter. Replace itself appends no record: its permission is valid while this member leads, for ten minutes
// at most. A member with recent contact is not lost, unless that rule is overridden. Errors:
// *membership.UnknownMemberError, *membership.UnsafeError.
func (c *Coordinator) Replace(ctx context.Context, name string, o ReplaceOptions) (Change, error) {
	return c.do(ctx, func() (*Request, error) { return c.BeginReplace(name, o) })
}

// Activate allows the log to use these features. It costs nothing if they are active already. Call it before
// appending the first record that needs them. Errors: *membership.CapabilityMissingError, and those of prepare.
func (c *Coordinator) Activate(ctx context.Context, features ident.Capabilities) error {
	if v, ok := c.observer.view(); ok && v.Activated.Has(features) {
		return nil
	}
	return c.prepare(ctx, func() (*Request, error) { return c.BeginActivate(features) })
}

// prepare carries out a request that must precede a write, within the limits of a write. It returns a *space.FullError
// if too few voters can store an entry, and a *replica.NotProposedError after Options.QuorumTimeout. Even if the request's
// own outcome is unknown, the write has not been proposed, so prepare never returns a *command.UnknownOutcomeError.
func (c *Coordinator) prepare(ctx context.Context, begin func() (*Request, error)) error {
	o, err := c.opts.Replica()
	if err != nil {
		return err
	}
	if s := o.Replica.Status(); s.State != raft.StateLeader {
		return notLeader(s)
	}
	if err := o.Replica.CheckRoomForDeletions(); err != nil {
		return err
	}

	ctx, cancel := context.WithTimeoutCause(ctx, c.opts.QuorumTimeout, errPrepareTimeout)
	defer cancel()
	_, err = c.do(ctx, begin)
	if unknown, ok := errors.AsType[*command.UnknownOutcomeError](err); ok {
		return &replica.NotProposedError{Cause: unknown.Cause}
	}
	return err
}

// Finalize activates the capabilities that an upgrade holds back. It succeeds if there are none. Error:
// *membership.CapabilityMissingError.
func (c *Coordinator) Finalize(ctx context.Context) error {
	_, err := c.do(ctx, func() (*Request, error) { return c.beginFeatures(membership.View.Finalize) })
	return err
}

func (c *Coordinator) do(ctx context.Context, begin func() (*Request, error)) (Change, error) {
	v, err := begin()
	if err != nil {
		return Change{}, err
	}
	if err := c.await(ctx, v); err != nil {
		return Change{}, err
	}
	return v.Change()
}

// ask queues a request, or says why not.
func (c *Coordinator) ask(x *Request) (*Request, error) {
	x.done, x.asked = make(chan struct{}), c.opts.Now()
	o, err := c.opts.Replica()
	if err != nil {
		return nil, err
	}
	if s := o.Replica.Status(); s.State != raft.StateLeader {
		return nil, notLeader(s)
	}
	if err := c.requests.add(x); err != nil {
		return nil, err
	}
	c.Poke()
	return x, nil
}

// await returns nil when x is complete, or an error if ctx ends before that.
func (c *Coordinator) await(ctx context.Context, x *Request) error {
	select {
	case <-x.done:
		return nil
	case <-ctx.Done():
	}
	if c.requests.drop(x) {
		return &replica.NotProposedError{Cause: context.Cause(ctx)}
	}
	return &command.UnknownOutcomeError{Cause: context.Cause(ctx)}
}

// BeginJoin begins a Join.
func (c *Coordinator) BeginJoin(who membership.Candidate) (*Request, error) {
	return c.ask(&Request{patient: true, decide: func(v membership.View, out *Change) (membership.Record, error) {
		if who.Observed != nil {
			v = c.leader.shards.inform(v, *who.Observed)
		}

		record, is, err := v.Join(who)
		if who.DryRun {
			return membership.Record{}, cmp.Or(err, errDryRun)
		}
		if out.Member = is; err == nil && record.Empty() {
			c.opts.Contacts.change(is.ID, func(c *contact) { c.lastContact = v.Now }) // its request shows that it is alive
		}
		return record, err
	}})
}

// BeginPromote begins a Promote.
func (c *Coordinator) BeginPromote(name string, p Plan) (*Request, error) {
	return c.ask(&Request{decide: func(v membership.View, out *Change) (membership.Record, error) {
		who, ok := v.Roster.Named(name)
		if !ok {
			return membership.Record{}, &membership.UnknownMemberError{Name: name}
		}
		out.Member = who
		if who.Role != membership.RoleLearner && who.Role != membership.RoleNonVoter {
			return membership.Record{}, nil
		}

		v = c.leader.shards.inform(c.confirmed(v, who.ID), p.Observed)
		out.Checks = v.Promotion(who)
		out.Forecast = new(v.PromotionForecast(who))
		if err := p.refusal("promote", name, v, out.Checks); err != nil {
			return membership.Record{}, err
		}
		if v.HandOverFirst(who) {
			return membership.Record{}, errMustHandOver
		}
		return v.Promote(who), nil
	}})
}

// BeginDemote begins a Demote.
func (c *Coordinator) BeginDemote(name string, o DemoteOptions) (*Request, error) {
	return c.ask(&Request{unseats: name, succession: api.SuccessionDemotion, decide: func(v membership.View, out *Change) (membership.Record, error) {
		who, ok := v.Roster.Named(name)
		if !ok {
			return membership.Record{}, &membership.UnknownMemberError{Name: name}
		}
		out.Member = who
		record, err := v.Demote(who, o.HoldShards)
		if err == nil && record.Empty() {
			return record, nil
		}

		v = c.leader.shards.inform(c.confirmed(v), o.Observed)
		out.check(v, forecast.Demotion(name, o.HoldShards), v.Demotion(who))
		if err != nil && !o.DryRun {
			return membership.Record{}, err
		}
		if err := o.refusal("demote", name, v, out.Checks); err != nil {
			return membership.Record{}, err
		}
		if who.ID == v.Self {
			return membership.Record{}, errMustHandOver
		}
		return record, nil
	}})
}

// BeginRemove begins a Remove.
func (c *Coordinator) BeginRemove(name string, o RemoveOptions) (*Request, error) {
	return c.ask(&Request{unseats: name, until: o.Until, decide: func(v membership.View, out *Change) (membership.Record, error) {
		var ids []ident.MemberID
		leads, leaving := false, false
		out.Removed = slices.DeleteFunc(v.Roster.AllNamed(name), func(x membership.Member) bool { return o.ID != 0 && x.ID != o.ID })
		for _, x := range out.Removed {
			ids = append(ids, x.ID)
			leads, leaving = leads || x.ID == v.Self, leaving || x.Role == membership.RoleLeaving
			out.Member = x
		}
		tombstone, gone := v.Roster.TombstoneOf(name)
		if o.ID != 0 {
			tombstone, gone = v.Roster.Tombstone(o.ID)
		}
		if len(ids) == 0 && gone && tombstone.Name == name {
			out.Member = membership.Member{ID: tombstone.ID, Incarnation: tombstone.Incarnation, Name: tombstone.Name}
			return membership.Record{}, nil
		}
		if len(ids) == 0 && o.ID != 0 {
			return membership.Record{}, api.BadField("id", "is %s, which is not the id of a member named %s; tidalctl members list shows the ids", o.ID, name)
		}
		if len(ids) == 0 {
			return membership.Record{}, &membership.UnknownMemberError{Name: name}
		}

		if v.Now.After(c.leader.shards.leaving[out.Member.ID]) || o.DryRun || len(c.leader.shards.departure(v, ids).move) == 0 {
			v = c.confirmed(v) // The others are asked before the copies begin to move, and again once they have moved.
		}
		v = c.leader.shards.inform(v, o.Observed)
		d := c.leader.shards.departure(v, ids)
		removal := forecast.Removal(name, "")
		if o.ID != 0 {
			removal.RemovedID = o.ID.String()
		}
		out.check(v, removal, d.checks(append(v.Unambiguous(out.Removed), v.Removal(ids...)...)))

		err := o.refusal("remove", name, v, out.Checks)
		_, isBusy := errors.AsType[*membership.ChangeInProgressError](err)
		switch {
		case leaving && !o.DryRun && !isBusy:
			return membership.Record{}, &membership.ChangeInProgressError{Waits: "waits for the removal of the replaced " + name}
		case err != nil:
			return membership.Record{}, err
		case leads:
			return membership.Record{}, errMustHandOver
		case len(d.move) > 0:
			for _, id := range ids {
				c.leader.shards.leaving[id] = v.Now.Add(leavingFor)
			}
			return membership.Record{}, &ShardsMovingError{Name: name, Shards: d.move}
		case o.Prepare:
			return membership.Record{}, errNothingToSettle
		}
		return v.Remove(ids...), nil
	}})
}

// check records the forecast for a change, and its checks after rules, which are Raft's own.
func (out *Change) check(v membership.View, change forecast.Change, rules []membership.Check) {
	result := forecast.Of(v.Picture(), change)
	out.Forecast = &result
	out.Checks = append(rules, membership.Predicted(result)...)
}

// refusal returns the error that ends a request after its checks, or nil if the change may go ahead.
func (p Plan) refusal(verb, name string, v membership.View, checks []membership.Check) error {
	if p.DryRun {
		return errDryRun
	}

	failed, isRefused := membership.Failed(checks, p.Override...)
	if !isRefused {
		return nil
	}

	// Bad links also make other checks fail, so they are reported as the cause.
	links := slices.DeleteFunc(slices.Clone(checks), func(c membership.Check) bool { return c.Code != api.CheckLinks })
	if cause, found := membership.Failed(links, p.Override...); found {
		failed = cause
	}

	if failed.Code == membership.GateSettled {
		return v.Busy()
	}
	return &membership.UnsafeError{Verb: verb, Name: name, Failed: failed, Checks: checks}
}

// BeginActivate begins an Activate.
func (c *Coordinator) BeginActivate(features ident.Capabilities) (*Request, error) {
	return c.beginFeatures(func(v membership.View) (membership.Record, error) { return v.Activate(features) })
}

func (c *Coordinator) beginFeatures(decide func(membership.View) (membership.Record, error)) (*Request, error) {
	return c.ask(&Request{patient: true, decide: func(v membership.View, _ *Change) (membership.Record, error) {
		v.Roster = v.Roster.AsSaid(v.Seen) // right after the first start, the roster has no capabilities yet
		return decide(v)
	}})
}

// BeginReplace begins a Replace.
func (c *Coordinator) BeginReplace(name string, o ReplaceOptions) (*Request, error) {
	return c.ask(&Request{decide: func(v membership.View, out *Change) (membership.Record, error) {
		who, ok := v.Roster.Named(name)
		if !ok {
			return membership.Record{}, &membership.UnknownMemberError{Name: name}
		}
		out.Member = who

		v = c.leader.shards.inform(c.confirmed(v), o.Observed)
		out.check(v, forecast.Replacement(name), v.Replacement(who))
		if err := o.refusal("replace", name, v, out.Checks); err != nil {
			return membership.Record{}, err
		}
		if o.Prepare {
			return membership.Record{}, errNothingToSettle
		}

		c.approved.approve(name, v.Now.Add(approvedFor))
		out.Changed = true
		return membership.Record{}, errNothingToSettle
	}})
}

// What decide says of a request that appends nothing and is over at once.
var (
	errDryRun          = errors.New("dry run")
	errNothingToSettle = errors.New("nothing to settle")
)
