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
	freshVotePercent = 600
	staleVotePercent = 300
	// undiscountedVotePercent replaces freshVotePercent until ident.CapRepeats makes weak votes count less.
	undiscountedVotePercent = 550
	// formerVotePercent replaces both until ident.CapRanking is active.
	formerVotePercent = 400

	// recentInterestFactor is for the user's latest recommend.MaxGiven interests and any others from the same
	// moment, such as the rest of an order. olderInterestFactor is for all their earlier interests. Neither applies
	// once the user has repeated a choice. Each interest then counts as the highest vote, times its count.
	recentInterestFactor = 3
	olderInterestFactor  = 2
)

// MaxPersonalFactor returns an upper bound on the factors of a user whose choices have counts of at most highestCount.
// It is that of an exact match that would have the highest factor anyway.
func MaxPersonalFactor(highestCount int) float64 {
	highest := (1 + freshVotePercent/100.0) * float64(max(highestCount, 1))
	return highest * highest
}

// Taste personalizes a search with a user's interests and their neighbours' votes. A nil Taste has no effect.
type Taste struct {
	affinity *Affinity
	percent  uint64 // what the highest vote adds to a factor
	// highestCount is at least 1. If it is more, the user has repeated a choice.
	highestCount uint64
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
	Items []uint32 // by number
	// BoostsInterests selects the rules of ident.CapRanking. Without it, Interests must be empty.
	BoostsInterests bool
	Interests       []panel.Choice
	// DiscountsWeakVotes is as in corpus.Rules.
	DiscountsWeakVotes bool
	// HighestCount is the highest count of the user's interests in any shard.
	HighestCount int
}

// TasteOf returns the Taste for query q, given a user's affinity and history.
func TasteOf(index *corpus.Index, q *interpret.Query, affinity *Affinity, history History) (*Taste, error) {
	t := &Taste{affinity: affinity, percent: formerVotePercent, own: index.NewSet(), interests: index.NewSet(), recent: index.NewSet()}
	if history.BoostsInterests {
		t.percent = affinity.votePercent(history.DiscountsWeakVotes)
	}

	// A shard may have applied more signals since it reported its highest count.
	t.highestCount = uint64(max(history.HighestCount, panel.HighestCount(history.Interests), 1))
	t.counts = map[uint32]int{}

	for _, number := range history.Items {
		t.own.Add(number)
	}
	for _, interest := range history.Interests {
		t.interests.Add(interest.Number)
		if interest.At >= affinity.since {
			t.recent.Add(interest.Number)
		}
		if count := interest.Count(); count > 1 {
			t.counts[interest.Number] = count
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
func (a *Affinity) votePercent(isDiscounted bool) uint64 {
	fresh := undiscountedVotePercent
	if isDiscounted {
		fresh = freshVotePercent
	}
	return uint64(staleVotePercent + (fresh-staleVotePercent)*a.fresh/max(a.given, 1))
}

// exactFactor returns the extra factor for the items whose title or id was typed. It equals the highest factor of
// any other item, so they keep their lead.
func (t *Taste) exactFactor() float64 { return float64(t.asExact(recommend.One)) / recommend.One }

// asExact multiplies points by exactFactor. Like recommend.One, points are fixed-point, so that all members agree.
func (t *Taste) asExact(points uint64) uint64 {
	return points * (100 + t.percent) / 100 * t.highestCount
}

// pointsFor returns the factor for an item with the given votes, in units of 1/recommend.One.
func (t *Taste) pointsFor(votes uint64) uint64 { return recommend.One + votes*t.percent/100 }

// factorOf returns Factors.Personal and Factors.Count of an item.
func (t *Taste) factorOf(number uint32) (factor float64, count int) {
	if t == nil {
		return 0, 0
	}

	points := uint64(recommend.One)
	isInterest := t.interests.Has(number)
	switch {
	case isInterest && t.highestCount > 1:
		count = t.counts[number]
		points = t.pointsFor(recommend.One) * uint64(max(count, 1))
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
	return float64(points) / recommend.One, count
}

// highest returns the highest factor that any item can have, or 0 if t is nil.
func (t *Taste) highest() float64 {
	if t == nil {
		return 0
	}
	return t.atMost(t.pointsFor(recommend.One) * t.highestCount)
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
