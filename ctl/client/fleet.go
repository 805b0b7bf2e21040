package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"

	"github.com/tidaldb/tidal/daemon/api"
)

// FleetQuery selects what FleetStatus returns.
type FleetQuery struct {
	By    string // count by this label, too
	Match string // label=value, or a pattern of names; several with commas between them
	Limit int    // rows; 0: the default
}

// FleetStatus counts the clusters of the event hub by health. If the member that responds is cut off, it asks the others. The
// result has Stale if no member is current.
func (c *Client) FleetStatus(ctx context.Context, q FleetQuery) (api.FleetStatus, Source, error) {
	return getCurrent(ctx, c, "/fleet/status", values("by", q.By, "match", q.Match, "limit", numberOr(q.Limit)),
		func(s api.FleetStatus) *api.FleetStale { return s.Stale })
}

// ClusterHistory reads the events of a cluster, the newest first. after is the Next of a history that was read before.
func (c *Client) ClusterHistory(ctx context.Context, cluster, after string, limit int) (api.ClusterHistory, Source, error) {
	return getCurrent(ctx, c, clusterPath(cluster)+"/events", values("after", after, "limit", numberOr(limit)),
		func(h api.ClusterHistory) *api.FleetStale { return h.Stale })
}

// ForgetCluster removes a cluster from the event hub, and returns its last event. Errors as of Promote.
func (c *Client) ForgetCluster(ctx context.Context, cluster string) (api.ClusterEvent, Source, error) {
	return changeBy[api.ClusterEvent](ctx, c, http.MethodDelete, clusterPath(cluster), nil, "")
}

// FleetKey makes a key that can only publish events of the clusters whose names match pattern. Errors as of Promote.
func (c *Client) FleetKey(ctx context.Context, pattern string) (api.FleetKey, Source, error) {
	return change[api.FleetKey](ctx, c, "/fleet/keys", api.FleetKeyRequest{Pattern: pattern}, "")
}

func clusterPath(name string) string { return "/fleet/clusters/" + segment(name) }

// EventsQuery asks for a page of GET /api/v2/events. The zero query asks for the first page of a new generation.
type EventsQuery struct {
	Epoch, Snapshot, Cursor string // of the page before
	Limit                   int    // rows; 0: the default
}

// EventsPage reads a page of a state of the event hub.
func (c *Client) EventsPage(ctx context.Context, q EventsQuery) (api.EventsPage, error) {
	p, _, err := get[api.EventsPage](ctx, c, "/api/v2/events", values("epoch", q.Epoch, "snapshot", q.Snapshot, "cursor", q.Cursor, "limit", numberOr(q.Limit)))
	return p, err
}

// EventChanges reads the clusters that have changed after a cursor. It leaves a member that is cut off, as FleetStatus does.
func (c *Client) EventChanges(ctx context.Context, after string, limit int) (api.EventsPage, error) {
	p, _, err := getCurrent(ctx, c, "/api/v2/events/changes", values("after", after, "limit", numberOr(limit)),
		func(p api.EventsPage) *api.FleetStale { return p.Stale })
	return p, err
}

// values makes a query of names and values, without those that are empty.
func values(pairs ...string) url.Values {
	v := url.Values{}
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			v.Set(pairs[i], pairs[i+1])
		}
	}
	return v
}

// numberOr returns n as a text; empty for 0.
func numberOr(n int) string {
	if n == 0 {
		return ""
	}
	return strconv.Itoa(n)
}
