package data

import (
	"cmp"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/rules"
	"github.com/tidaldb/tidal/daemon/query"
)

// This file finds pinned items and counts them. The ranking treats them like the items of an earlier page: it leaves them out,
// along with their groups, but still counts those that match. So pinning an item changes neither the order of the others nor
// which of them match. splice.go then puts them on the page.

// maxVariants limits the matches in the pinned items' groups that are read to count those groups once in each facet.
const maxVariants = 1000

// pin is a pinned item that exists, and that the request's token, user and exclusions allow.
type pin struct {
	query.Hit
	position int // from 1
}

// findPins looks up the wanted items for r, and keeps their order. It does not apply r's filter, which differs between the searches
// for disjunctive facets.
func (p *partSet) findPins(wanted []rules.Pin, r *query.SearchRequest) (pins []*pin, _ error) {
	if len(wanted) == 0 {
		return nil, nil
	}

	byID := filter.Condition{Attribute: filter.ID}
	for _, w := range wanted {
		byID.Values = append(byID.Values, w.ID)
	}
	found, err := p.aside(query.SearchRequest{
		Filter: filter.Filter{byID}, User: r.User, Without: r.Without, Limit: len(wanted), Snippets: r.Snippets,
	})
	if err != nil {
		return nil, err
	}

	for _, w := range wanted {
		if i := slices.IndexFunc(found.Hits, func(h query.Hit) bool { return h.ID == w.ID }); i >= 0 {
			x := &pin{Hit: found.Hits[i], position: w.Position}
			x.PinnedBy = w.Rule
			pins = append(pins, x)
		}
	}
	return pins, nil
}

// admitted returns the pins that satisfy f. Of several in one group, it keeps the first.
func (p *partSet) admitted(pins []*pin, f filter.Filter, distinct query.Distinct) (kept []*pin, _ error) {
	if len(pins) == 0 {
		return nil, nil
	}

	satisfies, hasGroup := f.Matcher(), map[string]bool{}
	for _, x := range pins {
		if err := p.turn.Step(); err != nil {
			return nil, err
		}
		if group := distinct.GroupOf(&x.Ranked); satisfies(x.ID, x.Attrs) && !hasGroup[group] {
			hasGroup[group] = true
			kept = append(kept, x)
		}
	}
	return kept, nil
}

// placed gives each of pins, which are in order of precedence, a position of its own. It returns them sorted by position.
func placed(pins []*pin) []*pin {
	wanted := make([]int, len(pins))
	for i, x := range pins {
		wanted[i] = x.position
	}
	for i, position := range rules.Positions(wanted) {
		pins[i].position = position
	}
	return slices.SortedFunc(slices.Values(pins), func(a, b *pin) int { return cmp.Compare(a.position, b.position) })
}

// searchCounting is like search, but also counts those of pins that satisfy r's filter and do not match its words or its vector.
// distinct is the whole request's, which a search for a disjunctive facet lacks. If r returns hits, the pins get their scores,
// highlights and explanations from it.
func (p *partSet) searchCounting(pins []*pin, distinct query.Distinct, r query.SearchRequest) (query.SearchResult, error) {
	pins, err := p.admitted(pins, r.Filter, distinct)
	if err != nil {
		return query.SearchResult{}, err
	}
	if len(pins) == 0 || !r.HasWords() && len(r.Vector) == 0 {
		return p.search(r)
	}

	unmatched, partial, err := p.unmatchedPins(pins, r)
	if err != nil {
		return query.SearchResult{}, err
	}
	if len(unmatched) == 0 {
		return p.search(r)
	}

	out, err := p.search(r.WithAllFacetValues())
	if err != nil {
		return out, err
	}
	out.Partial = max(out.Partial-partial, 0)

	var variants query.SearchResult
	if r.FacetGroups != "" && len(r.Facets) > 0 {
		variants, err = p.variantsOf(unmatched, r)
		if err != nil {
			return out, err
		}
	}
	if variants.Matches > len(variants.Hits) {
		out.Truncated.Add(api.TruncatedGroups)
	}

	err = out.Include(p.turn, &r, unmatched, variants.Hits)
	return out, err
}

// unmatchedPins returns the pinned items that do not fully match r, and how many of them match it partially.
func (p *partSet) unmatchedPins(pins []*pin, r query.SearchRequest) (unmatched []query.Hit, partial int, _ error) {
	byID := filter.Condition{Attribute: filter.ID}
	for _, x := range pins {
		byID.Values = append(byID.Values, x.ID)
	}
	narrowed := among(r, byID, len(pins))
	found, err := p.aside(narrowed)
	if err != nil {
		return nil, 0, err
	}

	for _, x := range pins {
		i := slices.IndexFunc(found.Hits, func(h query.Hit) bool { return h.ID == x.ID })
		if i < 0 || !found.IsMatch(&narrowed, &found.Hits[i]) {
			unmatched = append(unmatched, x.Hit)
		}
		if r.Limit == 0 {
			continue
		}

		x.Score = 0
		if i >= 0 {
			found.Hits[i].PinnedBy = x.PinnedBy
			x.Hit = found.Hits[i]
		}
	}
	return unmatched, found.Partial, nil
}

// variantsOf returns at least those matches of r that are in a group with one of pinned.
func (p *partSet) variantsOf(pinned []query.Hit, r query.SearchRequest) (query.SearchResult, error) {
	inGroups := r.FacetGroups.SameAs(pinned)
	if len(inGroups.Values) == 0 {
		return query.SearchResult{}, nil
	}

	narrowed := among(r, inGroups, maxVariants)
	narrowed.Highlight = nil
	narrowed.Snippets = nil
	narrowed.Explain = false

	found, err := p.aside(narrowed)
	found.DropPartial(&narrowed)
	return found, err
}

// among returns a search for a plain list of at least those results of r that satisfy c, of which there are at most limit. It
// relies on the rule that a filter never turns a partial match into a match.
func among(r query.SearchRequest, c filter.Condition, limit int) query.SearchRequest {
	narrowed := r.Plain()
	narrowed.OnlyMatches = true

	// A filter does change which items are nearest to a vector, so this takes the whole list.
	if len(r.Vector) > 0 {
		narrowed.Depth = r.ListDepth()
		narrowed.Limit = 2 * narrowed.Depth
		return narrowed
	}

	narrowed.Filter = append(slices.Clip(r.Filter), c)
	narrowed.Limit = limit
	narrowed.Personal = false
	return narrowed
}
