package rank

import (
	"cmp"
	"slices"
)

// This file has the order of members without ident.CapAnalyses, in which the order of the words only breaks ties. All members must agree
// on it while one of them may serve the next page.

// maxTied is how many items with one score are ordered by the order of their words. The index has no positions, so they are read.
const maxTied = 200

// withTiesBroken returns the first candidates of a window, and maybe further ones. Errors: those of the store.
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

// breakTies orders tied candidates by falling candidate.order, as far as that decides the window. A shard also measures the candidates
// without a tie, because another shard may have one.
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

// orderGroup sorts tied candidates, of which only so many places matter.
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
