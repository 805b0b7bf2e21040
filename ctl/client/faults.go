package client

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"sync"

	"github.com/tidaldb/tidal/daemon/api"
)

// Heal ends faults. One member asks all; those that it does not reach, because the network is cut for another
// reason, or because it is the one that is alone, are asked from here. Errors as of Promote.
func (c *Client) Heal(ctx context.Context, req api.HealRequest) (api.Healed, Source, error) {
	done, source, err := change[api.Healed](ctx, c, "/cluster/heal", req, req.OperationID)
	if err == nil && !done.OK {
		c.healFromHere(ctx, req, &done)
	}
	return done, source, err
}

// healFromHere asks every member that the others did not reach, at every address that is known of it, and adds
// what it says to done.
func (c *Client) healFromHere(ctx context.Context, req api.HealRequest, done *api.Healed) {
	places, err := c.Places(ctx)
	if err != nil {
		return
	}
	places = slices.DeleteFunc(places, func(p Place) bool { return !slices.Contains(done.Failed, p.Member) })
	answers := make([]*api.Healed, len(places))
	var asking sync.WaitGroup
	for i, p := range places {
		asking.Go(func() { answers[i] = c.healAt(ctx, req, p) })
	}
	asking.Wait()
	for i, p := range places {
		a := answers[i]
		if a == nil {
			continue
		}
		for _, f := range a.Healed {
			if f.Member == p.Member {
				done.Healed = append(done.Healed, f)
			}
		}
		done.Acked = append(done.Acked, p.Member)
		done.Failed = slices.DeleteFunc(done.Failed, func(name string) bool { return name == p.Member })
		done.Errors = slices.DeleteFunc(done.Errors, func(e api.MemberError) bool { return e.Member == p.Member })
	}
	slices.Sort(done.Acked)
	if done.OK = !slices.ContainsFunc(done.Errors, func(e api.MemberError) bool { return !e.Gone }); done.OK {
		done.FaultsUntil = nil
	}
}

// healAt asks one member to heal; nil: it did not answer. An address may lead to another member, which does not speak for it.
func (c *Client) healAt(ctx context.Context, req api.HealRequest, p Place) *api.Healed {
	req.OperationID = NewOperationID() // the first one is that of the member that was asked first
	raw, err := json.Marshal(req)
	if err != nil {
		return nil
	}
	// No route is looked for: the request goes also to a member that does not respond, see healThere. The other members have
	// just failed to reach this one, so they cannot relay it either.
	for _, endpoint := range p.endpoints {
		if a := c.healThere(ctx, raw, endpoint); a != nil && slices.Contains(a.Acked, p.Member) {
			return a
		}
	}
	return nil
}

// healThere sends a heal request to endpoint, and waits as long as that member may wait for others. If the endpoint
// accepts connections but does not respond to a simple check either, healThere gives up sooner. The request is sent
// in any case, so that a paused process receives it when it continues, but not to an advertised address at which the cluster
// has not responded yet: that gets no key.
func (c *Client) healThere(ctx context.Context, raw []byte, endpoint *url.URL) *api.Healed {
	ctx, cancel := forMember(ctx, 2*EndpointTimeout) // it waits for the others as long as they did for it
	var probing sync.WaitGroup
	defer probing.Wait()
	defer cancel()
	probing.Go(func() {
		ctx, stop := forMember(ctx, hedgeAfter)
		defer stop()
		if errors.Is(c.ping(ctx, "", endpoint), context.DeadlineExceeded) {
			cancel()
		}
	})
	r, err := c.roundTrip(ctx, http.MethodPost, endpoint.JoinPath("/cluster/heal"), raw, nil)
	var a api.Healed
	if err != nil || json.Unmarshal(r.body, &a) != nil {
		return nil
	}
	return &a
}
