package rank

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/selection"
)

// This file applies boosts to lists with a bounded number of candidates: vector search, collaborative
// filtering and "more like this". The candidates include the top items for each combination of boosts that
// can reach the page.

// Nearest is like Neighbourhood.Nearest, but applies s's factors. n must be the result of Around for selected
// and depth. A Taste only reorders the list.
func (s *Steering) Nearest(n Neighbourhood, selected *selection.Selection, depth, few int) (Ranking, error) {
	// With this much oversampling, a mild boost can rarely lift any further item onto the page.
	const cosinesPerPlace = 3

	if s == nil {
		return n.Nearest(few)
	}
	if few == 0 || s.taste != nil {
		few = depth
	}
	plain, err := n.Nearest(cosinesPerPlace * few)
	if err != nil {
		return Ranking{}, err
	}

	list := boostedList{selected, func(part *selection.Selection) (Ranking, error) {
		own, err := Around(n.corpus, part, n.vector, depth)
		if err != nil {
			return Ranking{}, err
		}
		return own.Nearest(few)
	}}
	entries, err := list.first(s.boosts, plain.Entries, n.More, min(few, depth))
	if s.taste != nil {
		for i := range entries {
			x := &entries[i]
			x.Factors.Personal, x.Factors.Count = s.taste.factorOf(x.Number, x.Factors.Boost)
			x.Score = multiplied(x.Score, x.Factors.Personal)
		}
		slices.SortFunc(entries, compareSteered)
	}
	return Ranking{Entries: entries, Total: len(entries), Cut: n.More}, err
}

// ByUsers is like the ByUsers function, but applies s's boosts.
func (s *Steering) ByUsers(c *corpus.Corpus, selected *selection.Selection, affinity *Affinity, limit int) (Ranking, error) {
	if s == nil {
		return ByUsers(c, selected, affinity, limit)
	}

	list := boostedList{selected, func(part *selection.Selection) (Ranking, error) { return ByUsers(c, part, affinity, limit) }}
	entries, err := list.whole(s.boosts, limit)
	return Ranking{Entries: entries, Total: len(entries)}, err
}

// ByLikeWords is like the ByLikeWords function, but applies s's boosts.
func (s *Steering) ByLikeWords(index *corpus.Index, selected *selection.Selection, words []AlikeWord, limit int) (Ranking, error) {
	if s == nil {
		return ByLikeWords(index, selected, words, limit)
	}

	alike, err := findAlike(index, selected, words)
	if err != nil {
		return Ranking{}, err
	}
	list := boostedList{selection.Exactly(index.Corpus, alike.items), func(part *selection.Selection) (Ranking, error) {
		return alike.best(part.Set(), limit), nil
	}}
	entries, err := list.whole(s.boosts, limit)
	return Ranking{Entries: entries, Total: len(entries), ByText: true}, err
}

// steeredScorer multiplies the scores of a sorted list that has the score as a key.
type steeredScorer struct {
	scorer
	*Steering
}

// scorerFor wraps scores to apply s's factors if the score is one of keys.
func (s *Steering) scorerFor(keys Sort, scores scorer) scorer {
	if s == nil || !keys.HasScore() {
		return scores
	}
	return steeredScorer{scores, s}
}

func (s steeredScorer) key(item *sortable) {
	x := s.entry(item.number)
	item.relevance, item.factor = x.Score, x.Factors.Product()
	item.signals = multipliedMass(x.Mass, item.factor)
}

func (s steeredScorer) entry(number uint32) Entry {
	x := s.scorer.entry(number)
	x.Factors = s.factorsOf(number)
	x.Score *= x.Factors.Product()
	if signals, ok := s.scorer.(signalScorer); ok { // The score must rise with the product that breaks its ties.
		x.Score = signals.corpus.Schema.Score(multipliedMass(x.Mass, x.Factors.Product()), signals.now)
	}
	return x
}
