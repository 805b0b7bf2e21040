// Package rank is the third stage of a search or a feed. It puts the first of the selected items in order: by the relevance of their
// texts, by their signals, for a user, by their attributes, by their trends, by their embeddings,
// by their distances, or by several of these together.
// A Steering multiplies the scores of any of these orders by boosts, and by the taste of a user.
//
// Every order is total, and is decided by whole numbers or exact masses, so it is the same on every member. The first n items of an order
// are the beginning of its first n+1. It reads the attributes of an item only for the order of its words, or to break a tie.
//
// Callers: query, and present for the Ranking.
package rank

import (
	"cmp"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/query/selection"
)

// Window says how much of an order a page needs.
type Window struct {
	// Places is how many of the first items are needed, including those that were Shown; 0 or less: none.
	Places int
	// Skip is how many of them the caller discards. These need not be in order among themselves, nor have scores.
	Skip  int
	Shown selection.Shown
	// Cutoff is the result of CutoffOf, if the index is that of a shard; nil: it is not known.
	Cutoff *Standing
	// Steering applies to a sorted list, if its order has a score.
	Steering *Steering
}

// Ranking is the first items of an order.
type Ranking struct {
	Entries []Entry
	// Total is at least the number of Entries. If it is more, the order has further items.
	Total int
	// Cut reports that a limit has cut the order itself.
	Cut bool
	// ByText reports that the entries have the parts of a score by text.
	ByText bool
	// Front is nil, unless a shard has ranked without Window.Cutoff although it may have contenders.
	Front *Front
}

// Numbers returns those of the entries.
func (r Ranking) Numbers() []uint32 {
	numbers := make([]uint32, len(r.Entries))
	for i := range r.Entries {
		numbers[i] = r.Entries[i].Number
	}
	return numbers
}

// Entry is an item at its place.
type Entry struct {
	Number uint32 // 0: the item has none
	ID     string // empty: not read yet
	Score  float64
	Mass   entity.Mass // in the orders that depend on it
	// Factors multiply Score, and no other field.
	Factors Factors

	Full  bool  // The item has all words of the text that are not small.
	Leads bool  // It is among the best matches, which precede the others.
	Words int   // its grade, in a sorted list; see selection.Relaxation
	Order uint8 // how well it has the order of the words, if that only breaks ties; 0 also if it was not measured
	// Text is the score of the item's words, Proximity what their order adds, and Popularity what its signals add, all in text.ScoreUnit.
	Text, Proximity, Popularity uint64

	Ranks Ranks         // in a fused order
	Trend *entity.Trend // in the order Trending

	rating uint64 // in a personal feed: Score times recommend.One
}

// Item is an item of a feed, with its attributes. Members exchange it as JSON, so the names of its fields never change.
type Item struct {
	ID      string  `json:"ID"`
	Score   float64 `json:"Score"`
	Version uint64  `json:"Version"` // index of the entry that wrote the item
	Created uint64  `json:"Created"` // index of the entry that created it
	Attrs   []byte  `json:"Attrs"`   // a JSON object
	// Mass determines the order: merge feeds by it, not by Score.
	Mass entity.Mass `json:"Mass"`
	// Explanation says how the score of a personal feed came about; nil if the request does not ask for it.
	Explanation *Explanation `json:"Explanation"`
	// Factors multiply Score, and neither Mass nor the Explanation.
	Factors Factors `json:"Factors,omitzero"`
	// Distance is in metres. The member that was asked computes it from Attrs; nil: there is no origin, or the item has no place.
	Distance *float64 `json:"-"`
}

// Precedence orders a feed whose order is that of the signals: by falling mass, then by rising id. See Steering for the factors.
func Precedence(x, y Item) int {
	if x.Factors != y.Factors {
		if order := cmp.Or(y.SteeredMass().Compare(x.SteeredMass()), x.Factors.Compare(y.Factors)); order != 0 {
			return order
		}
	}
	if x.Mass != y.Mass {
		return y.Mass.Compare(x.Mass)
	}
	return cmp.Compare(x.ID, y.ID)
}
