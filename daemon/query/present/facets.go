package present

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/query/corpus"
)

// MaxFacetValues limits the distinct values that a facet counts in one store. It is several times the roughly
// 13,000 values that fit in api.MaxItemBytes, so that one item's tags cannot make every faceted search fail.
const MaxFacetValues = 50_000

// Facet counts an attribute's values among all matches, most frequent first. Members exchange it as JSON, so
// its field names must not change.
type Facet struct {
	Attribute string       `json:"Attribute"`
	Values    []FacetValue `json:"Values"`
}

// FacetValue is a value and the number of matches that have it.
type FacetValue struct {
	Value string `json:"Value"` // without quotes
	Count int    `json:"Count"`
	// Groups is only set by a shard that counts groups. Count then needs Facet.Sum, because shards may share groups.
	Groups *ValueGroups `json:"Groups,omitempty"`
}

// add adds the count of an equal value.
func (v *FacetValue) add(other FacetValue) {
	v.Count += other.Count
	v.Groups = v.Groups.plus(other.Groups)
}

// FacetQuery narrows the values of one facet to those that match what a user has typed. The zero FacetQuery narrows
// nothing. Members exchange it as JSON, so its field names must not change.
type FacetQuery struct {
	Attribute string `json:"Attribute"`
	Typed     string `json:"Typed"`
}

// Matcher returns a function that reports whether a value of attribute, as entity.Value returns it, is kept. The function
// is not safe for concurrent use.
func (q FacetQuery) Matcher(attribute string) func(value string) bool {
	if attribute != q.Attribute {
		return func(string) bool { return true }
	}

	prefixes := text.NewPrefixes(q.Typed)
	return func(value string) bool {
		if strings.Contains(value, `\`) {
			value = entity.Unescaped([]byte(value))
		}
		return prefixes.Match(value)
	}
}

// Sum adds up the counts of equal values. A group that several shards have counted for a value counts once.
func (f *Facet) Sum() {
	slices.SortFunc(f.Values, func(x, y FacetValue) int { return cmp.Compare(x.Value, y.Value) })
	n := 0
	for _, v := range f.Values {
		if n > 0 && f.Values[n-1].Value == v.Value {
			f.Values[n-1].add(v)
			continue
		}
		f.Values[n] = v
		n++
	}
	f.Values = mergeSpellings(f.Values[:n], func(v FacetValue) string { return v.Value }, (*FacetValue).add)

	for i, v := range f.Values {
		if v.Groups != nil {
			f.Values[i] = FacetValue{Value: v.Value, Count: v.Groups.union(v.Count)}
		}
	}
}

// mergeSpellings adds the count of each large number with an exponent to that of the equal integer, if values has both.
// text returns a value's text, and add adds to its count.
func mergeSpellings[V any](values []V, text func(V) string, add func(sum *V, v V)) []V {
	withExponent := map[string]V{} // by the equal integer
	for _, v := range values {
		if strings.Contains(text(v), "e+") {
			withExponent[filter.OtherSpelling(text(v))] = v
		}
	}
	delete(withExponent, "")
	if len(withExponent) == 0 {
		return values
	}

	merged := map[string]bool{}
	for i := range values {
		if other, ok := withExponent[text(values[i])]; ok {
			add(&values[i], other)
			merged[text(other)] = true
		}
	}
	return slices.DeleteFunc(values, func(v V) bool { return merged[text(v)] })
}

// Cut sorts the values by descending count, then by value, and keeps at most limit. It reports whether any
// were dropped.
func (f *Facet) Cut(limit int) bool {
	slices.SortFunc(f.Values, func(x, y FacetValue) int {
		if x.Count != y.Count {
			return cmp.Compare(y.Count, x.Count)
		}
		return cmp.Compare(x.Value, y.Value)
	})
	more := len(f.Values) > limit
	f.Values = f.Values[:min(len(f.Values), limit)]
	return more
}

// FacetRequest describes how the facets of one search are counted.
type FacetRequest struct {
	Query FacetQuery
	// Most limits a facet to that many of its most frequent values, plus any ties.
	Most int
	// Groups, if set, makes a facet count groups instead of items.
	Groups *GroupCounter
}

// CountFacet counts the values of attribute among items. The result is unordered. isPartial reports that some values were
// not counted. It fails with an *api.Problem if there are too many distinct values, unless r.Query searches them, and also
// if the query budget is exceeded.
func CountFacet(c *corpus.Corpus, attribute string, items text.Set, r FacetRequest) (_ Facet, isPartial bool, _ error) {
	q, most := r.Query, r.Most
	options := columns.CountOptions{MostValues: MaxFacetValues}
	if attribute == q.Attribute { // The first letter that a user types may match any number of values, and must not fail.
		options.Keeps = q.Matcher(attribute)
	}
	if r.Groups != nil {
		options.Grouping = r.Groups.grouping
	}

	counts := c.Columns.Attribute(attribute).Count(items, options)
	if err := c.Columns.Err(); err != nil {
		return Facet{}, false, err
	}
	if counts.TooMany && attribute != q.Attribute {
		return Facet{}, false, api.BadField("facets", "attribute %q has more than %d values among the matches, or more than %d MiB of them; "+
			"narrow the filter, or search the values with facet_query", attribute, MaxFacetValues, columns.MaxCountedBytes>>20)
	}

	counts.Values = mergeSpellings(counts.Values, func(v columns.ValueCount) string { return v.Value },
		func(sum *columns.ValueCount, v columns.ValueCount) {
			sum.Items += v.Items
			sum.Groups = append(sum.Groups, v.Groups...)
		})
	var groups []*ValueGroups
	if r.Groups != nil {
		groups = r.Groups.count(counts.Values)
	}

	least, kept := leastCount(counts.Values, most)
	f := Facet{Attribute: attribute, Values: make([]FacetValue, 0, kept)}
	for i, v := range counts.Values {
		if v.Items < least {
			continue
		}

		value := FacetValue{Value: entity.Unescaped([]byte(v.Value)), Count: int(v.Items)}
		if groups != nil {
			value.Groups = groups[i]
		}
		f.Values = append(f.Values, value)
	}
	return f, counts.Long || counts.TooMany, c.View.Turn().Hold(resultBytes * min(len(f.Values), most))
}

// leastCount returns the lowest count among the top most values, or 0 if there are no more values than that. kept is
// the number of values with at least that count, which ties can make larger than most.
func leastCount(values []columns.ValueCount, most int) (least uint32, kept int) {
	if len(values) <= most {
		return 0, len(values)
	}

	counts := make([]uint32, len(values))
	for i, v := range values {
		counts[i] = v.Items
	}
	slices.Sort(counts)

	least = counts[len(counts)-most]
	first, _ := slices.BinarySearch(counts, least)
	return least, len(counts) - first
}
