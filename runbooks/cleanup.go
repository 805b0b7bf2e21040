package runbooks

import (
	"context"
	"errors"
	"fmt"
	"net/url"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// deleteCollections deletes the collections of drills, unless they have items: those may belong to another drill that is still running.
// A collection that stays does no harm, because no application reads it.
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

// explainReserved adds the cause to the error of a member that refuses the name of a drill's collection. A drill does not fall back
// on an ordinary collection, because the change feeds of applications would deliver its writes.
func explainReserved(err error) error {
	if p, ok := errors.AsType[*client.ProblemError](err); ok && p.Problem.Code == api.CodeBadRequest && p.Problem.Field == "name" {
		return fmt.Errorf("the members run an older release, which cannot keep a drill's writes out of change feeds; upgrade them, or use the tidalctl from their release: %w", err)
	}
	return err
}
