package client

import (
	"context"

	"github.com/tidaldb/tidal/daemon/api"
)

// Vitals returns recent vitals for the cluster and each member, through any one member. seconds is the length
// of the window, up to api.VitalsSeconds; 0 selects the maximum.
func (c *Client) Vitals(ctx context.Context, seconds int) (api.VitalsSeries, Source, error) {
	return get[api.VitalsSeries](ctx, c, "/cluster/vitals", values("seconds", numberOr(seconds)))
}
