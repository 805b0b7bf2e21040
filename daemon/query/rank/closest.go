package rank

import (
	"cmp"
	"slices"

	"github.com/tidaldb/tidal/daemon/filter"
	"github.com/tidaldb/tidal/daemon/filter/geo"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/text"
)

// Closest orders items by the rising distance of their nearest places from SortKey.Origin, then by rising id. Items without a place come
// last. It is the only key of its Sort.
var Closest = SortKey{Near: true}

// Closest reports whether s is the order by distance.
func (s Sort) Closest() bool { return len(s) == 1 && s[0].Near }

// placed is one place of an item.
type placed struct {
	sortable
	distance geo.Distance
}

func (a *placed) compare(b *placed) int {
	if a.distance != b.distance {
		return cmp.Compare(a.distance, b.distance)
	}
	return cmp.Compare(a.name(), b.name())
}

// closest returns the first items of a set in the order Closest, at most limit, which is at least 1. Errors: those of the store.
//
// It collects places until it has twice the limit, and then keeps the closer half. The last of that half bounds the reach of later ones.
func closest(c *corpus.Corpus, items text.Set, origin *filter.Origin, limit int) ([]*sortable, error) {
	var places []*placed
	reach := geo.Farthest
	c.Columns.Approach(origin, items, func(number uint32, distance geo.Distance) geo.Distance {
		places = append(places, &placed{sortable{table: c.Columns, number: number}, distance})
		if len(places) < 2*limit {
			return reach
		}

		places = closestOnce(places, limit)
		if len(places) == limit {
			reach = places[limit-1].distance
		}
		return reach
	})

	var top []*sortable
	for _, x := range closestOnce(places, limit) {
		top = append(top, &x.sortable)
	}
	if len(top) == limit {
		return top, nil
	}

	nowhere := c.CopySet(items)
	for _, x := range top {
		nowhere.Delete(x.number)
	}
	others, err := newSorter(c, Sort{{Attribute: sortByID}}, limit-len(top), nil).first(nowhere)
	return append(top, others...), err
}

// closestOnce returns the first places in order, at most limit, and only the nearest one of each item.
func closestOnce(places []*placed, limit int) []*placed {
	slices.SortFunc(places, (*placed).compare)
	known := make(map[uint32]bool, len(places))
	places = slices.DeleteFunc(places, func(x *placed) bool {
		isKnown := known[x.number]
		known[x.number] = true
		return isKnown
	})
	return places[:min(len(places), limit)]
}
