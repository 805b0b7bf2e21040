package runbooks

import (
	"context"

	"github.com/tidaldb/tidal/ctl/client"
)

// deleteCollections deletes the collections of drills, unless they have items: those may belong to another drill that is still running.
// A cluster with an older member refuses, and then keeps an empty collection that no application reads.
func deleteCollections(ctx context.Context, c *client.Client) {
	all, _, err := c.CurrentCollections(ctx)
	if err != nil {
		return
	}
	for _, x := range all.Collections {
		if (x.Name == collection || x.Name == shardedCollection) && x.Items == 0 && x.Indexing == nil && len(x.UnavailableShards) == 0 {
			_, _, _ = c.DeleteCollection(ctx, x.Name)
		}
	}
}
