package rank

import (
	"github.com/tidaldb/tidal/daemon/panel"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/recommend"
)

// Explanation says how the score of an item in a personal feed came about: it is Personal + Popularity, before any Factors. Members
// exchange it as JSON, so the names of its fields never change.
type Explanation struct {
	Because    []string `json:"Because"`    // the items of the user, or the given ones, that contributed most
	Neighbours int      `json:"Neighbours"` // similar users who interacted with the item
	Personal   float64  `json:"Personal"`
	Popularity float64  `json:"Popularity"`
	// Ranks has the item's ranks, from 1, in the lists that a feed of items like others is fused from; 0: it is not in a
	// list.
	Ranks Ranks `json:"Ranks"`
	// Reasons is what a shard returns instead of Because, for recommend.Neighbours.Because.
	Reasons []int `json:"Reasons,omitempty"`
	// Users is what the shards of versions without panels return.
	Users []int `json:"Users,omitempty"`
}

// Question is what a feed asks of the panel of users. The zero Question has no items.
type Question struct {
	Liked, Disliked recommend.Request
	numbers         []uint32 // of Liked.Given
}

// AskFor returns the question of a personal feed, in one of so many shards; 0: the collection is replicated.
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

// AskLike returns the question of a feed of items like the given ones. Its Liked.Own has their numbers.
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

// Affinity has what similar users say for items and against them. The zero Affinity says nothing. It must be released.
type Affinity struct {
	liked, disliked *recommend.Ranking
	reasons         *recommend.Neighbours // nil: another member names the reasons
	ofGiven         bool                  // The question was about given items, whose feed has no part for popularity.

	// These are zero unless the neighbours have too few items. See Resemble.
	resembling map[uint32]*Resemblance // of the items without votes
	lead       uint64                  // of the items with votes
}

// Ask puts a question to the panel. In a shard, common has the neighbours in all shards; otherwise it is nil, and the panel finds them.
// Without ready, the panel is being built, and the affinity says nothing. Errors: those of panel.Use.
func Ask(c *corpus.Corpus, q Question, options panel.Options, common *Neighbours) (_ *Affinity, ready bool, _ error) {
	a := &Affinity{ofGiven: q.Liked.Like}
	if common == nil {
		common = &Neighbours{Liked: &recommend.Neighbours{}, Disliked: &recommend.Neighbours{}}
		a.reasons = common.Liked
	}

	ready, err := panel.Use(c.View, c.Schema, options, func(users *recommend.Panel) {
		a.liked = users.Rank(q.Liked, common.Liked)
		if len(q.Disliked.Given) > 0 || common.Disliked.Len() > 0 {
			a.disliked = users.Rank(q.Disliked, common.Disliked)
		}
	})
	return a, ready, err
}

// Release ends the use of a, which may be nil.
func (a *Affinity) Release() {
	if a != nil {
		a.liked.Release()
		a.disliked.Release()
	}
}

// similarity returns what similar users, or its resemblance, add to an item's rating.
func (a *Affinity) similarity(number uint32) uint64 {
	score := a.liked.Find(number).Score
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
		similarity = a.similarity(x.Number)
	}

	e := &Explanation{
		Neighbours: a.liked.Find(x.Number).Users,
		Personal:   float64(similarity) / recommend.One,
		Popularity: float64(x.rating-similarity) / recommend.One,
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
