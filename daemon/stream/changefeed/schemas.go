package changefeed

import (
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
)

// catalog holds the decoded collections of a state. Readers share it, so it is immutable.
type catalog struct {
	digest state.Sum // of the table that they were read from
	byName apply.Schemas
	byID   map[entity.CollectionID]entity.Collection
	// lastChange is the index of the latest schema change.
	lastChange uint64
}

// only returns the named collections by id, skipping any that do not exist. If names is nil, it returns them all.
func (c *catalog) only(names []string) map[entity.CollectionID]entity.Collection {
	if names == nil {
		return c.byID
	}

	some := map[entity.CollectionID]entity.Collection{}
	for _, name := range names {
		if collection := c.byName[name]; collection != nil {
			some[collection.ID] = *collection
		}
	}
	return some
}

// catalogOf returns the collections in view. It decodes them only if they have changed since the last call, because an
// export has more pages the more collections there are, and decoding them for each page would take quadratic time.
func (c *Cache) catalogOf(view *state.View) (*catalog, error) {
	digest := view.Position().Digest
	if digest.Version != entity.DigestVersion { // The state has no digest yet that would show a change.
		return readCatalog(view)
	}

	sum := digest.Sums[entity.SumCollections]
	if last := c.catalog.Load(); last != nil && last.digest == sum {
		return last, nil
	}

	next, err := readCatalog(view)
	if err != nil {
		return nil, err
	}
	next.digest = sum
	c.catalog.Store(next)
	return next, nil
}

func readCatalog(view *state.View) (*catalog, error) {
	byName, err := apply.LoadSchemas(view)
	if err != nil {
		return nil, err
	}

	c := &catalog{byName: byName, byID: map[entity.CollectionID]entity.Collection{}}
	for _, collection := range byName {
		c.byID[collection.ID] = *collection
		c.lastChange = max(c.lastChange, collection.Version)
	}
	return c, nil
}
