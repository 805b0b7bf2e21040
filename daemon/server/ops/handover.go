package ops

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/cluster/reconfig"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/server/status"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// A member acknowledges ack=local writes until it hears of its removal, but can only deliver them while it is a member.
// So the leader seals the member's outbox and copies it before it proposes the removal.

// PathSeal is where the leader seals the outbox of a member that it is about to remove.
const PathSeal = "/internal/outbox/seal"

const (
	// sealGrace is how long a seal outlasts the request's deadline. The removal notice arrives within that time.
	sealGrace = 30 * time.Second
	// deliveryWait limits the wait for the copied writes to reach the log. They are safe in the leader's outbox meanwhile.
	deliveryWait = 5 * time.Second
)

// SealRequest is the body of POST PathSeal.
type SealRequest struct {
	// DurationMS is how long the member rejects ack=local writes. 0 ends the seal.
	DurationMS int64 `json:"duration_ms"`
}

// Seal seals or unseals this member's outbox, and returns its status afterwards.
func (o Outboxes) Seal(req SealRequest) (api.Outbox, error) {
	box, err := o.opts.Member.Outbox()
	if err != nil {
		return api.Outbox{}, err
	}

	box.Seal(time.Duration(req.DurationMS) * time.Millisecond)
	return status.OutboxOf(box.Status(), o.opts.Now()), nil
}

// withReportedQueue returns p with the queue that the caller has seen, if the member has not reported one itself.
func (o Membership) withReportedQueue(p forecast.Picture, req api.MemberRequest) forecast.Picture {
	i := slices.IndexFunc(p.Members, func(m forecast.Member) bool { return m.Name == req.Name && m.Queue.Unknown })
	if req.Outbox != nil && i >= 0 {
		p.Members[i].Queue.Unknown = false
		p.Members[i].Queue.Writes = o.opts.Self.Undelivered(*req.Outbox)
	}
	return p
}

// askAfterHandover removes or replaces a member once this member, the leader, has its queued writes.
func (o Membership) askAfterHandover(ctx context.Context, verb string, req api.MemberRequest, plan reconfig.Plan) (reconfig.Change, error) {
	leaving := o.fetchable(plan.Observed, req)
	if len(leaving) == 0 {
		return o.ask(ctx, verb, req, plan, false)
	}

	// The slow steps and the refusals come first, so that clients are turned away only briefly and never in vain.
	prepared, err := o.ask(ctx, verb, req, plan, true)
	if err != nil {
		return prepared, err
	}

	// A member that is to be replaced remains a member, and keeps delivering its writes.
	var sealFor time.Duration
	if deadline, _ := ctx.Deadline(); verb == VerbRemove {
		sealFor = time.Until(deadline) + sealGrace
	}

	for _, m := range leaving {
		err := o.takeOver(ctx, m, sealFor)
		if err != nil && !slices.Contains(req.Override, api.CheckLastCopy) {
			o.unseal(ctx, leaving)
			failed := membership.Check{Code: api.CheckLastCopy, Overridable: true, Detail: fmt.Sprintf("%s did not hand over its queued ack=local writes: %v", m.Name, err)}
			others := slices.DeleteFunc(prepared.Checks, func(c membership.Check) bool { return c.Code == failed.Code })
			return prepared, &membership.UnsafeError{Verb: verb, Name: req.Name, Failed: failed, Checks: append(others, failed)}
		}
	}

	c, err := o.ask(ctx, verb, req, plan, false)
	if err != nil && api.ProblemOf(err).Effect == api.EffectNone {
		o.unseal(ctx, leaving)
	}
	return c, err
}

// fetchable returns the members that req refers to and whose queued writes this member can fetch.
func (o Membership) fetchable(p forecast.Picture, req api.MemberRequest) []membership.Member {
	self := o.opts.Member.Status().ID
	return slices.DeleteFunc(o.opts.Member.Roster().AllNamed(req.Name), func(m membership.Member) bool {
		isChosen := req.ID == "" || chosenID(req) == m.ID
		responds := slices.ContainsFunc(p.Members, func(x forecast.Member) bool { return x.ID == m.ID.String() && x.Queue.Fetchable })
		return !isChosen || !responds || m.ID == self
	})
}

// takeOver seals m's outbox for the given duration, and merges its operations into this member's outbox.
func (o Membership) takeOver(ctx context.Context, m membership.Member, sealFor time.Duration) error {
	box, err := o.opts.Member.Outbox()
	if err != nil {
		return err
	}

	sealed, err := o.seal(ctx, m, sealFor)
	if err != nil || o.opts.Self.Undelivered(sealed) == 0 {
		return err
	}

	there, err := o.exchange(ctx, m.GRPCAddr, false, nil, box.SnapshotLimit())
	if err != nil {
		return err
	}

	// Nobody can deliver a forked chain, so it stays where it is.
	deliverable := slices.DeleteFunc(there.held, func(run command.Outbox) bool { return slices.Contains(sealed.Forked, run.Origin.String()) })
	if _, err := box.Merge(deliverable, false); err != nil {
		return err
	}

	ctx, cancel := status.Half(ctx)
	defer cancel()
	for began := time.Now(); o.opts.Self.Undelivered(sealed) > 0 && time.Since(began) < deliveryWait; {
		if !beat.Sleep(ctx, verbPoll) {
			break
		}
	}
	return nil
}

// seal seals m's outbox for the duration d, and returns its status.
func (o Membership) seal(ctx context.Context, m membership.Member, d time.Duration) (api.Outbox, error) {
	request := proxy.Post(status.ClusterText(o.opts.Self.Cluster()), PathSeal, SealRequest{DurationMS: d.Milliseconds()})
	return proxy.Ask[api.Outbox](ctx, o.opts.Remote, m.GRPCAddr, request)
}

// unseal lets members accept ack=local writes again. If that fails, their seals expire.
func (o Membership) unseal(ctx context.Context, members []membership.Member) {
	failures := o.opts.Cluster.Each(context.WithoutCancel(ctx), members, func(ctx context.Context, _ int, m membership.Member) error {
		_, err := o.seal(ctx, m, 0)
		return err
	})
	if err := errors.Join(failures...); err != nil {
		o.opts.Logger.Warn("outbox not unsealed", slog.Any("err", err))
	}
}
