package rank

import (
	"iter"

	"github.com/tidaldb/tidal/daemon/panel"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/interpret"
	"github.com/tidaldb/tidal/daemon/recommend"
	"github.com/tidaldb/tidal/daemon/text"
)

// These factors compete: votes help where users want something new, as with films, and interests help where they
// repeat their choices, as in a shop. testenv/rank measures both, and leaves little room in either direction.
const (
	// freshVotePercent is the amount that the highest collaborative filtering score adds to an item's factor in a
	// personalized search, in percent, if all the interests behind the votes are from the last day. Votes predict
	// much less on a later visit, so the amount falls to staleVotePercent as those interests age.
	freshVotePercent = 550
	staleVotePercent = 300
	// formerVotePercent replaces both until ident.CapRanking is active.
	formerVotePercent = 400

	// recentInterestFactor is for the user's latest recommend.MaxGiven interests and any others from the same
	// moment, such as the rest of an order. olderInterestFactor is for all their earlier interests.
	recentInterestFactor = 3
	olderInterestFactor  = 2

	// MaxPersonalFactor is the factor for an exact match with the maximum number of votes.
	MaxPersonalFactor = (1 + freshVotePercent/100.0) * (1 + freshVotePercent/100.0)

	maxVotes = recommend.One
)

// Taste personalizes a search with a user's interests and their neighbours' votes. A nil Taste has no effect.
type Taste struct {
	affinity *Affinity
	percent  uint64 // what the highest vote adds to a factor
	// own holds the items that the user has seen. The neighbours were chosen because they share these items,
	// so their votes for them carry no information.
	own       text.Set
	interests text.Set // the subset of own that the user showed interest in
	recent    text.Set // the subset of interests that gets recentInterestFactor
	exact     text.Set // nil unless the query is a title or an id
}

// History holds a user's items.
type History struct {
	Items []uint32 // by number
	// BoostsInterests selects the rules of ident.CapRanking. Without it, Interests must be empty.
	BoostsInterests bool
	Interests       []panel.Given
}

// TasteOf returns the Taste for query q, given a user's affinity and history.
func TasteOf(index *corpus.Index, q *interpret.Query, affinity *Affinity, history History) (*Taste, error) {
	t := &Taste{affinity: affinity, percent: formerVotePercent, own: index.NewSet(), interests: index.NewSet(), recent: index.NewSet()}
	if history.BoostsInterests {
		t.percent = affinity.votePercent()
	}

	for _, number := range history.Items {
		t.own.Add(number)
	}
	for _, interest := range history.Interests {
		t.interests.Add(interest.Number)
		if interest.At >= affinity.since {
			t.recent.Add(interest.Number)
		}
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

// votePercent interpolates between staleVotePercent and freshVotePercent by the share of fresh interests.
func (a *Affinity) votePercent() uint64 {
	return uint64(staleVotePercent + (freshVotePercent-staleVotePercent)*a.fresh/max(a.given, 1))
}

// exactFactor returns the extra factor for the items whose title or id was typed. It equals the highest factor of
// any other item, so they keep their lead.
func (t *Taste) exactFactor() float64 { return float64(t.asExact(recommend.One)) / recommend.One }

// asExact multiplies points by exactFactor. Like recommend.One, points are fixed-point, so that all members agree.
func (t *Taste) asExact(points uint64) uint64 { return points * (100 + t.percent) / 100 }

// pointsFor returns the factor for an item with the given votes, in units of 1/recommend.One.
func (t *Taste) pointsFor(votes uint64) uint64 { return recommend.One + votes*t.percent/100 }

// factorOf returns Factors.Personal of an item.
func (t *Taste) factorOf(number uint32) float64 {
	if t == nil {
		return 0
	}

	points := uint64(recommend.One)
	isInterest := t.interests.Has(number)
	switch {
	case t.recent.Has(number):
		points *= recentInterestFactor
	case isInterest:
		points *= olderInterestFactor
	case !t.own.Has(number):
		points = t.pointsFor(t.affinity.liked.Find(number).Score)
	}

	if t.exact.Has(number) {
		points = t.asExact(points)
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

	points := t.pointsFor(votes)
	if t.exact != nil {
		points = t.asExact(points)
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
