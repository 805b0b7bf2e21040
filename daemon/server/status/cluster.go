package status

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/base/reach"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/server/status/vitals"
	"github.com/tidaldb/tidal/daemon/stream/changefeed/round"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// pathLocal is where a member reports its own view.
const pathLocal = "/cluster/status/local"

// ClusterOptions configures NewCluster. A duration of 0 means its default.
type ClusterOptions struct {
	Remote proxy.Doer // runs requests on other members; required
	// StatusTimeout is how long Status waits for a member that is near or silent. 500 ms.
	StatusTimeout time.Duration
	// FanOut is how long other requests wait for the other members. 2 s.
	FanOut time.Duration
	// Distance returns that of the member at addr. nil: all are near.
	Distance func(addr string) peer.Distance
	// MeasureFeeds returns this member's report on the named change feeds. If it is nil, there are none.
	MeasureFeeds func() (round.Report, error)
}

// Cluster asks the members about themselves. It works on any member, with or without a leader, and is safe for concurrent
// use.
type Cluster struct {
	self *Self
	opts ClusterOptions
}

// NewCluster makes what asks the members of the cluster of self.
func NewCluster(self *Self, o ClusterOptions) *Cluster {
	if o.StatusTimeout == 0 {
		o.StatusTimeout = defaultStatusTimeout
	}
	if o.FanOut == 0 {
		o.FanOut = 2 * time.Second
	}
	if o.Distance == nil {
		o.Distance = func(string) peer.Distance { return peer.Distance{} }
	}
	return &Cluster{self: self, opts: o}
}

// Status merges the reports of all members. It has a row for every member, also for those that have not responded in time.
func (c *Cluster) Status(ctx context.Context) api.Status {
	return aggregate(c.self.name, c.askAll(ctx, c.toShow), c.self.opts.Now())
}

// Picture returns the picture in the status, with the change feeds. healing reports whether links are down that are likely to come up within seconds, because
// a member has just started or a drill has just ended.
func (c *Cluster) Picture(ctx context.Context) (_ forecast.Picture, healing bool) {
	var feeds []forecast.Feed
	var asking sync.WaitGroup
	asking.Go(func() { feeds = c.feeds(ctx) })
	rows := c.Reports(ctx)
	asking.Wait()
	s := aggregate(c.self.name, rows, c.self.opts.Now())

	broken := forecast.Links(s.BadLinks).Where(func(l api.BadLink) bool { return l.Broken() && !l.Drill })
	healing = slices.ContainsFunc(rows, func(r Report) bool {
		if r.Local == nil || len(broken.Of(r.Member.Name)) == 0 {
			return false
		}
		drilled := r.Local.Measurements != nil && r.Local.Measurements.Drilled
		return drilled || r.Local.UptimeMS < contactLost.Milliseconds()
	})

	p := forecast.PictureOf(c.widened(ctx, s))
	p.Feeds = feeds
	return p, healing
}

// widened returns the status of the leader instead of s if that has more members. This one may be an end of a bad link.
func (c *Cluster) widened(ctx context.Context, s api.Status) api.Status {
	leader := slices.IndexFunc(s.Regions, func(r api.Region) bool { return r.IsLeader && r.Reachable && r.Name != s.Observer })
	if leader < 0 || !slices.ContainsFunc(s.Regions, func(r api.Region) bool { return r.Heard }) {
		return s
	}

	// The leader asks the other members first.
	addr := s.Regions[leader].GRPCAddr
	ctx, cancel := reach.WithLimit(ctx, 2*c.opts.StatusTimeout, func() time.Duration { return c.opts.FanOut + c.opts.Distance(addr).Patience() })
	defer cancel()
	led, err := proxy.Ask[api.Status](ctx, c.opts.Remote, addr, proxy.Get("/cluster/status"))
	if err != nil || responding(led) <= responding(s) {
		return s
	}
	return led
}

func responding(s api.Status) (n int) {
	for _, r := range s.Regions {
		if r.Reachable {
			n++
		}
	}
	return n
}

// Reports asks every member of the roster for its own view, all at once, and with the patience that a change needs.
func (c *Cluster) Reports(ctx context.Context) []Report { return c.askAll(ctx, c.toDecide) }

// Ask asks the member that its peers reach at addr for its own view.
func (c *Cluster) Ask(ctx context.Context, addr string) (api.LocalStatus, error) {
	return c.askAt(ctx, addr, pathLocal)
}

func (c *Cluster) askAt(ctx context.Context, addr, path string) (api.LocalStatus, error) {
	request := proxy.Get(path)
	local, err := proxy.Ask[api.LocalStatus](ctx, c.opts.Remote, addr, request)
	if _, lost := errors.AsType[*proxy.LostError](err); lost && ctx.Err() == nil {
		// The connection may be that of a process that has ended. Only a new one shows whether the member is gone or has restarted.
		return proxy.Ask[api.LocalStatus](ctx, c.opts.Remote, addr, request)
	}
	return local, err
}

// askAll asks every member, this one included, all at once, and each within a limit.
func (c *Cluster) askAll(ctx context.Context, within limit) []Report {
	return c.askAllAt(ctx, within, pathLocal, c.self.Local())
}

// askAllAt is askAll for any path that responds with a local status. local is the response of this member.
func (c *Cluster) askAllAt(ctx context.Context, within limit, path string, local api.LocalStatus) []Report {
	now := c.self.opts.Now()
	vitals.Align(local.Samples, now, now)
	rows := c.self.rows()
	var asked sync.WaitGroup
	for i := range rows {
		r := &rows[i]
		if r.Member.Name == c.self.name && (r.Member.ID == local.ID || r.Member.ID == "" || local.ID == "") {
			r.Local = &local
			continue
		}
		asked.Go(func() {
			ctx, cancel := within(ctx, r.Member.GRPCAddr)
			defer cancel()
			c.ask(ctx, path, local.ClusterID, r)
		})
	}
	asked.Wait()
	for i := range rows {
		if r := &rows[i]; r.Local != nil && r.Local.ID == "" && r.Member.Incarnation != "" {
			r.Empty = r.Local.Incarnation != r.Member.Incarnation
		}
		if r := &rows[i]; r.Local == nil {
			r.Gossip = c.self.gossipOf(r.Member.ID)
		} else if r.Local.Outbox.Pending > 0 {
			r.Local.Outbox.Undelivered = new(c.self.Undelivered(r.Local.Outbox))
		}
	}
	return rows
}

// gossipOf returns the measurements that a member has sent to this one; nil if none arrive.
func (s *Self) gossipOf(member string) *api.Measurements {
	id, err := ident.ParseMemberID(member)
	if err != nil || s.opts.Progress == nil {
		return nil
	}
	return s.opts.Progress.Judged().Heard(id)
}

// rows returns the members to ask, with their addresses: from the roster or, until the cluster is initialized, from
// the topology file.
func (s *Self) rows() []Report {
	r := s.opts.Member.Roster()
	members := RosterOf(r).Members
	if r.Version == 0 {
		members = declared(s.opts.Member.Declared())
	}
	if len(members) == 0 { // the file does not declare this member, and it has not joined
		m := s.opts.Member.Status()
		members = []api.Member{{Name: m.Name, ID: IDText(m.ID), Role: cmp.Or(joinsAs(m), api.RoleLearner), GRPCAddr: m.GRPCAddr, HTTPAddr: m.HTTPAddr, HoldShards: m.AsksShards}}
	}
	rows := make([]Report, len(members))
	for i := range members {
		rows[i].Member = members[i]
	}
	return rows
}

// ask fills r with the response, or with the reason why there is none.
func (c *Cluster) ask(ctx context.Context, path, cluster string, r *Report) {
	start := time.Now()
	local, err := c.askAt(ctx, r.Member.GRPCAddr, path)
	r.Took = time.Since(start)
	received := c.self.opts.Now()
	vitals.Align(local.Samples, received.Add(-r.Took), received)
	switch {
	case err != nil:
		r.Err = rowError(err)
	case local.Name != r.Member.Name:
		r.Err = &api.RowError{Code: api.RowWrongMember, Detail: fmt.Sprintf("%q responds at %s", local.Name, r.Member.GRPCAddr)}
	case local.ClusterID != cluster && local.ClusterID != "" && cluster != "":
		r.Err = &api.RowError{Code: api.RowWrongMember, Detail: fmt.Sprintf("a member of cluster %s responds at %s", local.ClusterID, r.Member.GRPCAddr)}
	case r.Member.ID != "" && local.ID != "" && local.ID != r.Member.ID:
		r.Err = &api.RowError{Code: api.RowWrongMember, Detail: fmt.Sprintf("%s responds there as member %s", local.Name, local.ID)}
		r.Empty = true
		id, err := ident.ParseMemberID(local.ID)
		r.Former = err == nil && c.self.opts.Member.Roster().Removed(id)
	case tooOld(local) != nil:
		r.Err = tooOld(local)
	default:
		r.Local = &local
		if r.Member.ID == "" { // initialized while this member still waits: it knows its own id
			r.Member.ID = local.ID
		}
	}
}

// rowError is an error of asking another member as a row has it.
func rowError(err error) *api.RowError {
	code, words := reach.Why(err)
	switch code {
	case reach.TLS: // The verdict quotes it.
		return &api.RowError{Code: string(code), Detail: words}
	case reach.Refused, reach.Timeout, reach.Unresolved, reach.Unauthenticated:
		return &api.RowError{Code: string(code), Detail: err.Error()}
	}
	return &api.RowError{Code: string(reach.Other), Detail: err.Error()}
}

// Awake asks the member called name whether it responds, and whether a fault of a drill separates the two: a long request
// is not begun with a member that cannot answer it. The error is an *api.Problem.
func (c *Cluster) Awake(ctx context.Context, name, addr string) error {
	ctx, cancel := c.toDecide(ctx, addr)
	defer cancel()
	local, err := c.Ask(ctx, addr)
	if err != nil {
		_, why := reach.Why(err)
		return api.NewProblem(api.CodeMemberUnreached, fmt.Sprintf("%s does not respond at %s: %s", name, addr, why))
	}
	here := Report{Member: api.Member{Name: c.self.name}, Local: &api.LocalStatus{Faults: c.self.Faults()}}
	there := Report{Member: api.Member{Name: name}, Local: &local}
	if f, cut := separation(&there, &here); cut {
		return api.NewProblem(api.CodeMemberUnreached, fmt.Sprintf("a drill is in the way: fault %s on %s cuts %s off from %s until %s", f.ID, f.Member, name, c.self.name, f.ExpiresAt.Format(clockTime)))
	}
	return nil
}

// Faults asks every member for the faults that it applies. It works across faults.
func (c *Cluster) Faults(ctx context.Context) api.Faults {
	rows := c.askAll(ctx, func(ctx context.Context, _ string) (context.Context, context.CancelFunc) { return c.Within(ctx) })
	out := api.Faults{Faults: []api.Fault{}, Acked: []string{}, Failed: []string{}, Errors: []api.MemberError{}}
	for i := range rows {
		r := &rows[i]
		if r.Local == nil {
			out.Failed = append(out.Failed, r.Member.Name)
			out.Errors = append(out.Errors, api.MemberError{Member: r.Member.Name, Code: api.CodeMemberUnreached, Detail: r.Err.Detail, Effect: api.EffectNone, Gone: r.Err.Code == string(reach.Refused)})
			continue
		}
		out.Acked = append(out.Acked, r.Member.Name)
		out.Faults = append(out.Faults, r.Local.Faults...)
	}
	slices.SortStableFunc(out.Faults, func(a, b api.Fault) int {
		return cmp.Or(cmp.Compare(a.LeftMS, b.LeftMS), cmp.Compare(a.ID, b.ID))
	})
	return out
}

// Each runs do for every one of members, all at once, for FanOut at most.
func (c *Cluster) Each(ctx context.Context, members []membership.Member, do func(ctx context.Context, i int, m membership.Member) error) []error {
	ctx, cancel := c.Within(ctx)
	defer cancel()
	errs := make([]error, len(members))
	var asked sync.WaitGroup
	for i, m := range members {
		asked.Go(func() { errs[i] = do(ctx, i, m) })
	}
	asked.Wait()
	return errs
}

// tooOld returns an error if local comes from a member whose version cannot run beside this one. Such a member takes no part in
// the cluster, and its report lacks fields that the status relies on.
func tooOld(local api.LocalStatus) *api.RowError {
	if err := ident.CheckPeer(local.Name, local.Version, ident.ParseCapabilities(local.Capabilities)); err != nil {
		return &api.RowError{Code: api.RowTooOld, Detail: err.Error()}
	}
	return nil
}
