package drains

import (
	"context"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// recordProbed is Record for a caller that has just seen a healthy cluster. It refuses if another voter then fails to
// store a probe entry. If the probe is not possible, the caller's own check stands.
func recordProbed(ctx context.Context, c *client.Client, req api.DrainRequest) (*api.Drain, error) {
	probed, _, _ := c.Probe(ctx)
	others := slices.DeleteFunc(probed.Unconfirmed, func(name string) bool { return name == req.Name })
	if len(others) > 0 {
		return nil, &cmderr.RefusedError{
			Code: api.CheckQuorum, Detail: strings.Join(others, ", ") + " did not store a probe entry in time",
			Retryable: true, Try: []string{"tidalctl status"},
		}
	}
	return Record(ctx, c, req)
}
