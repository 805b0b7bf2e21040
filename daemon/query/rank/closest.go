package rank

import (
	"cmp"
	"slices"

	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/filter/geo"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/corpus"
)

// Closest orders items by the distance from SortKey.Origin to their nearest location. Items without a location
// come last. It must be the first key in its Sort.
var Closest = SortKey{Near: true}

// Closest reports whether s is the order by distance.
func (s Sort) Closest() bool { return len(s) > 0 && s[0].Near }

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

// closest returns up to limit of items in the order of keys, which begin with Closest. limit must be at least
// 1. score sets an item's score, in case that is a key.
func closest(c *corpus.Corpus, items text.Set, keys Sort, limit int, score func(*sortable)) ([]*sortable, error) {
	origin, tieBreakers := keys[0].Origin, keys[1:]
	places := closestPlaces(c, items, origin, limit)

	// The items in rest are all equally far away, and compete for the positions after places.
	var rest text.Set
	switch {
	case len(places) < limit: // The remaining items have no location.
		rest = c.CopySet(items)
	case len(tieBreakers) > 0: // The limit may have cut through a tie, such as all items in one city.
		farthest := places[limit-1].distance
		places = slices.DeleteFunc(places, func(x *placed) bool { return x.distance == farthest })
		rest = c.CopySet(items)
		c.Columns.KeepWithin(&filter.Circle{Origin: *origin, Radius: farthest}, rest)
	}

	top, err := sortPlaces(c, places, tieBreakers, score)
	if err != nil || rest == nil {
		return top, err
	}

	for _, x := range top {
		rest.Delete(x.number)
	}
	if len(tieBreakers) == 0 {
		tieBreakers = Sort{{Attribute: sortByID}}
	}
	others, err := newSorter(c, tieBreakers, limit-len(top), score).first(rest)
	return append(top, others...), err
}

// sortPlaces returns the items of places, ordered by distance and then by tieBreakers. places must already be
// ordered by distance and id.
func sortPlaces(c *corpus.Corpus, places []*placed, tieBreakers Sort, score func(*sortable)) ([]*sortable, error) {
	if len(tieBreakers) == 0 || len(places) == 0 {
		top := make([]*sortable, len(places))
		for i, x := range places {
			top[i] = &x.sortable
		}
		return top, nil
	}

	items := c.NewSet()
	distances := make(map[uint32]geo.Distance, len(places))
	for _, x := range places {
		items.Add(x.number)
		distances[x.number] = x.distance
	}
	top, err := newSorter(c, tieBreakers, len(places), score).first(items)
	slices.SortStableFunc(top, func(a, b *sortable) int { return cmp.Compare(distances[a.number], distances[b.number]) })
	return top, err
}

// closestPlaces returns the nearest location of up to limit of items, ordered by distance and then by id.
//
// It collects twice that many locations and then keeps the closer half, whose farthest entry bounds the rest
// of the search.
func closestPlaces(c *corpus.Corpus, items text.Set, origin *filter.Origin, limit int) []*placed {
	var places []*placed
	reach := geo.Farthest
	c.Columns.Approach(origin, items, func(number uint32, distance geo.Distance) geo.Distance {
		places = append(places, &placed{sortable{table: c.Columns, number: number}, distance})
		if len(places) < 2*limit {
			return reach
		}

		places = closestOnce(c, places, limit)
		if len(places) == limit {
			reach = places[limit-1].distance
		}
		return reach
	})
	return closestOnce(c, places, limit)
}

// closestOnce returns up to limit of the nearest places, keeping only one per item.
func closestOnce(c *corpus.Corpus, places []*placed, limit int) []*placed {
	sortInTurn(c.Columns, places, (*placed).compare)
	known := make(map[uint32]bool, len(places))
	places = slices.DeleteFunc(places, func(x *placed) bool {
		isKnown := known[x.number]
		known[x.number] = true
		return isKnown
	})
	return places[:min(len(places), limit)]
}
