package query

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/text"
)

const (
	// maxFacetTerms bounds the values of an attribute that a facet counts.
	maxFacetTerms = 10_000
	// facetValues is how many values a facet returns.
	facetValues = 100
)

// facets counts the values of the requested attributes among items.
func (s *search) facets(items text.Set) (all []Facet, err error) {
	for _, attribute := range s.r.Facets {
		table, err := s.table()
		if err != nil {
			return nil, err
		}
		column, err := table.Attribute(attribute)
		if err != nil {
			return nil, err
		}
		values, ok := countValues(column, items, s.r.Common == nil)
		if !ok {
			return nil, &FacetError{attribute, fmt.Sprintf("has more than %d values among the matches", maxFacetTerms)}
		}
		f := Facet{Attribute: attribute, Values: values}
		if s.r.Common == nil {
			f.Cut()
		}
		all = append(all, f)
	}
	return all, nil
}

// countValues returns how many of the items have each value of at most entity.MaxValueBytes; false: there are more than
// maxFacetTerms. The spellings that a filter takes for one value, such as 1, 1.0 and "1", are counted as one. With cut, it may
// leave out values that Facet.Cut would remove.
func countValues(column *columns.Attribute, items text.Set, cut bool) ([]FacetValue, bool) {
	if !column.Distinct() {
		return countSpellings(column, items)
	}
	counts := column.Count(items)
	var found []uint32 // the counts that are not 0
	for code, count := range counts {
		if count == 0 {
			continue
		}
		if value, _, _ := entity.Value(column.Value(uint32(code))); len(value) > entity.MaxValueBytes {
			counts[code] = 0
			continue
		}
		found = append(found, count)
		if len(found) > maxFacetTerms {
			return nil, false
		}
	}
	least := uint32(1)
	if cut && len(found) > facetValues {
		slices.Sort(found)
		least = found[len(found)-facetValues]
		first, _ := slices.BinarySearch(found, least)
		found = found[first:]
	}
	values := make([]FacetValue, 0, len(found))
	for code, count := range counts {
		if count >= least {
			value, _, _ := entity.Value(column.Value(uint32(code)))
			values = append(values, FacetValue{Value: entity.Unescaped(value), Count: int(count)})
		}
	}
	return values, true
}

// countSpellings is countValues for a column that may have several codes for one value, and so for one item.
func countSpellings(column *columns.Attribute, items text.Set) ([]FacetValue, bool) {
	type tally struct{ count, last uint32 } // last is the item that was counted last
	const tooLong = 1
	values := []FacetValue{}
	tallies := make([]tally, tooLong+1)    // and then one for each of values
	places := make([]uint16, column.Len()) // in tallies, by code; 0: not known yet
	byValue := map[string]uint16{}
	for n := range numbersOf(items) {
		for _, code := range column.Codes(n) {
			if places[code] == 0 {
				value, _, _ := entity.Value(column.Value(code))
				place, ok := byValue[string(value)]
				switch {
				case len(value) > entity.MaxValueBytes:
					place = tooLong
				case !ok && len(values) == maxFacetTerms:
					return nil, false
				case !ok:
					place = uint16(len(tallies))
					byValue[string(value)] = place
					values, tallies = append(values, FacetValue{Value: entity.Unescaped(value)}), append(tallies, tally{})
				}
				places[code] = place
			}
			if t := &tallies[places[code]]; t.last != n {
				t.count, t.last = t.count+1, n
			}
		}
	}
	for i, t := range tallies[tooLong+1:] {
		values[i].Count = int(t.count)
	}
	return values, true
}

// Cut leaves the most frequent values.
func (f *Facet) Cut() {
	slices.SortFunc(f.Values, func(x, y FacetValue) int {
		if x.Count != y.Count {
			return cmp.Compare(y.Count, x.Count)
		}
		return cmp.Compare(x.Value, y.Value)
	})
	f.Values = f.Values[:min(len(f.Values), facetValues)]
}
