package client

import (
	"context"

	"github.com/tidaldb/tidal/daemon/api"
)

// Vitals reads the last seconds of the vitals of the cluster and of each member, through any one member. seconds is at most
// api.VitalsSeconds, which 0 also means. A member of a version without vitals responds with a *ProblemError that has the code
// api.CodeNoRoute.
func (c *Client) Vitals(ctx context.Context, seconds int) (api.VitalsSeries, Source, error) {
	return get[api.VitalsSeries](ctx, c, "/cluster/vitals", values("seconds", numberOr(seconds)))
}
