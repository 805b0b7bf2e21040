package members

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// JoinMember implements kit.Join.
func JoinMember(ctx context.Context, f *kit.Factory, r kit.JoinRequest) (kit.Joined, error) {
	start := time.Now()
	o := &joinOptions{
		f: f, again: r.Command(), moved: start, Yes: true, Stall: cmp.Or(r.Stall, kit.StallTimeout),
		Seeds: r.Seeds, Rejoin: r.Rejoin, NonVoter: r.NonVoter, HoldShards: r.HoldShards, ShardsGiven: r.HoldShards,
	}

	c, s, err := o.inspectRemote(ctx, r.Member)
	if err != nil {
		return kit.Joined{}, err
	}
	if joins(s) && !admitted(s) {
		if err := o.invite(ctx, c, s); err != nil {
			return kit.Joined{}, err
		}
	}

	a, err := o.watch(ctx, c, s.Name, start)
	return kit.Joined{Name: a.Name, ID: a.ID, Role: a.Role}, err
}

// inspectRemote is like inspect, but for the member m on another host.
func (o *joinOptions) inspectRemote(ctx context.Context, m bundle.Member) (c *client.Client, s api.LocalStatus, err error) {
	c, err = o.f.At(m.URL(), client.EndpointTimeout)
	if err != nil {
		return nil, s, err
	}
	_, s, err = o.find(ctx, m.Name, []*client.Client{c})
	if err != nil {
		return nil, s, cmp.Or(context.Cause(ctx), err)
	}

	if s.Name != m.Name {
		return nil, s, &cmderr.UsageError{Code: "wrong_member", Detail: fmt.Sprintf("the member at %s is %s, not %s", m.URL(), s.Name, m.Name)}
	}
	if err := o.checkRole(s); err != nil {
		return nil, s, err
	}
	for _, seed := range o.Seeds {
		if err := o.compare(ctx, s, seed, true); err != nil {
			return nil, s, err
		}
	}
	return c, s, nil
}
