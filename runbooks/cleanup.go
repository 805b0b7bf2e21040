package runbooks

import (
	"context"
	"errors"
	"fmt"
	"net/url"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// deleteCollections deletes the drill collections if they are empty. Any remaining items may belong to
// another drill that is still running. A leftover collection is harmless, because no application reads it.
func deleteCollections(ctx context.Context, c *client.Client) {
	ctx, cancel := context.WithTimeout(ctx, requestWithin)
	defer cancel()

	for _, name := range []string{collection, shardedCollection} {
		query := url.Values{"collection": {name}, "limit": {"1"}, "consistency": {api.ConsistencyLinearizable}, "require": {"complete"}}
		if items, _, err := c.Ranking(ctx, query); err == nil && len(items.Results) == 0 {
			_, _, _ = c.DeleteCollection(ctx, name)
		}
	}
}

// explainReserved explains err if a member has rejected the reserved name of a drill collection. Drills do
// not fall back to an ordinary collection, because their writes would then appear in applications' change
// feeds.
func explainReserved(err error) error {
	if p, ok := errors.AsType[*client.ProblemError](err); ok && p.Problem.Code == api.CodeBadRequest && p.Problem.Field == "name" {
		return fmt.Errorf("the members run an older release, which cannot keep a drill's writes out of change feeds; upgrade them, or use the tidalctl from their release: %w", err)
	}
	return err
}
