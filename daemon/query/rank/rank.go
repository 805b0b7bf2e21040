// Package rank is the third stage of a search or feed. It finds the top selected items by text relevance,
// popularity, personalization, attribute values, trend, vector similarity or distance, or by a combination of
// these. A Steering multiplies the scores by boosts and by the user's taste.
//
// Every order is total and is decided by integers or exact masses, so it is the same on every member. The top
// n items are always a prefix of the top n+1. An item's attributes are read only for phrase proximity or to
// break a tie.
package rank

import (
	"cmp"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query/selection"
)

// Window describes the part of a ranking that a page needs.
type Window struct {
	// Places is the number of top items needed, including any in Shown. None are needed if it is 0 or less.
	Places int
	// Skip is how many of them the caller discards. These need not be in order among themselves, nor have scores.
	Skip  int
	Shown selection.Shown
	// Cutoff is the result of CutoffOf when ranking a shard, or nil if it is not known yet.
	Cutoff *Standing
	// Steering applies to a sorted list, if its order has a score.
	Steering *Steering
}

// Ranking holds the top items in some order.
type Ranking struct {
	Entries []Entry
	// Total is at least the number of Entries. If it is more, the order has further items.
	Total int
	// Cut reports that a limit truncated the underlying order.
	Cut bool
	// ByText reports that the entries include full-text score components.
	ByText bool
	// Front is nil, unless a shard has ranked without Window.Cutoff although it may have contenders.
	Front *Front
}

// Numbers returns the entries' item numbers.
func (r Ranking) Numbers() []uint32 {
	numbers := make([]uint32, len(r.Entries))
	for i := range r.Entries {
		numbers[i] = r.Entries[i].Number
	}
	return numbers
}

// Entry is one item in a Ranking.
type Entry struct {
	Number uint32 // 0 if the item has no number
	ID     string // empty if not read yet
	Score  float64
	Mass   entity.Mass // in the orders that depend on it
	// Factors multiply Score, and no other field.
	Factors Factors

	Full  bool // The item contains all query words other than stop words.
	Leads bool // It is among the best matches, which precede the others.
	Words int  // its grade, in a sorted list; see selection.Relaxation
	// Text is the item's text score, and Proximity and Popularity are the bonuses added to it, all in
	// text.ScoreUnit.
	Text, Proximity, Popularity uint64

	Ranks Ranks         // in a fused order
	Trend *entity.Trend // in the order Trending
	Count int           // in the order Again: the days on which the user chose the item
	Seen  bool          // see Item.Seen

	rating uint64 // in a personalized feed: Score times recommend.One
}

// Item is a feed item with its attributes. Members exchange it as JSON, so its field names must not change.
type Item struct {
	ID      string  `json:"ID"`
	Score   float64 `json:"Score"`
	Version uint64  `json:"Version"` // index of the entry that wrote the item
	Created int64   `json:"Created"` // see entity.Item
	Attrs   []byte  `json:"Attrs"`   // a JSON object
	// Mass determines the order: merge feeds by it, not by Score.
	Mass entity.Mass `json:"Mass"`
	// Explanation breaks down the score in a personalized feed. It is nil unless requested.
	Explanation *Explanation `json:"Explanation"`
	// Factors multiply Score, and neither Mass nor the Explanation.
	Factors Factors `json:"Factors,omitzero"`
	// Seen reports that the user has interacted with the item. Only a shard's part of a personalized feed sets it.
	Seen bool `json:"Seen,omitempty"`
	// Distance is in metres, and is computed from Attrs by the member that received the request. It is nil if
	// there is no origin or the item has no location.
	Distance *float64 `json:"-"`
	// PinnedBy names the merchandising rule that has pinned the item, if any. Like Distance, it is never set by a shard.
	PinnedBy string `json:"-"`
}

// Precedence compares the items of a popularity feed by descending mass, then ascending id. See Steering for
// how factors apply.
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
