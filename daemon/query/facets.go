package query

import (
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/filter/value"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/present"
	"github.com/tidaldb/tidal/daemon/state/budget"
)

// describe computes the facets, numeric bounds and group count that r requests over items.
func (out *SearchResult) describe(index *corpus.Index, r *SearchRequest, items text.Set) error {
	facets := r.facetRequest(index, items)
	for _, attribute := range r.Facets {
		facet, isPartial, err := present.CountFacet(index.Corpus, attribute, items, facets)
		if err != nil {
			return err
		}
		if isPartial {
			out.Truncated.Add(api.TruncatedFacet + attribute)
		}
		out.Facets = append(out.Facets, facet)
	}
	if facets.Groups != nil && facets.Groups.IsSampled {
		out.Truncated.Add(api.TruncatedGroups)
	}
	if index.Shards == nil {
		out.CutFacets(r)
	}

	for _, attribute := range r.Bounds {
		if bounds, found := present.Bounds(index.Corpus, attribute, items); found {
			out.Widen(attribute, bounds)
		}
	}
	if r.CountsGroups {
		out.Groups = present.CountGroups(index.Corpus, r.Distinct, items)
	}
	return nil
}

// facetRequest returns how index counts r's facets over items.
func (r *SearchRequest) facetRequest(index *corpus.Index, items text.Set) present.FacetRequest {
	if len(r.Facets) == 0 {
		return present.FacetRequest{}
	}

	// One extra value reveals whether the facet is truncated.
	facets := present.FacetRequest{Query: r.FacetQuery, Most: r.facetLimit() + 1}
	mostHashes := 0
	if index.Shards != nil {
		facets.Most = present.MaxFacetValues
		mostHashes = api.MaxFacetGroups / len(r.Facets)
	}
	if r.FacetGroups != "" {
		facets.Groups = present.NewGroupCounter(index.Corpus, r.FacetGroups, items, mostHashes)
	}
	return facets
}

// DescribeHits computes the match count, and the groups, facets and bounds that r requests, from hits, which must
// include their attributes.
func (out *SearchResult) DescribeHits(turn *budget.Turn, r *SearchRequest, hits []Hit) error {
	out.Matches, out.Partial = len(hits), 0
	if r.CountsGroups {
		out.Groups = present.GroupsOfHits(r.Distinct, hits)
	}

	for _, attribute := range r.Facets {
		f := Facet{Attribute: attribute, Values: []FacetValue{}}
		key := filter.Key(attribute)
		keeps := r.FacetQuery.Matcher(attribute)
		counted := map[groupValue]bool{}
		for _, h := range hits {
			if err := turn.Step(); err != nil {
				return err
			}
			group := r.FacetGroups.GroupOf(&h.Ranked)
			for raw := range filter.ValuesAt(h.Attrs, key) {
				value, _, _ := entity.Value(raw)
				switch {
				case counted[groupValue{group, string(value)}] || !keeps(string(value)):
				case len(value) > api.MaxFacetValueBytes:
					out.Truncated.Add(api.TruncatedFacet + attribute)
				default:
					counted[groupValue{group, string(value)}] = true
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
				if n, ok := value.Number(raw); ok {
					out.Widen(attribute, api.Bounds{Min: n, Max: n})
				}
			}
		}
	}
	return nil
}

// groupValue is a facet value with a group, or an item, that has it.
type groupValue struct{ group, value string }

// Widen makes the bounds of an attribute include b.
func (out *SearchResult) Widen(attribute string, b api.Bounds) {
	if known, ok := out.Bounds[attribute]; ok {
		b = api.Bounds{Min: min(b.Min, known.Min), Max: max(b.Max, known.Max)}
	} else if out.Bounds == nil {
		out.Bounds = map[string]api.Bounds{}
	}
	out.Bounds[attribute] = b
}

// CutFacets truncates each facet to its most frequent values, up to r's facet limit.
func (out *SearchResult) CutFacets(r *SearchRequest) {
	for i := range out.Facets {
		if f := &out.Facets[i]; f.Cut(r.facetLimit()) {
			out.Truncated.Add(api.TruncatedFacet + f.Attribute)
		}
	}
}
