package cluster

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/setup/bundle"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/ident"
)

const (
	// latestAnalysis is the one that a new collection gets once the capability prose is active.
	latestAnalysis = 4
	// collectionsWithin bounds the search for collections with an earlier analysis, which is only an optional step.
	collectionsWithin = 2 * time.Second
)

// readRemaining is readUpgrade with the steps that remain.
func readRemaining(ctx context.Context, f *kit.Factory, c *client.Client) (upgradeAnswer, client.Source, error) {
	a, source, err := readUpgrade(c, ctx)
	if err != nil {
		return a, source, err
	}

	_, noDirectory := f.SetupDir("")
	facts := upgradeFacts{status: a.status, version: f.Build.Version, capabilities: ident.Supported.Names(), hasDirectory: noDirectory == nil}
	if facts.hasDirectory || isHostWithBundle(f) {
		facts.oldBundles = membersWithOldBundles(ctx, c, a.status)
	}
	if a.leader && slices.Contains(a.Active, ident.CapProse.String()) {
		facts.oldAnalysis = collectionsWithOldAnalysis(ctx, c)
	}

	a.Remaining = remainingSteps(a, facts)
	return a, source, nil
}

// isHostWithBundle reports whether the context is that of this host, and its files come from a bundle.
func isHostWithBundle(f *kit.Factory) bool {
	installed, err := bundle.Installed(f.HostDir())
	return err == nil && installed.Cluster == f.Context()
}

// membersWithOldBundles returns the members whose bundle has no edition. Only those of 0.5.0 and later, which have the capability
// titles, report editions.
func membersWithOldBundles(ctx context.Context, c *client.Client, s api.Status) (names []string) {
	reportsEdition := map[string]bool{}
	for _, r := range s.Regions {
		if r.Reachable && slices.Contains(r.Capabilities, ident.CapTitles.String()) {
			reportsEdition[r.Name] = true
		}
	}

	places, _ := c.Places(ctx) // The status has just been read, and names the members that do not respond.
	places = slices.DeleteFunc(places, func(p client.Place) bool { return !reportsEdition[p.Member] })
	for _, m := range c.CheckRestartAt(ctx, places) {
		if m.Err == nil && m.Restart != nil && m.Restart.Edition == "" {
			names = append(names, m.Member)
		}
	}
	return names
}

// collectionsWithOldAnalysis returns the collections with items whose analysis is not the latest, as far as they can be read in time.
func collectionsWithOldAnalysis(ctx context.Context, c *client.Client) (names []string) {
	ctx, cancel := context.WithTimeout(ctx, collectionsWithin)
	defer cancel()
	all, _, err := c.Collections(ctx)
	if err != nil {
		return nil
	}

	isOld := make([]bool, len(all.Collections))
	var reading errgroup.Group
	reading.SetLimit(8)
	for i, size := range all.Collections {
		if size.Items == 0 {
			continue
		}
		reading.Go(func() error {
			collection, _, err := c.Collection(ctx, size.Name)
			isOld[i] = collection.Analysis > 0 && collection.Analysis < latestAnalysis
			return err
		})
	}
	_ = reading.Wait() // A collection that was not read is left out.

	for i, size := range all.Collections {
		if isOld[i] {
			names = append(names, size.Name)
		}
	}
	return names
}
