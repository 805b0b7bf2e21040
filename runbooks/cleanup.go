package runbooks

import (
	"context"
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
