package rank

import (
	"iter"

	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/interpret"
	"github.com/tidaldb/tidal/daemon/recommend"
	"github.com/tidaldb/tidal/daemon/text"
)

const (
	// tasteWeight is the amount that the highest collaborative filtering score adds to an item's factor in a
	// personalized search.
	tasteWeight = 4
	// exactFactor is for the items whose title or id was typed. It equals the highest factor of any other item, so they keep their lead.
	exactFactor = 1 + tasteWeight
	// MaxPersonalFactor is the factor for an exact match with the maximum number of votes.
	MaxPersonalFactor = exactFactor * (1 + tasteWeight)

	maxVotes = recommend.One
)

// Taste personalizes a search with the votes of a user's neighbours. A nil Taste has no effect.
type Taste struct {
	affinity *Affinity
	// own holds the items that the user has seen. The neighbours were chosen because they share these items,
	// so their votes for them carry no information.
	own   text.Set
	exact text.Set // nil unless the query is a title or an id
}

// TasteOf returns the Taste for query q, given a user's affinity and the numbers of their own items.
func TasteOf(index *corpus.Index, q *interpret.Query, affinity *Affinity, own []uint32) (*Taste, error) {
	t := &Taste{affinity: affinity, own: index.NewSet()}
	for _, number := range own {
		t.own.Add(number)
	}

	for _, w := range q.Words {
		for i := range w.Matches {
			if !w.Matches[i].IsIdentifier() {
				continue
			}
			items, err := w.Matches[i].Postings(index)
			if err != nil {
				return nil, err
			}
			if t.exact == nil {
				t.exact = index.NewSet()
			}
			items.AddTo(t.exact)
		}
	}
	return t, nil
}

// factorOf returns Factors.Personal of an item.
func (t *Taste) factorOf(number uint32) float64 {
	if t == nil {
		return 0
	}

	points := uint64(recommend.One)
	if !t.own.Has(number) {
		points += tasteWeight * t.affinity.liked.Find(number).Score
	}
	if t.exact.Has(number) {
		points *= exactFactor
	} else {
		points = t.affinity.disliked.Lower(number, points)
	}
	return float64(points) / recommend.One
}

// ceiling returns the highest factor that an item with the given votes can have, or 0 if t is nil.
func (t *Taste) ceiling(votes uint64) float64 {
	if t == nil {
		return 0
	}

	points := recommend.One + tasteWeight*votes
	if t.exact != nil {
		points *= exactFactor
	}
	return float64(points) / recommend.One
}

// liked iterates over the items with votes, best first, with an upper bound on the factor of that item and
// all later ones.
func (t *Taste) liked() iter.Seq2[uint32, float64] {
	return func(yield func(uint32, float64) bool) {
		if t == nil {
			return
		}
		for x := range t.affinity.liked.All() {
			if !yield(x.Number, t.ceiling(x.Score)) {
				return
			}
		}
	}
}

// HasNeighbours reports whether similar users voted for or against any item.
func (a *Affinity) HasNeighbours() bool { return a.liked.Len()+a.disliked.Len() > 0 }
