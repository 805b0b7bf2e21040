package rank

import (
	"cmp"
	"slices"
)

// This file implements the ranking of members without ident.CapAnalyses, in which phrase proximity only
// breaks ties. All members must use it as long as such a member might serve the next page.

// maxTied is the maximum number of tied items that are ordered by phrase proximity. The index stores no
// positions, so each one costs a read.
const maxTied = 200

// withTiesBroken returns at least the top candidates for w, with ties broken by phrase proximity.
func (r *relevance) withTiesBroken(scores Scores, w Window) ([]candidate, error) {
	// A tie that crosses the last place needs the items after it. It is rare, and raising them costs more than finding them.
	byText := r.bestByText(w.Places+maxTied, scores.first)
	best := r.withPopularity(byText, w.Places+1)
	if len(best) > w.Places && r.tied(best[w.Places-1], best[w.Places]) {
		best = r.withPopularity(byText, w.Places+maxTied)
	}
	return best, r.breakTies(best, w)
}

// tied reports whether only the order of their words can tell two candidates apart.
func (r *relevance) tied(a, b candidate) bool {
	return a.leads == b.leads && a.score == b.score && r.found.Several.Has(a.number) && r.found.Several.Has(b.number)
}

// breakTies sorts tied candidates by descending candidate.order, where that affects w. A shard also measures
// untied candidates, because they may tie with an item in another shard.
func (r *relevance) breakTies(candidates []candidate, w Window) error {
	unshown := func(c candidate) bool { return w.Shown.Len() == 0 || !w.Shown.Has(r.index.Columns.ID(c.number)) }

	for from, to := 0, 0; from < min(w.Places, len(candidates)); from = to {
		to++
		for to < len(candidates) && r.tied(candidates[from], candidates[to]) {
			to++
		}
		group := candidates[from:min(to, from+maxTied)]
		hasRival := len(group) > 1 || r.index.Shards != nil
		if to <= w.Skip || !hasRival || !r.found.Several.Has(group[0].number) || !slices.ContainsFunc(group, unshown) {
			continue
		}

		if err := r.orderGroup(group, w.Places-from); err != nil {
			return err
		}
	}
	return nil
}

// orderGroup sorts a group of tied candidates, of which only the first places matter.
func (r *relevance) orderGroup(group []candidate, places int) error {
	// No later candidate can pass those whose order is perfect.
	every := everyPair(len(r.words))
	for i := 0; i < len(group) && places > 0; i++ {
		found, err := r.measure(group[i].number, every)
		if err != nil {
			return err
		}
		group[i].order = uint8(found.later.count() + found.next.count())
		if found.next == every {
			places--
		}
	}
	slices.SortStableFunc(group, func(a, b candidate) int { return cmp.Compare(b.order, a.order) })
	return nil
}
