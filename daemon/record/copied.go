package record

import (
	"fmt"
	"sort"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// copied tracks which changes a snapshot's rows already include, so that no change is applied twice.
//
// A snapshot is read in pieces, each from a newer state, identified by as_of. It is followed by all changes
// since the first piece, some of which are already included in later pieces. Rows arrive in key order: by
// kind, as in rowKinds, then by collection and item. A few boundaries are therefore enough to determine the
// state that any item's row was read from. For an item without a row, an older state is assumed, so all its
// changes are applied, including its deletion.
type copied struct {
	whole bool             // the snapshot has been seen from its start
	rows  bool             // rows other than schemas have been seen
	views map[place][]view // by kind and collection, ascending by item
	last  uint64           // as_of of the last row
	// passed is the as_of of the last row that is not a schema: the keys after that row were read from this state or a later one.
	// A schema that is sent again says nothing about the keys without a row that the snapshot passed before it.
	passed uint64
	// schemas holds the half-life and weights from each collection's latest schema row.
	schemas map[string]entity.Schema
	// deleted holds the items whose deletion was applied. Their snapshot data is gone from the copy, so all
	// later changes must be applied too.
	deleted map[place]bool
	salt    entity.Salt // salt of the snapshot's interactions; zero if there are none
}

// view records that the rows starting at item from were read at log index asOf.
type view struct {
	from string
	asOf uint64
}

// maxDeleted bounds the memory for items that are deleted while they are copied.
const maxDeleted = 100_000

// rowKinds lists the row kinds in snapshot order. It omits hard negatives, for which the last write wins and
// replays are harmless.
var rowKinds = []string{api.KindSchema, api.KindItem, api.KindTotals, api.KindEmbedding}

// row records a snapshot row. It returns false if the row must be skipped because its collection was created
// after the schemas were sent, in which case all of the collection's changes follow.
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

// reweighs records a schema row and reports whether its half-life or weights differ from the previous one.
// The copy may have signal totals by now, which rules out a plain declaration, but the following rows need
// the new schema.
func (c *copied) reweighs(collection string, s entity.Schema) bool {
	before, sent := c.schemas[collection]
	kept := entity.Schema{HalfLife: s.HalfLife}
	for _, t := range s.Types {
		kept.Types = append(kept.Types, entity.SignalType{Name: strings.Clone(t.Name), Milli: t.Milli})
	}
	c.schemas[strings.Clone(collection)] = kept
	return sent && c.rows && before.Reweighs(&s)
}

// skips reports whether the snapshot already includes the change to p at index.
func (c *copied) skips(p place, index uint64) (bool, error) {
	if index > c.last { // This and all later changes are newer than the snapshot.
		*c = copied{}
		return false, nil
	}
	item := place{collection: p.collection, item: p.item}
	if p.kind == api.KindDeleteCollection { // This also removes the rows of any later collection with the same name.
		c.deleted[place{collection: strings.Clone(p.collection)}] = true
	}
	if c.deleted[item] || c.deleted[place{collection: p.collection}] {
		return false, nil
	}
	switch p.kind {
	case api.KindHardNeg, api.KindDeleteUser, api.KindInteraction: // These must be replayed in log order.
		return false, nil
	case api.KindSignal:
		return index <= c.shown(api.KindTotals, p), nil
	case api.KindDelete:
		// With a salt, the interactions of earlier signals were replayed, and only the deletion removes them
		// again.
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

// shown returns the log index up to which the snapshot includes p's changes of the given kind. Later kinds
// are read from later states.
func (c *copied) shown(kind string, p place) (asOf uint64) {
	for _, k := range rowKinds {
		all := c.views[place{kind: k, collection: p.collection}]
		i := len(all)
		switch {
		case k != api.KindSchema:
			i = sort.Search(len(all), func(i int) bool { return all[i].from > p.item })
		case kind != api.KindSchema: // Use the first schema row, since a changed schema is sent again.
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
