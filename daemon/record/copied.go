package record

import (
	"fmt"
	"sort"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/entity"
)

// copied is what the rows of a snapshot contain, so that no change is applied twice.
//
// A snapshot is read in pieces, each from a newer state: as_of. The changes since the first piece follow, and some are
// in the rows of later pieces. The rows come in the order of their keys: by kind, in the order of rowKinds, then by
// collection and item. So few numbers say for each item which state its row shows. Where there is no row, an older state
// is assumed: then all changes of the item are applied, its deletion included.
type copied struct {
	whole bool             // the snapshot is known from its beginning
	rows  bool             // others than schemas have come
	views map[place][]view // by kind and collection, ascending by item
	last  uint64           // as_of of the last row
	// passed is the as_of of the last row that is not a schema: the keys after that row were read from this state or a later one.
	// A schema that is sent again says nothing about the keys without a row that the snapshot passed before it.
	passed uint64
	// schemas has the half-life and the weights in the last row of each collection's schema.
	schemas map[string]entity.Schema
	// deleted has the items whose deletion was not left out. What the snapshot contains of them
	// is gone from the copy, so that every later change counts.
	deleted map[place]bool
	salt    entity.Salt // of the interactions in the snapshot; zero: it has none
}

// view says which state the rows show, from an item on.
type view struct {
	from string
	asOf uint64
}

// maxDeleted bounds the memory for items that are deleted while they are copied.
const maxDeleted = 100_000

// rowKinds are the kinds of rows in the order in which a snapshot contains them, without hard negatives: the newest one
// of these decides, however often they are applied.
var rowKinds = []string{api.KindSchema, api.KindItem, api.KindTotals, api.KindEmbedding}

// row notes a row of a snapshot. It returns false if the row must be left out: its collection was created after the
// schemas were sent, and all changes of it follow.
func (c *copied) row(p place, asOf uint64) bool {
	if c.views == nil {
		c.views, c.deleted, c.schemas = map[place][]view{}, map[place]bool{}, map[string]entity.Schema{}
	}
	schema := c.views[place{kind: api.KindSchema, collection: p.collection}]
	c.rows = c.rows || p.kind != api.KindSchema
	if c.whole && c.rows && schema == nil {
		return false
	}
	of := place{kind: strings.Clone(p.kind), collection: strings.Clone(p.collection)}
	all := c.views[of]
	if all == nil {
		all = append(all, view{asOf: c.passed})
	}
	if all[len(all)-1].asOf != asOf {
		all = append(all, view{strings.Clone(p.item), asOf})
	}
	c.views[of], c.last = all, asOf
	if p.kind != api.KindSchema {
		c.passed = asOf
	}
	return true
}

// reweighs notes the schema in a row, and reports whether it has another half-life or weight than the row that was sent before.
// The copy may have totals by now, which would prevent a plain declaration; and the rows that follow need the new schema.
func (c *copied) reweighs(collection string, s entity.Schema) bool {
	before, sent := c.schemas[collection]
	kept := entity.Schema{HalfLife: s.HalfLife}
	for _, t := range s.Types {
		kept.Types = append(kept.Types, entity.SignalType{Name: strings.Clone(t.Name), Milli: t.Milli})
	}
	c.schemas[strings.Clone(collection)] = kept
	return sent && c.rows && before.Reweighs(&s)
}

// skips reports whether the snapshot contains a change.
func (c *copied) skips(p place, index uint64) (bool, error) {
	if index > c.last { // as are all later ones
		*c = copied{}
		return false, nil
	}
	item := place{collection: p.collection, item: p.item}
	if p.kind == api.KindDeleteCollection { // its rows are gone from the copy, as are those of a later collection with the name
		c.deleted[place{collection: strings.Clone(p.collection)}] = true
	}
	if c.deleted[item] || c.deleted[place{collection: p.collection}] {
		return false, nil
	}
	switch p.kind {
	case api.KindHardNeg, api.KindDeleteUser, api.KindInteraction: // whose order in the log decides
		return false, nil
	case api.KindSignal:
		return index <= c.shown(api.KindTotals, p), nil
	case api.KindDelete:
		// With a salt, the interactions of earlier signals were repeated, and only the deletion takes them back.
		if index <= c.shown(api.KindItem, p) && c.salt == (entity.Salt{}) {
			return true, nil
		}
		if len(c.deleted) >= maxDeleted {
			return false, api.NewProblem(api.CodeOverloaded, fmt.Sprintf("more than %d items were deleted while they were being copied; copy the data again", maxDeleted))
		}
		item.collection, item.item = strings.Clone(p.collection), strings.Clone(p.item)
		c.deleted[item] = true
		return false, nil
	}
	return index <= c.shown(p.kind, p), nil
}

// shown returns up to which log entry the snapshot contains the changes of a kind of p. Later kinds are read from later
// states.
func (c *copied) shown(kind string, p place) (asOf uint64) {
	for _, k := range rowKinds {
		all := c.views[place{kind: k, collection: p.collection}]
		i := len(all)
		switch {
		case k != api.KindSchema:
			i = sort.Search(len(all), func(i int) bool { return all[i].from > p.item })
		case kind != api.KindSchema: // the first time: a schema that changes is sent again
			i = min(i, 1)
		}
		if i > 0 {
			asOf = max(asOf, all[i-1].asOf)
		}
		if k == kind {
			break
		}
	}
	return asOf
}
