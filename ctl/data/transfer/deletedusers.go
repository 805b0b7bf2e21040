package transfer

import (
	"context"

	"github.com/tidaldb/tidal/daemon/api"
)

// DeletedUsers reads the tombstones that apply to collection, and returns a function that reports whether a user has
// one. The function is nil if there are none, and is safe for concurrent use.
func (c *Cluster) DeletedUsers(ctx context.Context, collection string) (isDeleted func(id string) bool, err error) {
	least, err := c.committed(ctx)
	if err != nil {
		return nil, err
	}

	only := selecting(collection)
	only.Set("kind", api.KindApplied)
	only.Set("applied", "true")
	t := &tombstones{latest: map[tombstoneKey]api.AppliedDeletion{}}
	err = c.rows(ctx, only, least, func(row api.Change) error {
		for _, fact := range row.Applied {
			if fact.DeletedUser != nil {
				t.add(row.Collection, *fact.DeletedUser)
			}
		}
		return nil
	})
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

// AnonymizesUndated reports whether the cluster accepts load.Job.Undated. Only such a cluster has tombstones that
// DeletedUsers cannot read with a limited API key.
func (c *Cluster) AnonymizesUndated(ctx context.Context) (bool, error) {
	return c.uses(ctx, api.CapabilityDated)
}
