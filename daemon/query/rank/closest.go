package rank

import (
	"cmp"
	"slices"

	"github.com/tidaldb/tidal/daemon/filter"
	"github.com/tidaldb/tidal/daemon/filter/geo"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/text"
)

// Closest orders items by the distance from SortKey.Origin to their nearest location, then by id. Items
// without a location come last. It must be the only key in its Sort.
var Closest = SortKey{Near: true}

// Closest reports whether s is the order by distance.
func (s Sort) Closest() bool { return len(s) == 1 && s[0].Near }

// placed is one of an item's locations.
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

// closest returns up to limit of items in Closest order. limit must be at least 1.
//
// It collects twice that many locations and then keeps the closer half, whose farthest entry bounds the rest
// of the search.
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

// closestOnce returns up to limit of the nearest places, keeping only one per item.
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
