package transfer

import (
	"context"

	"github.com/tidaldb/tidal/daemon/api"
)

// repeatsLostWarning is shown if histories with counts are sent to a cluster that does not store counts.
const repeatsLostWarning = "the target does not count repeated choices yet, so every count in the users' histories becomes 1, " +
	"and order=again loses its order; to get the counts, upgrade the target, finalize its upgrade, and load the data again " +
	"(a finished copy or import needs --again --merge)"

// repeatsWarnings returns a warning if c would lose the counts in an input. hasCounts says whether there may be any.
func (c *Cluster) repeatsWarnings(ctx context.Context, hasCounts bool) ([]string, error) {
	if !hasCounts {
		return nil, nil
	}

	keeps, err := c.uses(ctx, api.CapabilityRepeats)
	if err != nil || keeps {
		return nil, err
	}
	return []string{repeatsLostWarning}, nil
}
