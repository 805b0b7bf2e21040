package query

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/filter"
	"github.com/tidaldb/tidal/daemon/filter/column"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/state/budget"
	"github.com/tidaldb/tidal/daemon/text"
)

// describe gives out the facets and the bounds that the request asks for, among items.
func (s *search) describe(out *SearchResult, items text.Set) error {
	most := s.r.facetLimit() + 1 // one more shows that the facet is cut
	if s.r.Common != nil {
		most = api.MaxFacetLimit
	}
	for i, attribute := range slices.Concat(s.r.Facets, s.r.Bounds) {
		if i >= len(s.r.Facets) {
			s.bound(out, attribute, items)
			continue
		}
		values, long, ok := s.countValues(s.table.Attribute(attribute), items, most)
		if !ok {
			return api.BadField("facets", "attribute %q has more than %d values among the matches", attribute, api.MaxFacetLimit)
		}
		if long {
			out.Truncated.Add(api.TruncatedFacet + attribute)
		}
		if err := s.view.Turn().Hold(resultBytes * min(len(values), most)); err != nil {
			return err
		}
		out.Facets = append(out.Facets, Facet{Attribute: attribute, Values: values})
	}
	if s.r.Common == nil {
		out.CutFacets(&s.r)
	}
	return nil
}

// describeList is describe for the items of a list.
func describeList[T any](s *search, out *SearchResult, list []T, number func(T) uint32) error {
	if len(s.r.Facets)+len(s.r.Bounds) == 0 {
		return nil
	}
	items := s.table.NewSet()
	for _, x := range list {
		items.Add(number(x))
	}
	return s.describe(out, items)
}

// DescribeHits sets the matches, and the facets and bounds that r asks for, to those of hits, which have their attributes.
// Errors: those of the turn.
func (out *SearchResult) DescribeHits(turn *budget.Turn, r *SearchRequest, hits []Hit) error {
	out.Matches, out.Partial = len(hits), 0
	for _, attribute := range r.Facets {
		f := Facet{Attribute: attribute, Values: []FacetValue{}}
		key := filter.Key(attribute)
		for _, h := range hits {
			if err := turn.Step(); err != nil {
				return err
			}
			seen := map[string]bool{}
			for raw := range filter.ValuesAt(h.Attrs, key) {
				value, _, _ := entity.Value(raw)
				if len(value) > entity.MaxValueBytes {
					out.Truncated.Add(api.TruncatedFacet + attribute)
				} else if !seen[string(value)] {
					seen[string(value)] = true
					f.Values = append(f.Values, FacetValue{Value: entity.Unescaped(value), Count: 1})
				}
			}
		}
		f.Sum()
		out.Facets = append(out.Facets, f)
	}
	out.CutFacets(r)
	for _, attribute := range r.Bounds {
		key := filter.Key(attribute)
		for _, h := range hits {
			if err := turn.Step(); err != nil {
				return err
			}
			for raw := range filter.ValuesAt(h.Attrs, key) {
				if n, ok := filter.Number(raw); ok {
					out.Widen(attribute, api.Bounds{Min: n, Max: n})
				}
			}
		}
	}
	return nil
}

// bound widens the bounds of an attribute to its numbers among items.
func (s *search) bound(out *SearchResult, path string, items text.Set) {
	attribute := s.table.Attribute(path)
	low, high := ^filter.Abbreviation(0), filter.Abbreviation(0)
	var lowest, highest []byte // values with these abbreviations
	widen := func(b *column.Block, offsets *column.Bits) {
		for offset := range offsets.All {
			for _, code := range b.Codes(offset) {
				// Few values need to be parsed: those that may be new bounds, and of equal ones only the first.
				short := b.Abbreviation(code)
				if !short.IsNumber() || low < short && short < high {
					continue
				}
				value := b.Value(code)
				if bytes.Equal(value, lowest) || bytes.Equal(value, highest) {
					continue
				}
				n, ok := filter.Number(value)
				if !ok {
					continue
				}

				out.Widen(path, api.Bounds{Min: n, Max: n})
				if short <= low {
					low = short
					lowest = value
				}
				if short >= high {
					high = short
					highest = value
				}
			}
		}
	}

	for block, offsets := range s.blocksOf(items) {
		if bounds := attribute.Bounds(block); bounds.Empty() || low < bounds.Low && bounds.High < high {
			continue
		}

		for b, some := range attribute.Blocks(block, offsets) {
			widen(b, some)
		}
	}
}

// Widen makes the bounds of an attribute include b.
func (out *SearchResult) Widen(attribute string, b api.Bounds) {
	if known, ok := out.Bounds[attribute]; ok {
		b = api.Bounds{Min: min(b.Min, known.Min), Max: max(b.Max, known.Max)}
	} else if out.Bounds == nil {
		out.Bounds = map[string]api.Bounds{}
	}
	out.Bounds[attribute] = b
}

// countValues returns how many of the items have each value of at most entity.MaxValueBytes. long reports that they have longer
// ones, and ok that they have at most api.MaxFacetLimit. The spellings that a filter takes for one value, such as 1, 1.0 and "1",
// are counted as one. It may leave out values that are not among the most frequent ones.
func (s *search) countValues(attribute *columns.Attribute, items text.Set, most int) (values []FacetValue, long, ok bool) {
	t := tallies{all: make([]tally, tooLong+1), byValue: map[string]uint16{}}
	for block, offsets := range s.blocksOf(items) {
		for b, some := range attribute.Blocks(block, offsets) {
			t.count(b, block, some)
			if t.all[0].count > 0 {
				return nil, false, false
			}
		}
	}
	return t.frequent(most), t.all[tooLong].count > 0, true
}

// tallies counts the values of a facet. The place 0 has the values beyond api.MaxFacetLimit.
type tallies struct {
	all     []tally
	byValue map[string]uint16
	places  []uint16 // scratch: in all, by the code of a block; 0: not known yet
}

// count adds the values that some items of a block have in b.
func (t *tallies) count(b *column.Block, block uint32, offsets *column.Bits) {
	t.places = append(t.places[:0], make([]uint16, b.Len())...)
	places := t.places
	for offset := range offsets.All {
		n := block*column.BlockItems + offset
		for _, code := range b.Codes(offset) {
			if places[code] == 0 {
				places[code] = t.place(b.Value(code))
			}
			if x := &t.all[places[code]]; x.last != n { // An item may have several spellings of one value.
				x.count++
				x.last = n
			}
		}
	}
}

// tally counts the items with one value. last is the item that was counted last.
type tally struct{ count, last uint32 }

// tooLong is the place of the tally of all values that are longer than entity.MaxValueBytes.
const tooLong = 1

// place returns the place of the tally of a scalar.
func (t *tallies) place(raw []byte) uint16 {
	value, _, _ := entity.Value(raw)
	if len(value) > entity.MaxValueBytes {
		return tooLong
	}
	place, known := t.byValue[string(value)]
	if !known && len(t.byValue) < api.MaxFacetLimit {
		place = uint16(len(t.all))
		t.byValue[string(value)] = place
		t.all = append(t.all, tally{})
	}
	return place
}

// frequent returns the most frequent values, and those that are tied with the last of them.
func (t *tallies) frequent(most int) []FacetValue {
	var least uint32
	if counted := t.all[tooLong+1:]; len(counted) > most {
		counts := make([]uint32, len(counted))
		for i, x := range counted {
			counts[i] = x.count
		}
		slices.Sort(counts)
		least = counts[len(counts)-most]
	}

	values := []FacetValue{}
	for value, place := range t.byValue {
		if count := t.all[place].count; count >= least {
			values = append(values, FacetValue{Value: entity.Unescaped([]byte(value)), Count: int(count)})
		}
	}
	slices.SortFunc(values, func(x, y FacetValue) int { return cmp.Compare(x.Value, y.Value) })
	return values
}

// Sum adds up the counts of equal values.
func (f *Facet) Sum() {
	slices.SortFunc(f.Values, func(x, y FacetValue) int { return cmp.Compare(x.Value, y.Value) })
	n := 0
	for _, v := range f.Values {
		if n > 0 && f.Values[n-1].Value == v.Value {
			f.Values[n-1].Count += v.Count
			continue
		}
		f.Values[n] = v
		n++
	}
	f.Values = f.Values[:n]
}

func (r *SearchRequest) facetLimit() int { return cmp.Or(r.FacetLimit, api.DefaultFacetLimit) }

// CutFacets leaves of each facet as many of the most frequent values as r asks for.
func (out *SearchResult) CutFacets(r *SearchRequest) {
	for i := range out.Facets {
		f := &out.Facets[i]
		slices.SortFunc(f.Values, func(x, y FacetValue) int {
			if x.Count != y.Count {
				return cmp.Compare(y.Count, x.Count)
			}
			return cmp.Compare(x.Value, y.Value)
		})
		if len(f.Values) > r.facetLimit() {
			f.Values = f.Values[:r.facetLimit()]
			out.Truncated.Add(api.TruncatedFacet + f.Attribute)
		}
	}
}
