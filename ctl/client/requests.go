package client

import (
	"context"
	"encoding/json"
	"errors"
	"net/url"
	"strconv"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// MemberRequests are the requests that clients sent to one member.
type MemberRequests struct {
	Member string
	api.Requests
	Err error // on failure, a *ProblemError or an *UnreachableError
}

// MemberLogs are the last lines of one member's log.
type MemberLogs struct {
	Member string
	api.Logs
	Err error // on failure, a *ProblemError or an *UnreachableError
}

// Requests returns every member's recent requests, ordered by member name. seconds is the length of the
// window, up to api.VitalsSeconds; 0 selects the maximum. It only fails if the members cannot be listed.
// Per-member errors are in each result's Err.
func (c *Client) Requests(ctx context.Context, seconds int) ([]MemberRequests, error) {
	places, err := c.Places(ctx)
	return c.RequestsAt(ctx, places, seconds), err
}

// RequestsAt is like Requests, but only queries the members in places.
func (c *Client) RequestsAt(ctx context.Context, places []Place, seconds int) []MemberRequests {
	all := make([]MemberRequests, len(places))
	var asking sync.WaitGroup
	for i, p := range places {
		asking.Go(func() {
			all[i].Member = p.Member
			all[i].Err = c.readKept(ctx, p, "/cluster/requests", values("seconds", numberOr(seconds)), &all[i].Requests)
		})
	}
	asking.Wait()
	return all
}

// Logs returns every member's recent log lines, ordered by member name. It requires the operate role.
// Per-member errors are in each result's Err.
func (c *Client) Logs(ctx context.Context) ([]MemberLogs, error) {
	places, err := c.Places(ctx)
	return c.LogsAt(ctx, places, nil), err
}

// LogsAt is like Logs, but only queries the members in places, and only returns lines numbered higher than
// after[member].
func (c *Client) LogsAt(ctx context.Context, places []Place, after map[string]uint64) []MemberLogs {
	all := make([]MemberLogs, len(places))
	var asking sync.WaitGroup
	for i, p := range places {
		asking.Go(func() {
			all[i].Member = p.Member
			all[i].Err = c.readKept(ctx, p, "/cluster/logs", values("after", strconv.FormatUint(after[p.Member], 10)), &all[i].Logs)
		})
	}
	asking.Wait()
	return all
}

// readKept fetches path from the member at p and decodes it into value.
func (c *Client) readKept(ctx context.Context, p Place, path string, query url.Values, value any) error {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	routes, err := c.routes(ctx, p)
	if err != nil {
		return err
	}
	var failed []failure
	for _, route := range routes {
		start := time.Now()
		_, body, err := c.fetchFrom(ctx, p.Member, resolve(route, path, query))
		if err == nil {
			err = json.Unmarshal(body, value)
		}
		if _, refused := errors.AsType[*ProblemError](err); err == nil || refused {
			return err
		}
		failed = append(failed, failure{addressOf(route), err, time.Since(start)})
	}
	return unreachable(p.Member, failed...)
}
