package client

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"sync"

	"github.com/tidaldb/tidal/daemon/api"
)

var errCutOff = errors.New("the member is cut off from the leader")

// getCurrent is like get, but looks for an up-to-date event hub response. If a member reports that it is
// partitioned or behind the requested index, getCurrent tries the other endpoints and then the remaining
// members. If none is current, it returns the least stale response.
func getCurrent[T any](ctx context.Context, c *Client, path string, query url.Values, staleOf func(T) *api.FleetStale) (T, Source, error) {
	var mu sync.Mutex
	var best *outcome[T]
	ask := func(ctx context.Context, endpoint *url.URL) (T, Source, error) {
		value, source, err := getAt[T](ctx, c, endpoint, path, query)
		stale := staleOf(value)
		if err != nil || stale == nil || stale.Cause != api.StaleMember {
			return value, source, err
		}
		mu.Lock()
		defer mu.Unlock()
		if best == nil || later(stale, staleOf(best.value)) {
			best = &outcome[T]{value: value, source: source}
		}
		return value, source, errCutOff
	}
	value, source, err := race(ctx, c, ask)
	if err == nil || best == nil && !HasCode(err, api.CodeIndexTimeout) {
		return value, source, err
	}
	if members := c.ofMembers(ctx); members != nil {
		value, source, err := race(ctx, members, ask)
		if err == nil || HasCode(err, api.CodeRestart) {
			return value, source, err
		}
	}
	if best == nil || errors.Is(ctx.Err(), context.Canceled) {
		return value, source, err
	}
	return best.value, best.source, nil
}

// later reports whether a was current at a later time than b.
func later(a, b *api.FleetStale) bool {
	return a.Since != nil && (b.Since == nil || a.Since.After(*b.Since))
}

// ofMembers returns a client whose endpoints are the reachable members, or nil if there are none.
func (c *Client) ofMembers(ctx context.Context) *Client {
	ctx, cancel := c.forEndpoint(ctx)
	defer cancel()
	places, _ := c.Places(ctx) // On failure, the caller falls back to the response that it already has.
	routes := make([]*url.URL, len(places))
	var finding sync.WaitGroup
	for i, p := range places {
		if p.router != nil {
			finding.Go(func() { routes[i], _ = c.lastRoute(ctx, p) })
		}
	}
	finding.Wait()
	found := slices.DeleteFunc(routes, func(route *url.URL) bool { return route == nil })
	if len(found) == 0 {
		return nil
	}
	return c.at(found...)
}
