package rank

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/filter"
	"github.com/tidaldb/tidal/daemon/filter/value"
	"github.com/tidaldb/tidal/daemon/query/columns"
)

// Sort orders items by its first key, those that are equal in it by the second, and so on, and finally by rising id.
type Sort []SortKey

// SortKey orders items by the values of an attribute, in a value.Order. An item with several values is placed by the
// one that comes first. Items without a value come last in both directions.
type SortKey struct {
	Attribute  string `json:"Attribute"` // a path, "id" or api.SortByScore; empty: the index of the entry that created the item
	Descending bool   `json:"Descending"`
	// HighestFirst makes a descending key begin with times and numbers, see value.HighestFirst. That needs ident.CapGroups in a shard.
	HighestFirst bool `json:"HighestFirst,omitempty"`
	// Literal makes api.SortByScore the name of an attribute. That needs ident.CapGroups in a shard.
	Literal bool `json:"Literal,omitempty"`
	// Trend is set in the key Trending. In a shard, Latest is the time of the latest signal in all shards, Unix ms.
	Trend  bool  `json:"Trend,omitempty"`
	Latest int64 `json:"Latest,omitempty"`
	// Near is set in the key Closest, which needs its Origin before it is used.
	Near   bool           `json:"Near,omitempty"`
	Origin *filter.Origin `json:"Origin,omitempty"`
}

// Newest puts the items that were created last first.
var Newest = SortKey{Descending: true}

const sortByID = "id"

// HasScore reports whether a key of s is the score. That needs ident.CapLasting in a shard.
func (s Sort) HasScore() bool {
	return slices.ContainsFunc(s, SortKey.isScore)
}

func (k SortKey) isScore() bool { return k.Attribute == api.SortByScore && !k.Literal }

// IsAttribute reports whether k orders by values that an item may lack.
func (k SortKey) IsAttribute() bool {
	return k.Attribute != "" && k.Attribute != sortByID && !k.isScore()
}

// In returns s as it applies to a collection. Only its titles and the attributes that it names as searched are known to be texts. In any
// other attribute, a text among numbers stands for one that is missing.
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

// compareShort orders two abbreviations, and returns 0 if they decide nothing.
func (k SortKey) compareShort(a, b value.Abbreviation) int {
	order := k.order()
	return cmp.Compare(order.Rank(b), order.Rank(a))
}

// direct turns the result of an ascending comparison into that of k.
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

// first returns the one of two raw scalars by which an item with both is placed. best is nil if there is none yet.
func (k SortKey) first(best, raw []byte) []byte {
	if raw[0] != 'n' && k.compare(raw, best) < 0 {
		return raw
	}
	return best
}

// sortable is an item with what a Sort compares.
type sortable struct {
	id     string           // empty: not read yet, see name
	table  *columns.Columns // has the id
	values [][]byte         // for each key; empty: it has none
	texts  *cutTexts        // nil: the values are whole
	wholes [][]byte         // for each key, see cutTexts; empty: not read yet
	number uint32
	lead   value.Abbreviation // of values[0]; 0: not known, or there is no value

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
					x.values[i] = strconv.AppendUint(nil, r.Created, 10)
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
