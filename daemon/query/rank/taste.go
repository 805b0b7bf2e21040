package rank

import (
	"iter"

	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/interpret"
	"github.com/tidaldb/tidal/daemon/recommend"
	"github.com/tidaldb/tidal/daemon/text"
)

const (
	// tasteWeight is what the highest personal part of a feed adds to the factor of an item in a search.
	tasteWeight = 4
	// exactFactor is for the items whose title or id was typed. It equals the highest factor of any other item, so they keep their lead.
	exactFactor = 1 + tasteWeight
	// MaxPersonalFactor is that of an exact item with the most votes.
	MaxPersonalFactor = exactFactor * (1 + tasteWeight)

	maxVotes = recommend.One
)

// Taste makes a search personal. It has what the neighbours of a user say about each item. A nil Taste says nothing.
type Taste struct {
	affinity *Affinity
	// own has the items that the user has seen. The neighbours were chosen for having them, so their votes say nothing new.
	own   text.Set
	exact text.Set // nil: the text is no title and no id
}

// TasteOf returns the Taste of a user with an affinity and their own items, for a query. Errors: those of the store.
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

// ceiling returns the highest factor of an item with at most so many votes; 0 for a nil Taste.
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

// liked iterates over the items with votes, the best one first, with a factor that neither it nor a later one exceeds.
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

// HasNeighbours reports whether similar users say anything for or against any item.
func (a *Affinity) HasNeighbours() bool { return a.liked.Len()+a.disliked.Len() > 0 }
