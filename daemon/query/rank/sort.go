package rank

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/filter/value"
	"github.com/tidaldb/tidal/daemon/query/columns"
)

// Sort orders items by each key in turn, and finally by ascending id.
type Sort []SortKey

// SortKey orders items by the values of an attribute, in a value.Order. An item with several values is placed by the
// one that comes first. Items without a value come last in both directions.
type SortKey struct {
	Attribute  string `json:"Attribute"` // a path, "id" or api.SortByScore; empty for creation order
	Descending bool   `json:"Descending"`
	// HighestFirst makes a descending key begin with times and numbers, see value.HighestFirst.
	HighestFirst bool `json:"HighestFirst,omitempty"`
	// Literal makes api.SortByScore the name of an attribute.
	Literal bool `json:"Literal,omitempty"`
	// Trend is set in the Trending key. On a shard, Latest is the time of the latest signal across all
	// shards, in Unix milliseconds.
	Trend  bool  `json:"Trend,omitempty"`
	Latest int64 `json:"Latest,omitempty"`
	// Near is set in the key Closest, which needs its Origin before it is used.
	Near   bool           `json:"Near,omitempty"`
	Origin *filter.Origin `json:"Origin,omitempty"`
}

// Newest puts the items that were created last first.
var Newest = SortKey{Descending: true}

const sortByID = "id"

// HasScore reports whether a key of s is the score.
func (s Sort) HasScore() bool {
	return slices.ContainsFunc(s, SortKey.isScore)
}

func (k SortKey) isScore() bool { return k.Attribute == api.SortByScore && !k.Literal }

// IsAttribute reports whether k orders by values that an item may lack.
func (k SortKey) IsAttribute() bool {
	return k.Attribute != "" && k.Attribute != sortByID && !k.isScore()
}

// In returns s adjusted for collection c. Only titles and explicitly searched attributes are known to hold
// text. In any other attribute, a string among numbers is treated as a placeholder for a missing value.
func (s Sort) In(c *entity.Collection) Sort {
	s = slices.Clone(s)
	for i, k := range s {
		s[i].HighestFirst = k.Descending && k.IsAttribute() && !c.HasWordsAt(k.Attribute)
	}
	return s
}

func (k SortKey) order() value.Order {
	switch {
	case !k.Descending:
		return value.Ascending
	case k.HighestFirst:
		return value.HighestFirst
	}
	return value.Descending
}

// compareShort compares two abbreviated keys, and returns 0 if they are inconclusive.
func (k SortKey) compareShort(a, b value.Abbreviation) int {
	order := k.order()
	return cmp.Compare(order.Rank(b), order.Rank(a))
}

// direct applies k's direction to the result of an ascending comparison.
func (k SortKey) direct(order int) int {
	if k.Descending {
		return -order
	}
	return order
}

// compare orders two raw scalars; an empty one stands for no value.
func (k SortKey) compare(a, b []byte) int {
	if len(a) == 0 || len(b) == 0 {
		return cmp.Compare(len(b), len(a))
	}
	if bytes.Equal(a, b) {
		return 0
	}
	return k.order().Compare(a, b)
}

// first returns whichever of the raw scalars best and raw sorts first. best may be nil.
func (k SortKey) first(best, raw []byte) []byte {
	if raw[0] != 'n' && k.compare(raw, best) < 0 {
		return raw
	}
	return best
}

// sortable is an item with its sort keys.
type sortable struct {
	id     string           // read lazily by name
	table  *columns.Columns // for looking up id
	values [][]byte         // one per key; empty if the item has no value
	texts  *cutTexts        // nil if values are never truncated
	wholes [][]byte         // full values by key, read lazily by cutTexts
	number uint32
	lead   value.Abbreviation // abbreviation of values[0]; 0 if unknown or missing

	// These decide the key api.SortByScore, in this order.
	relevance float64
	signals   entity.Mass
	factor    float64 // see Steering
}

// name returns the id of the item. Most comparisons are decided without it.
func (x *sortable) name() string {
	if x.id == "" {
		x.id = x.table.ID(x.number)
	}
	return x.id
}

func (s Sort) compare(a, b *sortable) int {
	if a.lead != b.lead && a.lead != 0 && b.lead != 0 {
		return s[0].compareShort(a.lead, b.lead)
	}
	for i, k := range s {
		if k.Attribute == sortByID {
			return k.direct(strings.Compare(a.name(), b.name()))
		}
		order := k.compare(a.values[i], b.values[i])
		if order == 0 && a.texts.isCut(a, i) {
			order = k.compare(a.texts.whole(a, i, k), b.texts.whole(b, i, k))
		}
		if k.isScore() {
			order = k.direct(cmp.Or(cmp.Compare(a.relevance, b.relevance), a.signals.Compare(b.signals), cmp.Compare(a.factor, b.factor)))
		}
		if order != 0 {
			return order
		}
	}
	return strings.Compare(a.name(), b.name())
}

// Comparer returns a function that orders items with their documents, to merge the results of shards. It reads the values of each
// item once, and is not safe for concurrent use.
func (s Sort) Comparer() func(a, b Item) int {
	known := map[string]*sortable{}
	of := func(r Item) *sortable {
		x := known[r.ID]
		if x == nil {
			x = &sortable{id: r.ID, values: make([][]byte, len(s)), relevance: r.Score, signals: r.SteeredMass(), factor: r.Factors.Applied()}
			for i, k := range s {
				if k.Attribute == "" {
					x.values[i] = strconv.AppendInt(nil, r.Created, 10)
					continue
				}
				for raw := range filter.Values(r.Attrs, k.Attribute) {
					x.values[i] = k.first(x.values[i], raw)
				}
			}
			known[r.ID] = x
		}
		return x
	}
	return func(a, b Item) int { return s.compare(of(a), of(b)) }
}
