package hosts

import (
	"context"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/doctor/drift"
	"github.com/tidaldb/tidal/daemon/api"
)

// checkUpgradePath is the code of the check that the cluster can be upgraded one member at a time.
const checkUpgradePath = "upgrade_path"

// overridable returns the checks that "rolling restart --override" accepts.
func overridable() []string { return append(doctor.RestartGates(), checkUpgradePath) }

// checkUpgrade refuses a rolling restart after which the first member would not become ready, if it came back with this version.
func checkUpgrade(ctx context.Context, c *client.Client, s api.Status) error {
	// If this request fails, the members' versions are still checked. The health check reports a member that does not respond.
	local, _, _ := c.LocalStatus(ctx)

	if obstacle := drift.UpgradeObstacle(s, local.Upgrade); obstacle != "" {
		return &cmderr.RefusedError{Code: checkUpgradePath, Detail: obstacle, Try: []string{"tidalctl upgrade status"}}
	}
	return nil
}
