package rank

import (
	"iter"

	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/interpret"
	"github.com/tidaldb/tidal/daemon/query/panel"
	"github.com/tidaldb/tidal/daemon/query/recommend"
)

// These factors compete: votes help where users want something new, as with films, and interests help where they
// repeat their choices, as in a shop. testenv/rank measures both, and leaves little room in either direction.
const (
	// freshVotePercent is the amount that the highest collaborative filtering score adds to an item's factor in a
	// personalized search, in percent, if all the interests behind the votes are from the last day. Votes predict
	// much less on a later visit, so the amount falls to staleVotePercent as those interests age.
	freshVotePercent = 600
	staleVotePercent = 300

	// recentInterestFactor is for the user's latest recommend.MaxGiven interests and any others from the same
	// moment, such as the rest of an order. olderInterestFactor is for all their earlier interests.
	recentInterestFactor = 3
	olderInterestFactor  = 2
	// habitFactor is the limit that the factor of a repeated interest approaches, starting from recentInterestFactor.
	// It is twice the factor of the highest vote, because popularity can double the score of a competing item.
	habitFactor = 2 * (1 + freshVotePercent/100)
)

const (
	// exactFactor is the extra factor for the items whose title or id was typed. No other item has a higher factor, so
	// they keep their lead. It does not depend on the user's counts, which are spread over the shards.
	exactFactor = habitFactor
	// exactPoints is exactFactor in units of 1/recommend.One.
	exactPoints = exactFactor * recommend.One
)

// MaxPersonalFactor is an upper bound on all personal factors. It is that of an exact match that would have the highest
// factor anyway.
const MaxPersonalFactor = habitFactor * habitFactor

// Taste personalizes a search with a user's interests and their neighbours' votes. A nil Taste has no effect.
type Taste struct {
	affinity *Affinity
	percent  uint64 // what the highest vote adds to a factor
	// interestPoints bounds the points of the interests in this store.
	interestPoints uint64
	// own holds the items that the user has seen. The neighbours were chosen because they share these items,
	// so their votes for them carry no information.
	own       text.Set
	interests text.Set       // the subset of own that the user showed interest in
	recent    text.Set       // the subset of interests that gets recentInterestFactor
	exact     text.Set       // nil unless the query is a title or an id
	counts    map[uint32]int // of the interests that were repeated
}

// History holds a user's items.
type History struct {
	Items     []uint32 // by number
	Interests []panel.Choice
}

// TasteOf returns the Taste for query q, given a user's affinity and history.
func TasteOf(index *corpus.Index, q *interpret.Query, affinity *Affinity, history History) (*Taste, error) {
	t := &Taste{affinity: affinity, percent: affinity.votePercent(), own: index.NewSet(), interests: index.NewSet(), recent: index.NewSet()}

	t.counts = repeatedCounts(history.Interests)
	t.interestPoints = t.pointsFor(recommend.One)
	for _, count := range t.counts {
		t.interestPoints = max(t.interestPoints, repeatPoints(count))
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

// repeatPoints returns the factor for an item that the user chose on count days. Points are in units of
// 1/recommend.One, so that all members agree on them.
func repeatPoints(count int) uint64 {
	return recentInterestFactor*recommend.One + repeatLift(count, (habitFactor-recentInterestFactor)*recommend.One)
}

// pointsFor returns the factor for an item with the given votes, in units of 1/recommend.One.
func (t *Taste) pointsFor(votes uint64) uint64 { return recommend.One + votes*t.percent/100 }

// factorOf returns Factors.Personal and Factors.Count of an item with the given Factors.Boost.
func (t *Taste) factorOf(number uint32, boost float64) (factor float64, count int) {
	if t == nil {
		return 0, 0
	}

	points := uint64(recommend.One)
	isInterest := t.interests.Has(number)
	count = t.counts[number]
	switch {
	case count > 1:
		points = repeatPoints(count)
	case t.recent.Has(number):
		points *= recentInterestFactor
	case isInterest:
		points *= olderInterestFactor
	case !t.own.Has(number):
		points = t.pointsFor(t.affinity.liked.Find(number).Score)
	}
	points = recommend.One + weakened(points-recommend.One, boost)

	if t.exact.Has(number) {
		exact := recommend.One + weakened(exactPoints-recommend.One, boost)
		points = points * exact / recommend.One
	} else if !isInterest { // The user's own choice outweighs any similarity to their dislikes.
		points = t.affinity.disliked.Lower(number, points)
	}
	return float64(points) / recommend.One, count
}

// highest returns the highest factor that any item can have, or 0 if t is nil.
func (t *Taste) highest() float64 {
	if t == nil {
		return 0
	}
	return t.atMost(t.interestPoints)
}

// ceiling returns the highest factor that an item with the given votes can have, unless it is one of the user's
// interests. It is 0 if t is nil.
func (t *Taste) ceiling(votes uint64) float64 {
	if t == nil {
		return 0
	}
	return t.atMost(t.pointsFor(votes))
}

// atMost returns the factor for points, assuming that their item is an exact match if the query has any.
func (t *Taste) atMost(points uint64) float64 {
	if t.exact != nil {
		points = points * exactPoints / recommend.One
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
			if !yield(number, t.highest()) {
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
