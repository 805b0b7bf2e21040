package rank

import (
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/panel"
	"github.com/tidaldb/tidal/daemon/query/recommend"
)

// Explanation breaks down an item's score in a personalized feed. The score is Personal + Popularity, before
// any Factors. Members exchange it as JSON, so its field names must not change.
type Explanation struct {
	Because    []string `json:"Because"`    // the user's items, or the seed items, that contributed most
	Neighbours int      `json:"Neighbours"` // similar users who interacted with the item
	Personal   float64  `json:"Personal"`
	Popularity float64  `json:"Popularity"`
	// Count is the number of days on which the user chose the item, if that has affected Personal.
	Count int `json:"Count,omitempty"`
	// Ranks holds the item's 1-based rank in each list that a similar-items feed is fused from, or 0 if it is
	// not in that list.
	Ranks Ranks `json:"Ranks"`
	// Reasons is what a shard returns instead of Because, for recommend.Neighbours.Because.
	Reasons []int `json:"Reasons,omitempty"`
}

// Question is a feed's collaborative filtering query to the user panel. The zero Question has no items.
type Question struct {
	Liked, Disliked recommend.Request
	numbers         []uint32 // item numbers of Liked.Given
}

// AskFor returns the Question for requester's personalized feed. shards is the number of shards, or 0 for a
// replicated collection.
func AskFor(requester *panel.Requester, shards int) Question {
	most := recommend.Share(recommend.MaxGiven, shards)
	q := Question{
		Liked:    recommend.Request{Requester: &requester.User, Own: requester.Items},
		Disliked: recommend.Request{Requester: &requester.User, Own: requester.Items, Like: true},
	}
	q.give(requester.Interests, most)
	for _, x := range requester.Dislikes[:min(len(requester.Dislikes), most)] {
		q.Disliked.Given = append(q.Disliked.Given, x.Given)
	}
	return q
}

// AskLike returns the Question for a feed of items similar to given. Liked.Own holds their item numbers.
func AskLike(requester *panel.Requester, given []panel.Given) Question {
	q := Question{
		Liked:    recommend.Request{Like: true},
		Disliked: recommend.Request{Requester: &requester.User, Own: requester.Items, Like: true},
	}
	for _, x := range given {
		q.Liked.Own = append(q.Liked.Own, x.Number)
	}
	q.give(given, recommend.MaxGiven)
	return q
}

func (q *Question) give(liked []panel.Given, most int) {
	for _, x := range liked[:min(len(liked), most)] {
		q.Liked.Given = append(q.Liked.Given, x.Given)
		q.numbers = append(q.numbers, x.Number)
	}
}

// Name sets the ids of the liked items, which only explanations need.
func (q *Question) Name(c *corpus.Corpus) {
	for i, number := range q.numbers {
		q.Liked.Given[i].ID = c.Columns.ID(number)
	}
}

// Neighbours are the users who are most similar by what they like, and by what they dislike.
type Neighbours struct{ Liked, Disliked *recommend.Neighbours }

// Affinity holds the collaborative filtering scores for and against items. The zero Affinity scores nothing.
// Call Release when done.
type Affinity struct {
	liked, disliked *recommend.Ranking
	reasons         *recommend.Neighbours // nil if another member resolves the reasons
	ofGiven         bool                  // This is a similar-items feed, which has no popularity component.

	// These describe the user's latest interests across all shards. See recommend.Neighbours.
	since        int64
	given, fresh int

	// These are zero unless the neighbours have too few items. See Resemble.
	resembling      map[uint32]*Resemblance // for items without votes
	resemblingOrder []uint32                // the keys of resembling, roughly best first
	lead            uint64                  // bonus for items with votes

	// counts holds the count of each item that the user chose on several days, by item number. See Repeat.
	counts map[uint32]int
}

// Ask runs q against the user panel. On a shard, common holds the neighbours found across all shards.
// Otherwise it is nil, and the panel finds them. If ready is false, the panel is still being built and the
// Affinity is empty.
func Ask(c *corpus.Corpus, q Question, options panel.Options, common *Neighbours) (_ *Affinity, ready bool, _ error) {
	a := &Affinity{ofGiven: q.Liked.Like}
	if common == nil {
		common = &Neighbours{Liked: &recommend.Neighbours{}, Disliked: &recommend.Neighbours{}}
		a.reasons = common.Liked
	}

	ready, err := panel.Use(c.View, c.Schema, options, func(users *recommend.Panel) {
		a.liked = users.Rank(q.Liked, common.Liked)
		a.since = common.Liked.Since
		a.given = len(common.Liked.Weights)
		a.fresh = common.Liked.Fresh
		if len(q.Disliked.Given) > 0 || common.Disliked.Len() > 0 {
			a.disliked = users.Rank(q.Disliked, common.Disliked)
		}
	})
	return a, ready, err
}

// Release frees a's resources. It is safe to call on nil.
func (a *Affinity) Release() {
	if a != nil {
		a.liked.Release()
		a.disliked.Release()
	}
}

// Repeat makes a feed favour those of the user's choices that they have repeated.
func (a *Affinity) Repeat(choices []panel.Choice) { a.counts = repeatedCounts(choices) }

// similarity returns what similar users, its resemblance or the user's repeats add to an item's rating. boost is the
// item's Factors.Boost, which matters only if the user has repeated it.
func (a *Affinity) similarity(number uint32, boost float64) uint64 {
	score := a.liked.Find(number).Score
	if count := a.counts[number]; count > 0 { // The user's own choice outweighs any similarity to their dislikes.
		return score + weakened(a.lead+repeatLift(count, highestFeedLift), boost)
	}
	if score > 0 {
		score += a.lead
	} else if x := a.resembling[number]; x != nil {
		score = x.Rating
	}
	return a.disliked.Lower(number, score)
}

// Explain returns the parts of the score of an entry that was ranked with a.
func (a *Affinity) Explain(x *Entry) *Explanation {
	similarity := x.rating
	if !a.ofGiven {
		similarity = a.similarity(x.Number, x.Factors.Boost)
	}

	e := &Explanation{
		Neighbours: a.liked.Find(x.Number).Users,
		Personal:   float64(similarity) / recommend.One,
		Popularity: float64(x.rating-similarity) / recommend.One,
		Count:      a.counts[x.Number],
		Ranks:      x.Ranks,
	}
	if e.Neighbours > 0 {
		e.Reasons = a.liked.Reasons(x.Number)
	}
	if a.reasons != nil {
		e.Because, e.Reasons = a.reasons.Because(e.Reasons), nil
	}
	if resemblance := a.resembling[x.Number]; resemblance != nil {
		e.Because, e.Reasons = resemblance.Because, nil
	}
	return e
}
