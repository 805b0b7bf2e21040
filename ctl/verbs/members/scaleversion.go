package members

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor/drift"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// scaleFinalize is the action that finalizes a held upgrade.
const scaleFinalize = "finalize"

// checkVersion returns a refusal if pods that run this version could not take part in the cluster of s.
func (g scaleGoal) checkVersion(s scaleState) error {
	if unknown := lackedOf(s.upgrade.Active, ident.Supported.Names()); len(unknown) > 0 {
		const format = "the cluster uses capabilities that this version lacks (%s), so it cannot read the data; " +
			"Helm leaves a refused rollback pending, so after one, roll back to the revision that helm history shows as deployed"
		return &cmderr.RefusedError{
			Code:   string(api.CodeCapabilityMissing),
			Detail: fmt.Sprintf(format, strings.Join(unknown, ", ")),
			Try:    []string{"tidalctl upgrade status"},
		}
	}

	// A rollback is how a cluster gets out of an upgrade that has skipped a step.
	if !g.checksRestarts() {
		return nil
	}
	return drift.CheckUpgradePath(s.Status, &s.upgrade)
}

// upgradeSteps returns the steps that finalize an upgrade to this version. That waits until every member runs this very version,
// because during a downgrade, the members still have capabilities pending that must never be activated.
func (g scaleGoal) upgradeSteps(s scaleState) []scaleStep {
	isFinalized := len(s.upgrade.Waiting) == 0 && ident.ParseCapabilities(s.upgrade.Active).Has(ident.Eager)
	if isFinalized {
		return nil
	}

	var waits []scaleStep
	allUpgraded := true
	for _, r := range s.Regions {
		if r.Role == api.RoleRemoved || runsThisVersion(r) {
			continue
		}
		allUpgraded = false

		// The rollout does not reach other members, so they keep the upgrade on hold without failing it.
		if slices.ContainsFunc(g.sets, func(set memberSet) bool { return set.ordinal(r.Name) >= 0 }) {
			waits = append(waits, scaleStep{scaleWait, r.Name, r.Name + " does not run this version yet"})
		}
	}
	if !allUpgraded {
		return waits
	}
	return []scaleStep{{Action: scaleFinalize, Detail: "every member runs this version, and cannot return to the previous one afterwards"}}
}

// runsThisVersion reports whether r responds, and has the same capabilities as this program.
func runsThisVersion(r api.Region) bool {
	capabilities := lackedOf(r.Capabilities, []string{api.CapabilityHold})
	return r.Reachable && slices.Equal(capabilities, ident.Supported.Names())
}

// readCapabilities returns the capabilities that the cluster uses. They are empty before it has been bootstrapped.
func readCapabilities(ctx context.Context, c *client.Client) (api.Upgrade, error) {
	best, err := c.UpgradeStatus(ctx)
	if err != nil || best.Upgrade == nil {
		return api.Upgrade{}, err
	}
	return *best.Upgrade, nil
}
