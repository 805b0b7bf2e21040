package query

import (
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/present"
	"github.com/tidaldb/tidal/daemon/query/rank"
)

// grouping applies a request's Distinct between the ranking and the page. A nil grouping leaves rankings unchanged.
type grouping struct {
	collapser present.Collapser
	// cut reports that the last ranking has too few groups because the walk reached its limit.
	cut bool
}

// groupingOf returns the grouping for a request, or nil if d is empty. With a grouping, shown holds groups rather than
// items, so it takes them over from the request.
func groupingOf(c *corpus.Corpus, d Distinct, shown *Shown) *grouping {
	if d == "" {
		return nil
	}

	g := &grouping{collapser: present.Collapser{Corpus: c, Distinct: d, Shown: *shown}}
	*shown = Shown{}
	return g
}

// over returns the order of the groups, given first, the order of the items. ranked returns a superset of those items.
func (g *grouping) over(first func(limit int) (rank.Ranking, error), ranked func() text.Set) func(limit int) (rank.Ranking, error) {
	if g == nil {
		return first
	}

	g.collapser.Ranked = ranked
	return func(limit int) (ranking rank.Ranking, err error) {
		ranking, g.cut, err = g.collapser.First(limit, first)
		return ranking, err
	}
}

// namesOf returns the name of each entry's group. Without a grouping it is the entry's id, which must have been read.
func (g *grouping) namesOf(entries []rank.Entry) ([]string, error) {
	names := make([]string, len(entries))
	for i := range entries {
		if g == nil {
			names[i] = entries[i].ID
			continue
		}

		name, err := g.collapser.GroupOf(&entries[i])
		if err != nil {
			return nil, err
		}
		names[i] = name
	}
	return names, nil
}

// within returns the groups in a list that was computed to its full length.
func (g *grouping) within(list rank.Ranking) (rank.Ranking, error) {
	if g == nil {
		return list, nil
	}

	// No list is as long as the walk's limit, so the first round is the only one.
	whole := func(int) (rank.Ranking, error) { return list, nil }
	return g.over(whole, nil)(len(list.Entries) + 1)
}

// isCut reports whether the last ranking has too few groups.
func (g *grouping) isCut() bool { return g != nil && g.cut }

// DistinctItems returns the first of items in each group, except for the groups in shown. If d is empty, each item is
// its own group.
func DistinctItems(d Distinct, shown Shown, items []Ranked) []Ranked {
	return present.Collapse(d, shown, items, func(item *Ranked) *Ranked { return item })
}

// DistinctHits is DistinctItems for hits.
func DistinctHits(d Distinct, shown Shown, hits []Hit) []Hit {
	return present.Collapse(d, shown, hits, func(hit *Hit) *Ranked { return &hit.Ranked })
}
