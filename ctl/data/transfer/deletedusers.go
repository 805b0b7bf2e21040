package transfer

import (
	"context"

	"github.com/tidaldb/tidal/daemon/api"
)

// DeletedUsers reads the tombstones that apply to collection, and returns a function that reports whether a user has
// one. The function is nil if there are none, and is safe for concurrent use.
func (c *Cluster) DeletedUsers(ctx context.Context, collection string) (isDeleted func(id string) bool, err error) {
	t := newTombstones()
	err = c.scanFacts(ctx, collection, t.visit)
	if err != nil || len(t.latest) == 0 {
		return nil, err
	}

	// Only a malformed salt makes a lookup fail, whatever the id, so one lookup checks them all.
	if _, err := t.byID(collection, ""); err != nil {
		return nil, err
	}
	return func(id string) bool {
		deletion, _ := t.byID(collection, id)
		return !deletion.At.IsZero()
	}, nil
}

// scanFacts passes a collection's facts to visit. If the collection does not exist, those are its tombstones.
func (c *Cluster) scanFacts(ctx context.Context, collection string, visit func(api.Change)) error {
	least, err := c.committed(ctx)
	if err != nil {
		return err
	}

	only := selecting(collection)
	only.Set("kind", api.KindApplied)
	only.Set("applied", "true")
	return c.rows(ctx, only, least, func(row api.Change) error {
		visit(row)
		return nil
	})
}

// AnonymizesUndated reports whether the cluster accepts load.Job.Undated. Only such a cluster has tombstones that
// DeletedUsers cannot read with a limited API key.
func (c *Cluster) AnonymizesUndated(ctx context.Context) (bool, error) {
	return c.uses(ctx, api.CapabilityDated)
}
