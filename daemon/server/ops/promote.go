package ops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/replica"
)

const (
	// verbPoll is how often a verb looks whether what it waits for has happened.
	verbPoll = 10 * time.Millisecond
	// campaignAgain is how often a member that was asked to campaign does so: about one election timeout.
	campaignAgain = time.Second
)

// Leadership moves the leadership between members.
type Leadership struct{ *shared }

// Promote transfers the leadership to a member. It runs on the leader or, without a known leader, on the member
// itself, which then campaigns. It returns the operation: call Wait, or ask for it by its id. Errors: *api.NotFoundError,
// *command.NotLeaderError, those of Options.Replica, of an operation's id.
func (o Leadership) Promote(ctx context.Context, req api.PromoteRequest) (*Started, error) {
	target, ok := o.opts.Member.Roster().Named(req.Region)
	if !ok {
		return nil, &api.NotFoundError{What: "member", Name: req.Region}
	}
	r, err := o.opts.Replica()
	if err != nil {
		return nil, err
	}
	s := r.Status()
	self := o.opts.Member.Status().ID
	run := func(ctx context.Context, r Replica, target membership.Member, out api.Promoted) (outcome, error) {
		return o.transfer(ctx, r, target, overridden(map[string]bool{api.CheckLinks: req.OverrideLinks, api.CheckDrained: req.OverrideDrained}), out)
	}
	switch {
	case s.State == raft.StateLeader:
	case s.Leader == 0 && target.ID == self:
		run = o.campaign
	default:
		return nil, &command.NotLeaderError{Term: s.Term, Leader: s.Leader}
	}
	in := plainPurpose(opPromote, req.OperationID, req.Region, req.DryRun)
	in.target = target.ID
	return o.begin(ctx, in, func(ctx context.Context, op *operation) (outcome, error) {
		ctx, cancel := context.WithTimeoutCause(ctx, time.Duration(req.TimeoutMS)*time.Millisecond, ErrTimeout)
		defer cancel()
		out := api.Promoted{Op: op.id, DryRun: req.DryRun, Checks: []api.Check{}, Acked: []string{}, Failed: []string{}}
		return run(ctx, r, target, out)
	})
}

// ErrTimeout is the cause of the end of a verb that ran out of the time it was given.
var ErrTimeout = errors.New("the request timed out")

// transfer hands leadership to target. Errors are *api.Problem, or those of the replica that say that
// nothing happened.
func (o Leadership) transfer(ctx context.Context, r Replica, target membership.Member, override []string, out api.Promoted) (outcome, error) {
	start := time.Now()
	s := r.Status()
	if s.Leader == target.ID {
		return outcome{result: o.led(out, target, s.Term), unchanged: true}, nil
	}

	// The lag check has to see whether the target has stored the probe entry.
	o.probe(ctx)
	s = r.Status()

	picture := sync.OnceValue(func() forecast.Picture { return o.reportedPicture(ctx) })
	judged := o.opts.Cluster.JudgeTransfer(ctx, s, target, picture)
	out.Checks, out.Forecast = judged.Checks, judged.Forecast

	failed, isRefused := forecast.Blocker(out.Checks, override)
	switch {
	case out.DryRun:
		out.OK = !isRefused
		out.Leader = new(o.name)
		out.Term = s.Term
		return outcome{result: out}, nil
	case isRefused:
		return outcome{}, refusal(target.Name, out.Checks, failed, o.alternative(s, picture(), target.ID))
	}

	why := api.Succession{Reason: api.SuccessionCommand, Op: out.Op}
	if isDrained := len(o.opts.Member.Roster().DrainsOf(s.Leader)) > 0; isDrained || strings.HasPrefix(out.Op, api.DrainOperationPrefix) {
		why.Reason = api.SuccessionDrain
	}
	h, err := r.TransferLeader(ctx, target.ID, why)
	if err != nil {
		return outcome{}, o.transferProblem(target, out.Checks, err)
	}
	out.Transfer = &api.Transfer{TookMS: api.CeilMS(time.Since(start)), WritePauseMS: new(api.CeilMS(h.Pause))}
	out = o.led(out, target, h.Term)
	out.Acked, out.Failed = o.confirm(target.ID, h.Term)
	return outcome{result: out}, nil
}

// led fills in that target leads.
func (o Leadership) led(out api.Promoted, target membership.Member, term uint64) api.Promoted {
	out.OK, out.Leader, out.Term = true, new(target.Name), term
	return out
}

// alternative names another voter that could be promoted now, as far as the leader sees; empty: none.
func (o Leadership) alternative(s replica.Status, picture forecast.Picture, not ident.MemberID) string {
	for _, name := range picture.FitLeaders() {
		m, _ := o.opts.Member.Roster().Named(name)
		p := s.ProgressOf(m.ID)
		follows := p.Active && s.Last-min(p.Match, s.Last) <= api.MaxTransferLag
		if m.ID != not && follows {
			return name
		}
	}
	return ""
}

// refusal makes the problem of c, the first of the checks that failed.
func refusal(target string, checks []api.Check, c api.Check, alternative string) *api.Problem {
	code := map[string]api.Code{
		api.CheckVoter: api.CodeNotVoter, api.CheckReachable: api.CodeTargetUnreachable, api.CheckSound: api.CodeTargetQuarantined,
		api.CheckClock: api.CodeTargetClock, api.CheckDisk: api.CodeTargetDiskFull,
		api.CheckLag: api.CodeLagTooHigh, api.CheckIdle: api.CodeTransferInProgress,
		api.CheckProgress: api.CodeTargetUnreachable, api.CheckLinks: api.CodeBadLinks, api.CheckDrained: api.CodeDrained,
	}[c.Code]
	p := api.NewProblem(code, c.Detail)
	p.Measured, p.Threshold, p.Unit, p.Checks = c.Measured, c.Threshold, c.Unit, checks
	switch {
	case alternative != "":
		p.Try = "tidalctl promote " + alternative
	case c.Code == api.CheckLinks, c.Code == api.CheckDrained:
		p.Try = "tidalctl status"
	case c.Code == api.CheckVoter:
		p.Try = "tidalctl members list"
	default:
		p.Try = "tidalctl wait --for=healthy && tidalctl promote " + target
	}
	return p
}

// transferProblem says what is left after a transfer that did not arrive.
func (o Leadership) transferProblem(target membership.Member, checks []api.Check, err error) error {
	e, ok := errors.AsType[*replica.TransferError](err)
	if !ok {
		return err
	}
	leader, known := o.opts.Member.Roster().Member(e.Leader)
	var p *api.Problem
	switch {
	case known && leader.Name != o.name:
		p = api.NewProblem(api.CodeOtherLeader, fmt.Sprintf("the leader is now %s, in term %d, not %s", leader.Name, e.Term, target.Name))
	case e.Asked:
		p = api.NewProblem(api.CodeOutcomeUnknown, fmt.Sprintf("%s was asked to campaign, and it is unknown whether it was elected: %v", target.Name, e.Cause))
	default:
		p = api.NewProblem(api.CodeTransferFailed, fmt.Sprintf("%s did not become the leader: %v; writes were paused for %s", target.Name, e.Cause, e.Pause.Round(time.Millisecond)))
		p.Try = "tidalctl wait --for=healthy && tidalctl promote " + target.Name
	}
	if known {
		p.Leader = leader.Name
	}
	p.Checks = checks
	return p
}

// campaign has this member campaign while there is no leader.
func (o Leadership) campaign(ctx context.Context, r Replica, self membership.Member, out api.Promoted) (outcome, error) {
	start := time.Now()
	s := r.Status()
	voter := api.Check{Code: api.CheckVoter, OK: slices.Contains(s.Conf.GetVoters(), uint64(self.ID)), Detail: self.Name + " is a voter"}
	if !voter.OK {
		voter.Detail = self.Name + " is not a voter"
	}
	out.Checks, out.Term = []api.Check{voter}, s.Term
	if out.DryRun {
		out.OK = voter.OK
		return outcome{result: out}, nil
	}
	if !voter.OK {
		return outcome{}, refusal(self.Name, out.Checks, voter, "")
	}
	for stood := (time.Time{}); ; {
		if time.Since(stood) >= campaignAgain {
			stood = time.Now()
			r.Campaign()
		}
		if !beat.Sleep(ctx, verbPoll) {
			p := api.NewProblem(api.CodeNoLeader, fmt.Sprintf("%s campaigned, and did not get the votes of a majority: %v", self.Name, context.Cause(ctx)))
			p.Try = "tidalctl status"
			return outcome{}, p
		}
		switch s = r.Status(); {
		case s.State == raft.StateLeader:
			out.Transfer = &api.Transfer{TookMS: api.CeilMS(time.Since(start))}
			out = o.led(out, self, s.Term)
			out.Acked, out.Failed = o.confirm(self.ID, s.Term)
			return outcome{result: out}, nil
		case s.Leader != 0:
			leader, _ := o.opts.Member.Roster().Member(s.Leader)
			p := api.NewProblem(api.CodeOtherLeader, fmt.Sprintf("%s was elected in term %d", cmp.Or(leader.Name, "member "+s.Leader.String()), s.Term))
			p.Leader = leader.Name
			return outcome{}, p
		}
	}
}

// confirm asks every member until it names leader in term or a later one, for the time that a fan-out may take at most.
// It leaves non-voters out: nothing waits for them.
func (o Leadership) confirm(leader ident.MemberID, term uint64) (acked, failed []string) {
	members := o.opts.Member.Roster().Core()
	errs := o.opts.Cluster.Each(o.operations.life, members, func(ctx context.Context, _ int, m membership.Member) error {
		for !o.confirms(ctx, m, leader, term) {
			if !beat.Sleep(ctx, verbPoll) {
				return context.Cause(ctx)
			}
		}
		return nil
	})
	acked, failed, _ = outcomes(members, errs)
	return acked, failed
}

// confirms reports whether m names leader as the leader of term, or of a later one.
func (o Leadership) confirms(ctx context.Context, m membership.Member, leader ident.MemberID, term uint64) bool {
	local, err := o.opts.Self.Local(), error(nil)
	if m.Name != o.name {
		local, err = o.opts.Cluster.Ask(ctx, m.GRPCAddr)
	}
	return err == nil && slices.ContainsFunc(local.Groups, func(g api.GroupStatus) bool {
		return g.Group == api.LogGroup && g.Term >= term && g.Leader != nil && *g.Leader == leader.String()
	})
}
