package rank

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/index/postings/list"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/interpret"
	"github.com/tidaldb/tidal/daemon/query/selection"
)

// spareScored is how many items Score examines beyond the window. It usually covers all items that tie for the best
// score, and ByRelevance needs at least popularText.
const spareScored = 200

// Scores holds a query's top-scoring items, which determine the matches when no item contains all words.
type Scores struct {
	Best  selection.Best
	first []list.Scored // nil, or as many as ByRelevance needs, so that no item is scored twice
}

// Score scores the items in t for the multi-word query q. Neither may include anticipated terms. If w is
// zero, only Scores.Best is computed.
func Score(index *corpus.Index, q *interpret.Query, t selection.Tiers, w Window) (s Scores) {
	if !t.All.IsEmpty() {
		return Scores{Best: selection.BestOfComplete(q)}
	}

	// Stop words must not affect the best item, so if there are any, these scores cannot be reused for
	// ranking.
	counting := &interpret.Query{Words: slices.DeleteFunc(slices.Clone(q.Words), func(w interpret.Word) bool { return w.Small })}
	hasSmall, limit := len(counting.Words) < len(q.Words), spareScored
	if !hasSmall {
		limit += max(w.Places, 0)
	}
	scored := topOf(index, counting, t, t.Any, limit)
	if !hasSmall && w.Places > 0 {
		s.first = scored
	}

	for len(scored) > 0 && scored[0].Score >= s.Best.Score {
		known := len(s.Best.Words)
		s.Best.Add(bestOf(q, scored))
		allTied := len(scored) == limit && scored[limit-1].Score == s.Best.Score
		if !allTied || len(s.Best.Words) == known {
			break
		}

		// Further items may have the same score for other words, and a shard would list them.
		rest := index.NewSet()
		rest.SetDifference(t.Any, s.Best.Having(index.Corpus, q, t.Any))
		scored = topOf(index, counting, t, rest, limit)
	}
	return s
}

// bestOf describes the items that tie for first place in scored, which must be sorted.
func bestOf(q *interpret.Query, scored []list.Scored) (best selection.Best) {
	for _, x := range scored {
		if x.Score < best.Score {
			break
		}

		var words selection.WordSet
		for i, w := range q.Words {
			if !w.Small && w.Postings.Score(x.Number) > 0 {
				words |= 1 << i
			}
		}
		if !slices.Contains(best.Words, words) {
			best.Add(selection.Best{Score: x.Score, Words: []selection.WordSet{words}})
		}
	}
	return best
}
