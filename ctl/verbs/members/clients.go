package members

import (
	"context"
	"slices"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
)

// clientChecks returns the check that clients can reach the cluster without member, if there is reason for doubt. The
// leader cannot run it, because it may not be on the clients' network. Without a status, it returns nothing.
func clientChecks(ctx context.Context, c *client.Client, member string) []api.Check {
	s, _, err := c.Status(ctx)
	if err != nil {
		return nil
	}

	s.Addresses = c.TestAddresses(ctx, s)
	return forecast.PictureOf(s).ClientChecks(member)
}

// clientsRefusal returns the error for a failed api.CheckClients.
func clientsRefusal(failed api.Check) error {
	return &cmderr.RefusedError{
		Code: failed.Code, Detail: failed.Detail,
		Try: []string{"tidalctl doctor", "repeat the command with --override=" + api.CheckClients + " if clients use other addresses"},
	}
}

// leaderChecks returns the overridden checks that the leader runs.
func leaderChecks(override []string) []string {
	return slices.DeleteFunc(slices.Clone(override), func(code string) bool { return code == api.CheckClients })
}
