package client

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

const (
	// routeStagger is how long one route to a member is tried alone before the next one is tried, too.
	routeStagger = 150 * time.Millisecond

	// unpinnedAfter is how long to wait for a better route before settling for one that might reach a
	// different member next time.
	unpinnedAfter = 500 * time.Millisecond
)

// relayTo returns the URL under which the member at base relays requests to the member called name. If that is the member
// at base itself, it runs them. The marker in the fragment is never sent; it tells such a URL from an endpoint with a path.
func relayTo(base *url.URL, name string) *url.URL {
	if isRelayed(base) { // Members do not relay a request twice.
		base = base.JoinPath("..", "..")
	}

	u := base.JoinPath(api.PathRelay, segment(name))
	u.Fragment = relayMarker
	return u
}

const relayMarker = "relay"

func isRelayed(u *url.URL) bool { return u.Fragment == relayMarker }

// addressOf returns route's display form: the address that the client connects to.
func addressOf(route *url.URL) string {
	text := route.String()
	if i := strings.LastIndex(text, api.PathRelay); isRelayed(route) && i >= 0 {
		return text[:i]
	}
	return text
}

// router is what a Place needs to find a route to its member. Copies of the Place share it.
type router struct {
	relays []*url.URL              // the endpoints at which other members of the cluster have responded
	last   atomic.Pointer[url.URL] // the cached route, or nil if there is none or it has failed
}

// routes returns the base URLs for requests that must run on the member of p, to be tried in turn. Every such request gets
// its URL here.
//
// In a cluster it is one URL, at which the member has just responded: directly if possible, and otherwise through another
// member. If there is none, the error is an *UnreachableError that names the member. Before a cluster is initialized there is
// no roster to relay to, and the result is the member's addresses, untried.
func (c *Client) routes(ctx context.Context, p Place) ([]*url.URL, error) {
	if p.router == nil {
		return p.endpoints, nil
	}
	route, err := c.findRoute(ctx, p)
	p.router.last.Store(route)
	if err != nil {
		return nil, err
	}
	return []*url.URL{route}, nil
}

// lastRoute returns the cached route to p without probing it again, or finds one if none is cached. It suits
// frequent requests.
func (c *Client) lastRoute(ctx context.Context, p Place) (*url.URL, error) {
	if p.router != nil {
		if route := p.router.last.Load(); route != nil {
			return route, nil
		}
	}
	routes, err := c.routes(ctx, p)
	if err != nil {
		return nil, err
	}
	return routes[0], nil
}

// besides returns a client for the first reachable member other than name, or nil if there is none.
func (c *Client) besides(ctx context.Context, name string) *Client {
	places, _ := c.Places(ctx)
	for _, p := range places {
		if p.Member == name || p.router == nil {
			continue
		}
		if routes, err := c.routes(ctx, p); err == nil {
			return c.at(routes...)
		}
	}
	return nil
}

// findRoute probes p's addresses and then the relays. As in Happy Eyeballs, each probe starts routeStagger
// after the previous one, or as soon as that one fails, so an unresponsive address adds little delay. All
// probes have finished when it returns.
func (c *Client) findRoute(ctx context.Context, p Place) (*url.URL, error) {
	caller := ctx
	ctx, cancel := c.forEndpoint(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()

	addresses := slices.Concat(p.endpoints, p.router.relays)
	order := make([]int, len(addresses))
	for i := range order {
		order[i] = i
	}
	last := p.router.last.Load()
	if last != nil {
		if i := slices.IndexFunc(addresses, func(u *url.URL) bool { return u.String() == addressOf(last) }); i > 0 {
			order = slices.Insert(slices.Delete(order, i, i+1), 0, i)
		}
	}
	results := make(chan outcome[*url.URL], len(addresses))
	stagger := time.NewTimer(routeStagger)
	defer stagger.Stop()
	pending := 0
	next := func() {
		if len(order) == 0 {
			return
		}
		i := order[0]
		order, pending = order[1:], pending+1
		stagger.Reset(routeStagger)
		running.Go(func() {
			start := time.Now()
			route, err := c.probe(ctx, addresses[i], p.Member, i < len(p.endpoints))
			results <- outcome[*url.URL]{endpoint: i, value: route, failure: failure{addresses[i].String(), err, time.Since(start)}}
		})
	}

	tried := make([]failure, len(addresses))
	var unpinned *url.URL
	var settle <-chan time.Time
	for next(); pending > 0; {
		select {
		case <-stagger.C:
			next()
		case <-settle:
			return unpinned, nil
		case r := <-results:
			pending--
			switch {
			case r.err != nil:
				tried[r.endpoint] = r.failure
			case isRelayed(r.value), r.endpoint == len(p.endpoints)-1, r.value == last:
				return r.value, nil
			case unpinned == nil: // it may be a load balancer that does not pass relay requests on, unlike the advertised address
				unpinned, settle = r.value, time.After(unpinnedAfter)
			}
			next()
		}
	}
	if unpinned != nil {
		return unpinned, nil
	}
	if err := context.Cause(caller); err != nil && !errors.Is(err, context.DeadlineExceeded) {
		return nil, err
	}
	return nil, unreachable(p.Member, tried...)
}

// probe returns the URL that reaches member through address. It prefers the relay prefix even at the member's
// own address, because that pins requests to the member if the address turns out to be a load balancer.
func (c *Client) probe(ctx context.Context, address *url.URL, member string, own bool) (*url.URL, error) {
	route := relayTo(address, member)
	err := c.ping(ctx, member, route)
	_, foreign := errors.AsType[*foreignError](err) // a proxy may pass on only the paths that it knows

	// The first releases have no relay route, and a backup before an upgrade must still reach their members.
	refused, notRelayed := errors.AsType[*relayError](err)
	lacksRoute := notRelayed && refused.problem.Code == api.CodeNoRoute
	if own && (foreign || lacksRoute) {
		return address, c.ping(ctx, member, address)
	}
	return route, err
}
