package client

import (
	"context"
	"net/http"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
)

// SetBackupPolicy changes the backup policy of one store, and returns the policy that is in force afterwards. A leader
// that runs 0.8.0 responds with api.CodeNoRoute. Other errors as of Promote.
func (c *Client) SetBackupPolicy(ctx context.Context, p api.BackupPolicyChange) (api.BackupPolicy, error) {
	policy, _, err := changeBy[api.BackupPolicy](ctx, c, http.MethodPut, "/cluster/backups/policy", p, "")
	return policy, err
}

// OfferBackups asks for the leases on the stores that a backup agent can serve. It is safe to repeat. Errors as of
// SetBackupPolicy.
func (c *Client) OfferBackups(ctx context.Context, offer api.BackupOffer) (api.BackupLeases, error) {
	leases, _, err := change[api.BackupLeases](ctx, c, "/cluster/backups/leases", offer, "")
	return leases, err
}

// WithCurrentMembers returns a client like configured, which also tries the members that c finds now, or else c's own
// endpoints. A long-running program uses it to keep working after its configured endpoints have left the cluster.
func (c *Client) WithCurrentMembers(ctx context.Context, configured *Client) *Client {
	members, err := c.members(ctx)
	if err != nil {
		members = c.endpoints
	}

	all := slices.Clone(configured.endpoints)
	for _, u := range members {
		all = with(all, u)
	}
	return configured.at(all...)
}
