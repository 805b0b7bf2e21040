package ops

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/server/status"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// Drills injects faults between members, and ends them, with or without a leader.
type Drills struct{ *shared }

// cut is one fault to be: what holder does to what goes between it and peer.
type cut struct {
	holder, peer string
	direction    peer.Direction
	delay        time.Duration // 0: it is dropped
}

// planCuts returns which member has to drop or delay messages to which others, for a request that httpd has
// validated. roster has the names of all members. Isolated members drop messages in both directions themselves, so
// the others need not cooperate; with sides, all members do. Messages are delayed by their sender.
func planCuts(roster []string, req api.PartitionRequest) ([]cut, error) {
	sides := req.Split
	if len(sides) == 0 {
		rest := slices.DeleteFunc(slices.Clone(roster), func(name string) bool { return slices.Contains(req.Members, name) })
		sides = [][]string{req.Members, rest}
	}
	for _, side := range sides {
		for _, name := range side {
			if !slices.Contains(roster, name) {
				return nil, &api.NotFoundError{What: "member", Name: name}
			}
		}
	}
	if len(sides[1]) == 0 {
		return nil, api.BadField("members", "lists every member of the cluster, so there is no other side")
	}
	delay := time.Duration(req.DelayMS) * time.Millisecond
	var cuts []cut
	for i, side := range sides {
		for j, other := range sides {
			if i == j {
				continue
			}
			for _, a := range side {
				for _, b := range other {
					if c, ok := cutOf(req, delay, i, j); ok {
						c.holder, c.peer = a, b
						cuts = append(cuts, c)
					}
				}
			}
		}
	}
	return cuts, nil
}

// cutOf returns what a member of side i does to one of side j; ok is false where that is nothing.
func cutOf(req api.PartitionRequest, delay time.Duration, i, j int) (c cut, ok bool) {
	first, oneWay := i == 0, req.Direction == api.DirectionIn || req.Direction == api.DirectionOut
	switch {
	case delay > 0: // always by the sender
		outward := i == 0 && req.Direction == api.DirectionOut || j == 0 && req.Direction == api.DirectionIn
		return cut{direction: peer.Out, delay: delay}, !oneWay || outward
	case oneWay && req.Direction == api.DirectionOut:
		return cut{direction: peer.Out}, first
	case oneWay:
		return cut{direction: peer.In}, first
	}
	return cut{direction: peer.Both}, first || len(req.Split) > 0
}

// linksOf returns the links that cuts make bad.
func linksOf(cuts []cut) (links forecast.Links) {
	for _, c := range cuts {
		if c.direction != peer.In {
			links = append(links, forecast.CutLink(c.holder, c.peer, c.delay > 0))
		}
		if c.direction != peer.Out {
			links = append(links, forecast.CutLink(c.peer, c.holder, c.delay > 0))
		}
	}
	return links
}

// shardsCheck reports whether the side that goes on keeps a copy of each shard; nil: there are no shards.
func shardsCheck(r forecast.Result, forbidden bool) []api.Check {
	without, count := r.After.LostShards, r.Shards
	if count == 0 {
		return nil
	}
	c := api.Check{
		Code: api.CheckShards, OK: len(without) == 0 || !forbidden, Overridable: true,
		Measured: new(float64(count - len(without))), Threshold: new(float64(count)), Unit: "shards",
		Detail: fmt.Sprintf("the largest side has copies of %d of %d shards", count-len(without), count),
	}
	if len(without) > 0 {
		c.Detail += fmt.Sprintf(", so it cannot read the shards %v until the faults end", without)
	}
	c.Detail += drainNote(r)
	return []api.Check{c}
}

// quorumCheck reports whether a side of the cuts keeps a majority of the voters. A voter that is down, drained or cut off
// by another fault is on no side.
func quorumCheck(r forecast.Result, forbidden bool) api.Check {
	q := r.Largest
	c := api.Check{
		Code: api.CheckQuorum, OK: q.Up >= q.Needed || !forbidden, Overridable: true,
		Measured: new(float64(q.Up)), Threshold: new(float64(q.Needed)), Unit: "voters",
		Detail: fmt.Sprintf("the largest side has %d of %d voters, and a majority is %d", q.Up, q.Voters, q.Needed),
	}
	if q.Up < q.Needed {
		c.Detail += ", so no write succeeds until the faults end"
	}
	c.Detail += drainNote(r)
	return c
}

// drainNote returns a clause that names the drained members that r has counted as down, or "" if there are none.
func drainNote(r forecast.Result) string {
	if r.Drains == "" {
		return ""
	}
	return "; drained members count as down: " + r.Drains
}

// Partition cuts members off from each other, with or without a leader. It returns the operation, whose
// result is an api.Partitioned. Errors: *api.Problem, *api.NotFoundError, those of an operation's id.
func (o Drills) Partition(ctx context.Context, req api.PartitionRequest) (*Started, error) {
	cuts, err := o.partitionCuts(req)
	if err != nil {
		return nil, err
	}
	asked := req
	asked.OperationID = ""
	in, err := faultPurpose(opPartition, sidesOf(req), req.OperationID, req.DryRun, asked)
	if err != nil {
		return nil, err
	}
	return o.begin(ctx, in, func(ctx context.Context, op *operation) (outcome, error) {
		req.OperationID = op.id
		return o.partition(ctx, req, cuts)
	})
}

// faultPurpose is the purpose of an operation on faults. Its JSON without the id identifies the request.
func faultPurpose(verb, about, id string, dry bool, request any) (purpose, error) {
	text, err := json.Marshal(request)
	if err != nil {
		return purpose{}, fmt.Errorf("encode the request of %s: %w", verb, err)
	}
	return purpose{verb: verb, about: about, id: id, request: string(text), dry: dry}, nil
}

// sidesOf names the members that a partition cuts off, or its sides, as tidalctl takes them.
func sidesOf(req api.PartitionRequest) string {
	if len(req.Split) == 0 {
		return strings.Join(req.Members, ",")
	}
	sides := make([]string, len(req.Split))
	for i, side := range req.Split {
		sides[i] = strings.Join(side, ",")
	}
	return strings.Join(sides, "/")
}

// partitionCuts plans req, if this member may take faults, for so long.
func (o Drills) partitionCuts(req api.PartitionRequest) ([]cut, error) {
	if o.opts.Faults == nil {
		return nil, api.NewProblem(api.CodeDrillsDisabled, fmt.Sprintf("drills are disabled on %s; set drills.enabled: true in its configuration", o.name))
	}
	if limit := o.opts.MaxFault.Milliseconds(); req.DurationMS > limit {
		p := api.NewProblem(api.CodeBadRequest, fmt.Sprintf("the faults would last %s; drills.max_duration on %s is %s", time.Duration(req.DurationMS)*time.Millisecond, o.name, o.opts.MaxFault))
		p.Field = "duration_ms"
		return nil, p.Exceeds(float64(req.DurationMS), float64(limit), "ms")
	}
	var names []string
	for _, m := range o.opts.Self.Known() {
		names = append(names, m.Name)
	}
	return planCuts(names, req)
}

// partition has every holder of cuts take its faults, all at once.
func (o Drills) partition(ctx context.Context, req api.PartitionRequest, cuts []cut) (outcome, error) {
	members := o.opts.Self.Known()
	out := api.Partitioned{DryRun: req.DryRun, ID: req.OperationID, Op: req.OperationID}
	result := forecast.Of(o.picture(ctx), forecast.Change{Links: linksOf(cuts)})
	forbidden := req.QuorumLoss == api.QuorumLossForbid
	out.Forecast = &result.Forecast
	out.Checks = append([]api.Check{quorumCheck(result, forbidden)}, shardsCheck(result, forbidden)...)
	failed := slices.IndexFunc(out.Checks, func(c api.Check) bool { return !c.OK })
	if failed >= 0 && !req.DryRun {
		c := out.Checks[failed]
		p := api.NewProblem(api.CodeQuorumAtStake, c.Detail)
		p.Measured, p.Threshold, p.Unit, p.Checks = c.Measured, c.Threshold, c.Unit, out.Checks
		return outcome{}, p
	}
	holders := slices.DeleteFunc(slices.Clone(members), func(m membership.Member) bool {
		return !slices.ContainsFunc(cuts, func(c cut) bool { return c.holder == m.Name })
	})
	errs := o.opts.Cluster.Each(ctx, holders, func(ctx context.Context, _ int, m membership.Member) error {
		if m.Name == o.name {
			_, err := o.TakePartition(ctx, req)
			return err
		}
		_, err := proxy.Ask[api.Partitioned](ctx, o.opts.Remote, m.GRPCAddr, o.post("/cluster/partition", req))
		return err
	})
	out.Acked, out.Failed, out.Errors = outcomes(holders, errs)
	out.Checks = append(out.Checks, api.Check{
		Code: api.CheckTakes, OK: len(out.Failed) == 0, Measured: new(float64(len(out.Acked))), Threshold: new(float64(len(holders))), Unit: "members",
		Detail: fmt.Sprintf("%d of %d members can apply their faults", len(out.Acked), len(holders)),
	})
	out.OK = failed < 0 && len(out.Failed) == 0
	held := len(out.Acked) > 0 || slices.ContainsFunc(out.Errors, func(e api.MemberError) bool { return e.Effect != api.EffectNone })
	switch {
	case req.DryRun:
	case held:
		out.ExpiresAt = new(o.opts.Now().Add(time.Duration(req.DurationMS) * time.Millisecond).UTC())
	default:
		e := out.Errors[0]
		p := api.NewProblem(e.Code, "no member applied its faults: "+memberErrors(out.Errors))
		p.Checks = out.Checks
		return outcome{}, p
	}
	return outcome{result: out}, nil
}

func memberErrors(errs []api.MemberError) string {
	lines := make([]string, len(errs))
	for i, e := range errs {
		lines[i] = e.Member + ": " + e.Detail
	}
	return strings.Join(lines, "; ")
}

// TakePartition does this member's own part of a partition: its faults begin now. Errors: *api.Problem,
// *api.NotFoundError, those of peer.Faults.Grant.
func (o Drills) TakePartition(ctx context.Context, req api.PartitionRequest) (api.Partitioned, error) {
	cuts, err := o.partitionCuts(req)
	if err != nil {
		return api.Partitioned{}, err
	}
	out := api.Partitioned{OK: true, DryRun: req.DryRun, ID: req.OperationID, Op: req.OperationID, Checks: []api.Check{}, Acked: []string{o.name}, Failed: []string{}, Errors: []api.MemberError{}}
	lasts := time.Duration(req.DurationMS) * time.Millisecond
	lease := peer.Lease{ID: req.OperationID, Until: time.Now().Add(lasts), Ends: o.opts.Now().Add(lasts).UTC()}
	for _, c := range cuts {
		if c.holder == o.name {
			lease.Faults = append(lease.Faults, peer.Fault{Target: o.target(c.peer), Direction: c.direction, Delay: c.delay})
		}
	}
	if req.DryRun || len(lease.Faults) == 0 {
		return out, nil
	}
	if err := o.opts.Faults.Grant(lease); err != nil {
		return api.Partitioned{}, err
	}
	out.ExpiresAt = &lease.Ends
	o.opts.Journal.AddFor(auth.KeyName(ctx), journal.FaultBegun{ID: lease.ID, Peers: peersOf(lease), DurationMS: req.DurationMS})
	return out, nil
}

// target is everything that the member called name goes by.
func (o Drills) target(name string) peer.Target {
	t := peer.Target{Name: name}
	for _, m := range o.opts.Self.Known() {
		if m.Name == name {
			t.ID, t.GRPCAddr, t.HTTPAddr = m.ID, m.GRPCAddr, m.HTTPAddr
		}
	}
	return t
}

// peersOf returns the names of the peers that a lease affects.
func peersOf(l peer.Lease) []string {
	var names []string
	for _, f := range l.Faults {
		if !slices.Contains(names, f.Target.Name) {
			names = append(names, f.Target.Name)
		}
	}
	return names
}

// FaultEnded is the event of a lease that is over; see peer.FaultOptions.OnEnd.
func FaultEnded(l peer.Lease, early bool) journal.Fact {
	return journal.FaultEnded{ID: l.ID, Peers: peersOf(l), Healed: early}
}

// Heal ends faults on every member that responds, with or without a leader. It returns the operation, whose
// result is an api.Healed. Errors: *api.NotFoundError for an unknown region, those of an operation's id.
func (o Drills) Heal(ctx context.Context, req api.HealRequest) (*Started, error) {
	if req.Region != "" && !slices.ContainsFunc(o.opts.Self.Known(), func(m membership.Member) bool { return m.Name == req.Region }) {
		return nil, &api.NotFoundError{What: "member", Name: req.Region}
	}
	asked := req
	asked.OperationID = ""
	in, err := faultPurpose(opHeal, cmp.Or(req.ID, req.Region), req.OperationID, req.DryRun, asked)
	if err != nil {
		return nil, err
	}
	return o.begin(ctx, in, func(ctx context.Context, op *operation) (outcome, error) {
		req.OperationID = op.id
		out := o.heal(ctx, req)

		// A member that did not respond may have ended its faults all the same.
		return outcome{result: out, unchanged: out.OK && len(out.Healed) == 0}, nil
	})
}

func (o Drills) heal(ctx context.Context, req api.HealRequest) api.Healed {
	members := o.opts.Self.Known()
	out := api.Healed{DryRun: req.DryRun, Op: req.OperationID, Healed: []api.Fault{}, Checks: []api.Check{}}
	ids, errs := []string{req.ID}, make([]error, len(members))
	if req.Region != "" {
		// Members end faults by the id of their partition, so a dry run finds the ids first.
		active := o.healEach(ctx, members, errs, api.HealRequest{ID: req.ID, DryRun: true, OperationID: req.OperationID})
		ids = partitionsOf(req.Region, active)
	}
	for _, id := range ids {
		out.Healed = append(out.Healed, o.healEach(ctx, members, errs, api.HealRequest{ID: id, DryRun: req.DryRun, OperationID: req.OperationID})...)
	}
	out.Acked, out.Failed, out.Errors = outcomes(members, errs)
	// Where no process listens none holds a fault. Any other silence may hide one.
	if out.OK = !slices.ContainsFunc(out.Errors, func(e api.MemberError) bool { return !e.Gone }); !out.OK && !req.DryRun {
		out.FaultsUntil = new(o.faultsUntil(req.ID, out.Healed).UTC())
	}
	return out
}

// healEach sends req to all members and returns the faults that they report. It keeps the first error of members[i] in errs[i].
func (o Drills) healEach(ctx context.Context, members []membership.Member, errs []error, req api.HealRequest) (healed []api.Fault) {
	answers := make([]api.Healed, len(members))
	failures := o.opts.Cluster.Each(ctx, members, func(ctx context.Context, i int, m membership.Member) (err error) {
		if m.Name == o.name {
			answers[i] = o.TakeHeal(req)
			return nil
		}
		answers[i], err = proxy.Ask[api.Healed](ctx, o.opts.Remote, m.GRPCAddr, o.post("/cluster/heal", req))
		return err
	})
	for i, err := range failures {
		if err == nil {
			healed = append(healed, answers[i].Healed...)
		} else if errs[i] == nil {
			errs[i] = err
		}
	}
	return healed
}

// partitionsOf returns the ids of the partitions that cut off a member, as api.HealRequest.Region defines them. Being the peer
// of one fault is not enough: every member is the peer of an isolated one.
func partitionsOf(member string, faults []api.Fault) (ids []string) {
	for _, f := range faults {
		otherPeer := func(g api.Fault) bool { return g.ID == f.ID && g.Peer != member }
		if !slices.Contains(ids, f.ID) && (f.Member == member || !slices.ContainsFunc(faults, otherPeer)) {
			ids = append(ids, f.ID)
		}
	}
	return ids
}

// faultsUntil is when a fault on a member that does not answer ends at the latest: with the others of its
// partition, if that is known, or else when no fault that began by now can last.
func (o Drills) faultsUntil(id string, healed []api.Fault) time.Time {
	until := o.opts.Now().Add(o.opts.MaxFault)
	if id == "" {
		return until
	}
	if i := slices.IndexFunc(healed, func(f api.Fault) bool { return f.ID == id }); i >= 0 {
		return healed[i].ExpiresAt
	}
	if op := o.operations.find(id); op != nil && !op.running() {
		if p, ok := resultOf[api.Partitioned](op); ok && p.ExpiresAt != nil {
			return *p.ExpiresAt
		}
	}
	return until
}

// TakeHeal ends this member's own faults.
func (o Drills) TakeHeal(req api.HealRequest) api.Healed {
	out := api.Healed{OK: true, DryRun: req.DryRun, Op: req.OperationID, Healed: []api.Fault{}, Checks: []api.Check{}, Acked: []string{o.name}, Failed: []string{}, Errors: []api.MemberError{}}
	leases := o.opts.Faults.Leases()
	if !req.DryRun {
		leases = o.opts.Faults.Revoke(req.ID)
	}
	for _, f := range o.opts.Self.FaultsOf(leases) {
		if req.ID == "" || f.ID == req.ID {
			out.Healed = append(out.Healed, f)
		}
	}
	return out
}

// outcomes sorts members by the outcome of their requests.
func outcomes(members []membership.Member, errs []error) (acked, failed []string, why []api.MemberError) {
	acked, failed, why = []string{}, []string{}, []api.MemberError{}
	for i, m := range members {
		if errs[i] == nil {
			acked = append(acked, m.Name)
			continue
		}
		failed = append(failed, m.Name)
		e := api.MemberError{Member: m.Name, Code: api.CodeInternal, Detail: errs[i].Error(), Effect: api.EffectNone}
		if err, ok := errors.AsType[api.ClientError](errs[i]); ok {
			p := err.Problem()
			e.Code, e.Detail, e.Effect = p.Code, p.Detail, p.Effect
		}
		e.Gone = errors.Is(errs[i], syscall.ECONNREFUSED)
		why = append(why, e)
	}
	return acked, failed, why
}

// post is a request for a member of this cluster.
func (o Drills) post(path string, in any) *proxy.Request {
	return proxy.Post(status.ClusterText(o.opts.Self.Cluster()), path, in)
}
