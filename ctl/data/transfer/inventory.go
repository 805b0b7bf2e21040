package transfer

import (
	"context"
	"hash/maphash"
	"strings"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// maxListLimit is the largest page of GET /items.
const maxListLimit = 1000

// hashSeed makes the hashes of all inventories comparable.
var hashSeed = maphash.MakeSeed()

// holding describes what a collection stores under an item id. Signals and an embedding can exist without the item.
type holding struct {
	attrs                             uint64 // a hash
	hasItem, hasSignals, hasEmbedding bool
}

// inventory summarizes one collection, either in the input or in the target.
type inventory struct {
	collection string
	items      map[string]holding
	// users holds the hashed users who have each item in their history, if the rows include interactions.
	users map[string][]uint64
	salt  string
	// hadSignals and hadEmbeddings are false if no item can ever have had any.
	hadSignals, hadEmbeddings bool
}

func newInventory(collection string) *inventory {
	return &inventory{collection: collection, items: map[string]holding{}, users: map[string][]uint64{}}
}

// add processes a row of a snapshot, or a change that an export has recorded between its rows.
func (v *inventory) add(c api.Change) {
	if c.Collection != v.collection {
		return
	}

	item := v.items[c.Item]
	switch c.Kind {
	case api.KindItem:
		item.hasItem = true
		item.attrs = maphash.Bytes(hashSeed, c.Attrs)
		v.items[c.Item] = item
	case api.KindTotals, api.KindSignal:
		item.hasSignals = true
		v.hadSignals = true
		v.items[c.Item] = item
	case api.KindEmbedding:
		item.hasEmbedding = true
		v.hadEmbeddings = true
		v.items[c.Item] = item
	case api.KindInteraction:
		v.salt = c.Salt
		v.users[c.Item] = append(v.users[c.Item], maphash.String(hashSeed, c.UserHash))
	case api.KindSchema:
		v.hadEmbeddings = v.hadEmbeddings || c.Schema != nil && c.Schema.Dimension != 0
	case api.KindDelete:
		if c.KeepActivity {
			item.hasItem = false
			v.items[c.Item] = item
			return
		}
		delete(v.items, c.Item)
		delete(v.users, c.Item)
	case api.KindDeleteCollection:
		clear(v.items)
		clear(v.users)
	}
}

// inventory reads a collection's current rows. A collection that does not exist has none.
func (c *Cluster) inventory(ctx context.Context, collection string, withHistories bool) (*inventory, error) {
	v := newInventory(collection)
	settings, err := c.settings(ctx, collection)
	if err != nil || settings == nil {
		return v, err
	}
	v.hadSignals = settings.InUse

	least, err := c.committed(ctx)
	if err != nil {
		return nil, err
	}
	only := selecting(collection)
	only.Set("kind", strings.Join([]string{api.KindSchema, api.KindItem, api.KindTotals, api.KindEmbedding}, ","))
	if withHistories {
		only.Set("include", api.IncludeInteractions)
	}
	return v, c.rows(ctx, only, least, func(row api.Change) error {
		v.add(row)
		return nil
	})
}

// versions returns the log index at which each of the wanted items was last written.
func (c *Cluster) versions(ctx context.Context, collection string, wanted map[string]*itemWriters) (map[string]uint64, error) {
	items := client.NewCollection[struct{}](c.Client, collection).Linearizable()
	versions := map[string]uint64{}

	query := client.ListQuery{Fields: []string{}, Limit: maxListLimit}
	for {
		var page client.ItemPage[struct{}]
		err := c.retry(ctx, func() (err error) {
			page, err = items.List(ctx, query)
			return err
		})
		if err != nil {
			return nil, err
		}

		for _, item := range page.Items {
			if wanted[item.ID] != nil {
				versions[item.ID] = item.Version
			}
		}
		if page.Next == "" {
			return versions, nil
		}
		query.Next = page.Next
	}
}
