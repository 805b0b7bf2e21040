package data

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/query"
)

// searcher runs a search and returns its top hits.
type searcher = func(query.SearchRequest) (query.SearchResult, error)

// selectable wraps search to compute disjunctive (multi-select) facets and bounds, which show what choosing
// another value would find. For each attribute that the filter chooses values for, it runs one more search
// without those conditions. Negated conditions do not count as choices.
func selectable(search searcher) searcher {
	return func(r query.SearchRequest) (query.SearchResult, error) {
		out, err := search(r)
		if err != nil {
			return out, err
		}
		for _, attribute := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(r.Facets, r.Bounds)))) {
			rest, choices := r.Filter.WithoutChoices(attribute)
			if len(choices) == 0 {
				continue
			}
			var chosen []string
			for _, c := range choices {
				chosen = append(chosen, c.Values...)
			}

			open := r
			open.Filter, open.Limit, open.Skip, open.Sort, open.Depth = rest, 0, 0, nil, r.ListDepth()
			open.Distinct = ""
			open.CountsGroups = false
			other := func(name string) bool { return name != attribute }
			open.Facets, open.Bounds = slices.DeleteFunc(slices.Clone(r.Facets), other), slices.DeleteFunc(slices.Clone(r.Bounds), other)
			wide, err := search(open)
			if err != nil {
				return out, err
			}
			for _, b := range wide.Bounds {
				out.Widen(attribute, b)
			}
			for i := range out.Facets {
				if f := &out.Facets[i]; f.Attribute == attribute && len(wide.Facets) > 0 {
					f.Values = withChosen(wide.Facets[0].Values, f.Values, chosen)
				}
			}
			if part := api.TruncatedFacet + attribute; slices.Contains(wide.Truncated, part) {
				out.Truncated.Add(part)
			}
		}
		return out, nil
	}
}

// withChosen adds any chosen values from narrow that are missing from wide, so that a page can always show
// the current selection.
func withChosen(wide, narrow []query.FacetValue, chosen []string) []query.FacetValue {
	for _, v := range narrow {
		if slices.Contains(chosen, v.Value) && !slices.ContainsFunc(wide, func(w query.FacetValue) bool { return w.Value == v.Value }) {
			wide = append(wide, v)
		}
	}
	return wide
}
