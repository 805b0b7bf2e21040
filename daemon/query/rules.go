package query

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/rules"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/query/present"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/budget"
)

// compiledRulesRatio is about how many bytes a rules.Set takes for each byte of its stored form.
const compiledRulesRatio = 6

// RulesOf returns the merchandising rules of c, which must have been read from view. The result is nil if there are none.
func RulesOf(view *state.View, c *entity.Collection) (*rules.Set, error) {
	if c.Rules == "" {
		return nil, nil
	}

	return columns.Derived(view, entity.CollectionKey(c.Name), func() (*rules.Set, int, error) {
		all, err := rules.Decode(c.Rules)
		if err != nil {
			return nil, 0, err
		}
		set, err := rules.Compile(all, c.Searched().Language)
		return set, compiledRulesRatio * len(c.Rules), err
	})
}

// WithAllFacetValues returns r without its limit on the values of a facet.
func (r SearchRequest) WithAllFacetValues() SearchRequest {
	r.FacetLimit = present.MaxFacetValues
	return r
}

// Include counts pinned items as matches of r, although they are none. out must be the result of r.WithAllFacetValues, because a
// pinned item can lift any value above the limit. If the facets count groups, variants must hold the matches in those items' groups.
func (out *SearchResult) Include(turn *budget.Turn, r *SearchRequest, pinned, variants []Hit) error {
	uncut := r.WithAllFacetValues()
	var before, after SearchResult
	if err := before.DescribeHits(turn, &uncut, variants); err != nil {
		return err
	}
	if err := after.DescribeHits(turn, &uncut, slices.Concat(variants, pinned)); err != nil {
		return err
	}

	out.Matches += len(pinned)
	out.Included = len(pinned)
	if out.Groups != nil {
		out.Groups.Add(present.GroupsOfHits(r.Distinct, pinned))
	}
	for attribute, bounds := range after.Bounds {
		out.Widen(attribute, bounds)
	}

	// out has already counted the variants, so each value gains the difference.
	for i := range out.Facets {
		if err := turn.Step(); err != nil {
			return err
		}

		f := &out.Facets[i]
		f.Values = append(f.Values, after.Facets[i].Values...)
		for _, v := range before.Facets[i].Values {
			f.Values = append(f.Values, FacetValue{Value: v.Value, Count: -v.Count})
		}
		f.Sum()
		f.Values = slices.DeleteFunc(f.Values, func(v FacetValue) bool { return v.Count <= 0 })
	}
	out.Truncated.Add(after.Truncated...)
	out.CutFacets(r)
	return nil
}
