package members

import (
	"context"
	"slices"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/contexts"
	"github.com/tidaldb/tidal/ctl/doctor/drift"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// readRemaining is like readUpgrade, but also computes the remaining steps.
func readRemaining(ctx context.Context, f *kit.Factory, c *client.Client) (upgradeAnswer, client.Source, error) {
	a, source, err := readUpgrade(c, ctx)
	if err != nil {
		return a, source, err
	}

	_, noDirectory := f.Dirs().Open("")
	facts := upgradeFacts{status: a.status, version: f.Build.Version, capabilities: ident.Supported.Names(), hasDirectory: noDirectory == nil}
	var reported *api.Upgrade
	if len(a.Active) > 0 {
		reported = &a.Upgrade
	}
	facts.obstacle = drift.UpgradeObstacle(a.status, reported)
	if facts.hasDirectory || isHostWithBundle(f) {
		facts.oldBundles = membersWithOldBundles(ctx, c, a.status)
	}
	if a.leader && slices.Contains(a.Active, ident.CapSync.String()) {
		facts.oldAnalysis = kit.CollectionsWithOldAnalysis(ctx, c)
	}

	a.Remaining = remainingSteps(a, facts)
	return a, source, nil
}

// isHostWithBundle reports whether this host has a bundle installed for the current context's cluster.
func isHostWithBundle(f *kit.Factory) bool {
	installed, err := bundle.Installed(contexts.HostDir(f.Env))
	return err == nil && installed.Cluster == f.Selection().Name()
}

// membersWithOldBundles returns the members whose bundle has no edition. Only 0.5.0 and later report
// editions, so members without that release's titles capability are skipped.
func membersWithOldBundles(ctx context.Context, c *client.Client, s api.Status) (names []string) {
	reportsEdition := map[string]bool{}
	for _, r := range s.Regions {
		if r.Reachable && slices.Contains(r.Capabilities, ident.CapTitles.String()) {
			reportsEdition[r.Name] = true
		}
	}

	places, _ := c.Places(ctx) // Unreachable members are already reported from the status.
	places = slices.DeleteFunc(places, func(p client.Place) bool { return !reportsEdition[p.Member] })
	for _, m := range c.CheckRestartAt(ctx, places) {
		if m.Err == nil && m.Restart != nil && m.Restart.Edition == "" {
			names = append(names, m.Member)
		}
	}
	return names
}
