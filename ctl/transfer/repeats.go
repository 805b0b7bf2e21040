package transfer

import (
	"context"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
)

// repeatsLostWarning is shown if histories with counts are sent to a cluster that does not store counts.
const repeatsLostWarning = "the target does not count repeated choices yet, so every count in the users' histories becomes 1, " +
	"and order=again loses its order; to get the counts, upgrade the target, finalize its upgrade, and load the data again " +
	"(a finished copy or import needs --again --merge)"

// countsRepeats reports whether the cluster's histories count repeated choices. It is not enough that all members
// support that, because the upgrade may be held.
func (c *Cluster) countsRepeats(ctx context.Context) (bool, error) {
	var status api.LocalStatus
	err := c.retry(ctx, func() (err error) {
		status, _, err = c.Client.LocalStatus(ctx)
		return err
	})
	return status.Upgrade != nil && slices.Contains(status.Upgrade.Active, api.CapabilityRepeats), err
}

// repeatsWarnings returns a warning if c would lose the counts in an input. hasCounts says whether there may be any.
func (c *Cluster) repeatsWarnings(ctx context.Context, hasCounts bool) ([]string, error) {
	if !hasCounts {
		return nil, nil
	}

	keeps, err := c.countsRepeats(ctx)
	if err != nil || keeps {
		return nil, err
	}
	return []string{repeatsLostWarning}, nil
}
