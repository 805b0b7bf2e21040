package status

import (
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
)

// upgradeQuarantine returns the true cause of r's quarantine if its version lacks a capability that the cluster uses, and
// otherwise nil. Such a member may take the newer records for damage and ask for a reseed, which it can never install.
func (v *view) upgradeQuarantine(r *Report) *api.Quarantine {
	reported := r.group().Quarantine
	if reported == nil || len(r.Local.Capabilities) == 0 {
		return nil
	}

	var lacked []string
	for _, other := range v.rows {
		if other.Local == nil || other.Local.Upgrade == nil {
			continue
		}
		for _, name := range other.Local.Upgrade.Active {
			if !slices.Contains(r.Local.Capabilities, name) && !slices.Contains(lacked, name) {
				lacked = append(lacked, name)
			}
		}
	}
	if len(lacked) == 0 {
		return nil
	}

	return &api.Quarantine{
		Cause:    string(lifecycle.CauseUpgradeRequired),
		Detail:   "its version lacks capabilities that the cluster uses: " + strings.Join(lacked, ", "),
		Since:    reported.Since,
		Votes:    reported.Votes,
		EndsWith: api.EndsWithUpgrade,
	}
}
