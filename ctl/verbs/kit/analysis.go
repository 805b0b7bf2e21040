package kit

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tidaldb/tidal/ctl/client"
)

const (
	// LatestAnalysis is the analyzer version that new collections get once the sync capability is active.
	LatestAnalysis = 5
	// OldAnalysisTimeout limits the time spent looking for collections with an older analyzer version, since
	// upgrading them is optional.
	OldAnalysisTimeout = 2 * time.Second
)

// CollectionsWithOldAnalysis returns the non-empty collections that use an older analyzer version. It skips
// any that it cannot read in time.
func CollectionsWithOldAnalysis(ctx context.Context, c *client.Client) (names []string) {
	ctx, cancel := context.WithTimeout(ctx, OldAnalysisTimeout)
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
			isOld[i] = collection.Analysis > 0 && collection.Analysis < LatestAnalysis
			return err
		})
	}
	_ = reading.Wait() // Unreadable collections are skipped.

	for i, size := range all.Collections {
		if isOld[i] {
			names = append(names, size.Name)
		}
	}
	return names
}
