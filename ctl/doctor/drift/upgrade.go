package drift

import (
	"fmt"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// UpgradePath is the code of the check that the cluster can be upgraded one member at a time.
const UpgradePath = "upgrade_path"

// CheckUpgradePath returns the result of UpgradeObstacle as a refusal, or nil if there is no obstacle.
func CheckUpgradePath(s api.Status, upgrade *api.Upgrade) error {
	if obstacle := UpgradeObstacle(s, upgrade); obstacle != "" {
		return &cmderr.RefusedError{Code: UpgradePath, Detail: obstacle, Try: []string{"tidalctl upgrade status"}}
	}
	return nil
}

// UpgradeObstacle explains why the cluster in s cannot be upgraded to this version one member at a time. It returns ""
// if it can. upgrade describes the cluster's capabilities, and is nil if no member has reported them.
func UpgradeObstacle(s api.Status, upgrade *api.Upgrade) string {
	runsLastRelease := false
	for _, r := range s.Regions {
		if r.Error != nil && r.Error.Code == api.RowTooOld {
			return r.Error.Detail
		}
		if !r.Reachable || r.Version == nil {
			continue
		}

		supported := ident.ParseCapabilities(r.Capabilities)
		if err := ident.CheckPeer(r.Name, *r.Version, supported); err != nil {
			return err.Error()
		}
		runsLastRelease = runsLastRelease || !supported.Has(ident.Supported)
	}

	// A leader of this version activates the baseline despite a hold, but a leader of the last release does not.
	lacksBaseline := upgrade != nil && !ident.ParseCapabilities(upgrade.Active).Has(ident.Baseline)
	if runsLastRelease && lacksBaseline {
		return fmt.Sprintf("the upgrade to %s was never finalized, so a member with a later version would not become ready; "+
			"run tidalctl upgrade finalize while all members run %[1]s", ident.LastRelease)
	}
	return ""
}
