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
	tasteWeight = 6
	// formerTasteWeight replaces tasteWeight until ident.CapRanking is active.
	formerTasteWeight = 4
	// interestPoints is the factor for the user's own interests, in units of 1/recommend.One. A higher factor
	// helps where users repeat their choices, as in a shop, but hurts where they do not, as with films.
	interestPoints = 2.5 * recommend.One
	// MaxPersonalFactor is the factor for an exact match with the maximum number of votes.
	MaxPersonalFactor = (1 + tasteWeight) * (1 + tasteWeight)

	maxVotes = recommend.One
)

// Taste personalizes a search with a user's interests and their neighbours' votes. A nil Taste has no effect.
type Taste struct {
	affinity *Affinity
	weight   uint64 // tasteWeight or formerTasteWeight
	// own holds the items that the user has seen. The neighbours were chosen because they share these items,
	// so their votes for them carry no information.
	own       text.Set
	interests text.Set // the subset of own that gets interestPoints
	exact     text.Set // nil unless the query is a title or an id
}

// History holds the numbers of a user's items.
type History struct {
	Items []uint32
	// BoostsInterests selects the rules of ident.CapRanking. Without it, Interests must be empty.
	BoostsInterests bool
	Interests       []uint32
}

// TasteOf returns the Taste for query q, given a user's affinity and history.
func TasteOf(index *corpus.Index, q *interpret.Query, affinity *Affinity, history History) (*Taste, error) {
	t := &Taste{affinity: affinity, weight: formerTasteWeight, own: index.NewSet(), interests: index.NewSet()}
	if history.BoostsInterests {
		t.weight = tasteWeight
	}
	for _, number := range history.Items {
		t.own.Add(number)
	}
	for _, number := range history.Interests {
		t.interests.Add(number)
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

// exactFactor returns the extra factor for the items whose title or id was typed. It equals the highest factor of
// any other item, so they keep their lead.
func (t *Taste) exactFactor() uint64 { return 1 + t.weight }

// factorOf returns Factors.Personal of an item.
func (t *Taste) factorOf(number uint32) float64 {
	if t == nil {
		return 0
	}

	points := uint64(recommend.One)
	isInterest := t.interests.Has(number)
	if isInterest {
		points = interestPoints
	} else if !t.own.Has(number) {
		points += t.weight * t.affinity.liked.Find(number).Score
	}

	if t.exact.Has(number) {
		points *= t.exactFactor()
	} else if !isInterest { // The user's own choice outweighs any similarity to their dislikes.
		points = t.affinity.disliked.Lower(number, points)
	}
	return float64(points) / recommend.One
}

// ceiling returns the highest factor that an item with the given votes can have, or 0 if t is nil. The
// user's interests are only covered by the ceiling for maxVotes.
func (t *Taste) ceiling(votes uint64) float64 {
	if t == nil {
		return 0
	}

	points := recommend.One + t.weight*votes
	if t.exact != nil {
		points *= t.exactFactor()
	}
	return float64(points) / recommend.One
}

// liked iterates over the user's interests and then the items with votes, best first. Each comes with an upper
// bound on the factor of that item and all later ones. An item may appear twice.
func (t *Taste) liked() iter.Seq2[uint32, float64] {
	return func(yield func(uint32, float64) bool) {
		if t == nil {
			return
		}
		for number := range t.interests.All() {
			if !yield(number, t.ceiling(maxVotes)) {
				return
			}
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
