package query

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/filter"
	"github.com/tidaldb/tidal/daemon/text"
)

// facets counts the values of the requested attributes among items; nil: among all.
func (s *search) facets(items text.Set) (all []Facet, err error) {
	for _, attribute := range s.r.Facets {
		f, err := s.facet(attribute, items)
		if err != nil {
			return nil, err
		}
		all = append(all, f)
	}
	return all, nil
}

func (s *search) facet(attribute string, items text.Set) (f Facet, err error) {
	f = Facet{Attribute: attribute, Values: []FacetValue{}}
	prefix := text.AppendValueTerm(nil, filter.Key(attribute), nil)
	terms := 0
	err = s.postings.Terms(prefix, func(term []byte, head func() (text.Head, error)) (bool, error) {
		if terms++; terms > maxFacetTerms {
			return false, &FacetError{attribute, fmt.Sprintf("has more than %d values", maxFacetTerms)}
		}
		h, err := head()
		if err != nil {
			return false, err
		}
		count := int(h.Items)
		if items != nil {
			count = 0
			err = s.postings.Each(term, h, func(b []byte) error {
				return text.EachPosting(b, func(number uint32, _ text.Weight) {
					if items.Has(number) {
						count++
					}
				})
			})
		}
		if count > 0 {
			f.Values = append(f.Values, FacetValue{entity.Unescaped(term[len(prefix):]), count})
		}
		return true, err
	})
	if s.r.Common == nil {
		f.Cut()
	}
	return f, err
}

// Cut leaves the most frequent values.
func (f *Facet) Cut() {
	slices.SortFunc(f.Values, func(x, y FacetValue) int {
		return cmp.Or(cmp.Compare(y.Count, x.Count), cmp.Compare(x.Value, y.Value))
	})
	f.Values = f.Values[:min(len(f.Values), facetValues)]
}
