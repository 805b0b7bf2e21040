package status

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/reconfig"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/replica"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// Why returns the checks that keep the member called name from serving, which it knows itself, and from voting, leading
// and being removed, which the leader knows. Both are asked at once; if no leader is known here, all
// members are. With ownPart, none is asked. The error is a *api.NotFoundError.
func (c *Cluster) Why(ctx context.Context, name string, ownPart bool) (api.Why, error) {
	r := c.self.opts.Member.Roster()
	m, ok := r.Named(name)
	var tombstone membership.Tombstone
	if !ok {
		tombstone, _ = r.TombstoneOf(name)
	}
	addr := m.GRPCAddr
	if r.Version == 0 { // Until the cluster is initialized, the topology file has the addresses.
		declared, _ := membership.Roster{Members: c.self.opts.Member.Declared()}.Named(name)
		addr = declared.GRPCAddr
	}
	if !ok && addr == "" && tombstone.ID == 0 && name != c.self.name {
		return api.Why{}, &api.NotFoundError{What: "member", Name: name}
	}
	out := api.Why{Member: name, ID: IDText(m.ID), Role: m.Role.String(), Observer: c.self.name, At: c.self.opts.Now().UTC(), Questions: []api.Question{}}
	switch {
	case ok:
	case tombstone.ID != 0:
		out.ID, out.Role = tombstone.ID.String(), api.RoleRemoved
		out.Questions = append(out.Questions, removedQuestion(tombstone))
	default: // a member that is in no roster yet
		out.Role = ""
	}
	ctx, cancel := c.withinRelayed(ctx)
	defer cancel()
	l, err := c.self.Leader()
	if err == nil && l.ID != 0 {
		out.Leader, out.Term = new(NameOf(r, l.ID)), l.Term
	}
	var own, led api.Why
	var local *api.LocalStatus
	var asking sync.WaitGroup
	asking.Go(func() { own, local = c.whyReady(ctx, name, m.ID, addr, ownPart) })
	asking.Go(func() { led = c.whyLed(ctx, name, m, ok, l, ownPart) })
	var reports []Report
	if !ownPart {
		reports = c.askAll(ctx, c.toShow)
	}
	asking.Wait()

	var s api.Status
	var judged *api.MemberProgress
	if !ownPart {
		s, judged = c.statusWith(out.ID, local, reports)
	}

	// On a thin link, a member lacks the reports by which it would judge itself, so the judgement of the status replaces its own.
	if i := slices.IndexFunc(own.Questions, func(q api.Question) bool { return q.Question == api.WhyProgress }); i >= 0 && judged != nil {
		own.Questions = slices.Replace(own.Questions, i, i+1, whyProgress(api.LocalStatus{Progress: judged})...)
	}
	out.Reachable, out.Error = own.Reachable, own.Error
	if led.Leader != nil { // another one knows it, on the other side of a split
		out.Leader, out.Term = led.Leader, led.Term
	}
	out.Pending = led.Pending
	out.Questions = slices.Concat(out.Questions, own.Questions, led.Questions)
	out.Unknown = slices.Concat(own.Unknown, led.Unknown)
	out.Forecasted = led.Forecasted
	if ownPart {
		return out, nil
	}

	if i := slices.IndexFunc(s.Regions, func(r api.Region) bool { return r.ID == out.ID }); i >= 0 {
		explainCatchUp(&out, s.Regions[i])
	}
	return forecast.Explain(out, s), nil
}

// statusWith returns the status that the reports give, and the progress of a member in it, or nil. Its own response may have come too
// late for the reports.
func (c *Cluster) statusWith(id string, own *api.LocalStatus, reports []Report) (api.Status, *api.MemberProgress) {
	i := slices.IndexFunc(reports, func(r Report) bool { return r.Member.ID == id })
	responded := i >= 0 && own != nil
	if responded {
		reports[i].Local, reports[i].Err = own, nil
	}

	s := aggregate(c.self.name, reports, c.self.opts.Now())
	if !responded {
		return s, nil
	}
	return s, s.Regions[i].Progress
}

func removedQuestion(t membership.Tombstone) api.Question {
	notified := api.Check{Code: "told", OK: t.Notified, Detail: "it has received its removal notice"}
	if !t.Notified {
		notified.Detail = "it has not received its removal notice, because it does not respond"
	}
	acked := api.Check{Code: "acked", OK: t.Acked, Detail: "it has confirmed its removal, and is inactive"}
	if !t.Acked {
		acked.Detail = "it has not confirmed its removal"
	}
	detail := "removed at " + time.UnixMilli(t.RemovedAt).UTC().Format(time.RFC3339)
	if t.Expired {
		detail = "expired at " + time.UnixMilli(t.RemovedAt).UTC().Format(time.RFC3339) + " because it never connected; it can join again"
	}
	return api.Question{Question: api.WhyRemove, Detail: detail, Checks: []api.Check{notified, acked}}
}

// whyReady asks a member whether it is ready for requests. id is 0 if no roster has it, and addr is empty if it is not known.
// The status is nil unless that member has responded.
func (c *Cluster) whyReady(ctx context.Context, name string, id ident.MemberID, addr string, ownPart bool) (api.Why, *api.LocalStatus) {
	var local api.LocalStatus
	switch {
	case name == c.self.name:
		local = c.self.Local()
	case addr == "" || ownPart:
		return api.Why{}, nil
	default:
		ctx, cancel := c.toDecide(ctx, addr)
		defer cancel()

		var err error
		if local, err = c.Ask(ctx, addr); err != nil {
			return api.Why{Error: rowError(err), Unknown: []api.Reason{{Code: api.WhyReady, Member: name, Detail: err.Error()}}}, nil
		}
	}
	if local.Name != name || id != 0 && local.ID != "" && local.ID != id.String() {
		detail := fmt.Sprintf("%s, member %s, responds at %s", local.Name, cmp.Or(local.ID, "of no cluster"), addr)
		return api.Why{Error: &api.RowError{Code: "wrong_member", Detail: detail}, Unknown: []api.Reason{{Code: api.WhyReady, Member: name, Detail: detail}}}, nil
	}
	if refusal := tooOld(local); refusal != nil {
		return api.Why{Error: refusal, Unknown: []api.Reason{{Code: api.WhyReady, Member: name, Detail: refusal.Detail}}}, nil
	}
	q := api.Question{Question: api.WhyReady, OK: local.Ready, Detail: "it is ready for requests", Checks: []api.Check{}}
	if !local.Ready {
		q.Detail = "it is not ready for requests"
	}
	for _, x := range local.Checks {
		q.Checks = append(q.Checks, api.Check{Code: x.Name, OK: x.OK, Detail: cmp.Or(x.Detail, "it is serving")})
	}
	for _, g := range local.Groups {
		q.Checks = append(q.Checks, damage(g, func(id string) string { return nameOfText(c.self.opts.Member.Roster(), id) })...)
	}
	return api.Why{Reachable: true, Questions: slices.Concat([]api.Question{q}, whyProgress(local), whyCopies(local))}, &local
}

// damage says what is wrong with the data of a replica, what shows it, and how far the way out of it is.
// name returns the name of a member by the text of its id.
func damage(g api.GroupStatus, name func(id string) string) (checks []api.Check) {
	if q := g.Quarantine; q != nil {
		part := "it does not vote or acknowledge writes"
		if q.Votes {
			part = "it still votes and acknowledges writes"
		}
		end := "to end it: tidalctl explain " + q.Cause
		if q.EndsWith == api.EndsWithReopen {
			end = "it reopens its data as soon as its disk works; the disk failed with: " + q.Detail
		}
		checks = append(checks, api.Check{Code: "quarantine", Detail: fmt.Sprintf("since %s: %s; %s; %s", q.Since.Format(time.RFC3339), q.Cause, part, end)})
		if e := q.Evidence; e != nil {
			agree := make([]string, len(e.Agree))
			for i, id := range e.Agree {
				agree[i] = name(id)
			}
			checks = append(checks, api.Check{Code: "evidence", Detail: fmt.Sprintf("at index %d, its state digest was %.16s, while %s reported %.16s",
				e.Index, e.Own, strings.Join(agree, " and "), e.Right)})
		}
	}

	needsReplacement := g.Quarantine != nil && g.Quarantine.EndsWith == api.EndsWithReplacement
	if r := g.Reseed; r != nil && !needsReplacement {
		detail := fmt.Sprintf("a reseed has been pending since %s: %s", r.Since.Format(time.RFC3339), r.Reason)
		if why := cmp.Or(r.Refused, r.Failure); why != nil {
			detail += "; " + *why
		}
		checks = append(checks, api.Check{Code: "reseed", Detail: detail})
	}
	if i := g.Install; i != nil && i.Total > 0 {
		checks = append(checks, api.Check{
			Code: "install", Detail: "a snapshot is being received", Measured: new(float64(i.Bytes)), Threshold: new(float64(i.Total)), Unit: "bytes",
		})
	}
	return checks
}

// nameOfText is the name of a member, or its id where the roster does not name it.
func nameOfText(r membership.Roster, id string) string {
	for _, m := range r.Members {
		if m.ID.String() == id {
			return m.Name
		}
	}
	return id
}

// whyLed returns the checks of the leader: its own if this member leads, and otherwise those that the leader returns.
func (c *Cluster) whyLed(ctx context.Context, name string, m membership.Member, known bool, l proxy.Leader, ownPart bool) api.Why {
	unknown := func(detail string) (w api.Why) {
		for _, q := range []string{api.WhyVoter, api.WhyLeader, api.WhyRemove} {
			w.Unknown = append(w.Unknown, api.Reason{Code: q, Member: name, Detail: detail})
		}
		return w
	}
	switch {
	case !known:
		return api.Why{}
	case l.Self:
		return c.gates(ctx, name, m)
	case ownPart:
		return api.Why{}
	}
	var w api.Why
	if l.Addr != "" {
		var err error
		if w, err = c.askWhy(ctx, l.Addr, name); err != nil {
			return unknown(fmt.Sprintf("the leader %s did not respond: %v", l.Name, err))
		}
	} else if w = c.whoLeads(ctx, name); w.Leader == nil {
		return unknown("no responding member is the leader")
	}
	own := []string{api.WhyReady, api.WhyProgress, api.WhyShards}
	w.Questions = slices.DeleteFunc(w.Questions, func(q api.Question) bool { return slices.Contains(own, q.Question) })
	w.Unknown = nil
	return w
}

// whoLeads asks all members for their part, and returns that of the leader, in the newest term if there are two; without a
// Leader if no member that responds leads.
func (c *Cluster) whoLeads(ctx context.Context, name string) (led api.Why) {
	members := c.self.opts.Member.Roster().Members
	responses := make([]api.Why, len(members))
	c.Each(ctx, members, func(ctx context.Context, i int, m membership.Member) (err error) {
		if m.Name != c.self.name {
			responses[i], err = c.askWhy(ctx, m.GRPCAddr, name)
		}
		return err
	})
	for i, w := range responses {
		if w.Leader != nil && *w.Leader == members[i].Name && (led.Leader == nil || w.Term > led.Term) {
			led = w
		}
	}
	return led
}

// askWhy asks the member at addr for its own part of Why.
func (c *Cluster) askWhy(ctx context.Context, addr, name string) (api.Why, error) {
	return proxy.Ask[api.Why](ctx, c.opts.Remote, addr, proxy.Get("/cluster/why/"+url.PathEscape(name)))
}

// gates checks, on the leader, the rules for the next change of a member. Each answer is that of the dry run of its command.
func (c *Cluster) gates(ctx context.Context, name string, m membership.Member) (w api.Why) {
	w.Forecasted = true
	picture := sync.OnceValue(func() forecast.Picture {
		ctx, cancel := Half(ctx)
		defer cancel()
		p, _ := c.Picture(ctx)
		return p
	})

	question := func(what, yes, no string, checks []api.Check) {
		q := api.Question{Question: what, OK: true, Detail: yes, Checks: checks}
		if slices.ContainsFunc(checks, func(c api.Check) bool { return !c.OK }) {
			q.OK, q.Detail = false, no
		}
		w.Questions = append(w.Questions, q)
	}
	if led, ok := c.self.opts.Changes.Membership(); ok {
		if p, ok := led.Pending[m.ID]; ok {
			w.Pending = new(pending(p))
		}
	}
	switch m.Role {
	case membership.RoleLearner:
		question(api.WhyVoter, "it may vote, and will in a moment", "it may not vote yet", membership.Checks(c.self.opts.Changes.Gates(name)))
	case membership.RoleNonVoter:
		promotion, err := c.self.opts.Changes.Promote(ctx, name, reconfig.Plan{Observed: picture(), DryRun: true})
		if err != nil {
			w.Unknown = append(w.Unknown, api.Reason{Code: api.WhyVoter, Member: name, Detail: err.Error()})
			break
		}
		question(api.WhyVoter, "it is a non-voter; tidalctl members promote "+name+" would make it a voter", "it is a non-voter, and could not be promoted now",
			membership.Checks(promotion.Checks))
	}
	if r, err := c.self.opts.Replica(); err == nil {
		s := r.Status()
		if m.Role != membership.RoleLearner && m.Role != membership.RoleNonVoter {
			question(api.WhyVoter, "it votes", "it is a voter, but is not participating", []api.Check{contact(s, m)})
		}
		if s.Leader == m.ID {
			question(api.WhyLeader, "it leads", "", []api.Check{})
		} else {
			question(api.WhyLeader, "it could lead", "it could not lead", c.JudgeTransfer(ctx, s, m, picture).Checks)
		}
	}

	removal, err := c.self.opts.Changes.Remove(ctx, name, reconfig.RemoveOptions{Plan: reconfig.Plan{Observed: picture(), DryRun: true}})
	if err != nil {
		w.Unknown = append(w.Unknown, api.Reason{Code: api.WhyRemove, Member: name, Detail: err.Error()})
	} else {
		question(api.WhyRemove, "it could be removed", "it could not be removed", membership.Checks(removal.Checks))
	}
	return w
}

// contact is the check that the replica of a voter responds to the leader, whose status is s.
func contact(s replica.Status, m membership.Member) api.Check {
	p, _ := progressOf(s, m.ID)
	c := api.Check{Code: membership.GateContact, OK: p.Active || s.Leader == m.ID, Detail: "its replica responds to the leader"}
	if !c.OK {
		c.Detail = "its replica has not responded to the leader for an election timeout"
	}
	return c
}
