package query

import (
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/panel"
	"github.com/tidaldb/tidal/daemon/query/rank"
	"github.com/tidaldb/tidal/daemon/query/recommend"
	"github.com/tidaldb/tidal/daemon/state"
)

// Common is the shared state that all shards use to rank a personalized or similar-items feed. It is built in
// recommend.Steps rounds.
type Common struct {
	Liked    recommend.Neighbours `json:"Liked"`
	Disliked recommend.Neighbours `json:"Disliked"`
	Most     entity.Mass          `json:"Most"` // mass of the most popular item
}

// Overlap is one shard's contribution to a round of building Common.
type Overlap struct {
	// Liked is nil while the shard's panel is being built, which Building then reports.
	Liked    *recommend.Part `json:"Liked,omitempty"`
	Disliked recommend.Part  `json:"Disliked"`
	Building bool            `json:"Building,omitempty"`
	Most     entity.Mass     `json:"Most"`
}

// Add completes a round by merging the contributions of all shards, each of which must have a panel.
func (c *Common) Add(shards []*Overlap) {
	var liked, disliked []recommend.Part
	for _, o := range shards {
		liked, disliked = append(liked, *o.Liked), append(disliked, o.Disliked)
		if o.Most.Compare(c.Most) > 0 {
			c.Most = o.Most
		}
	}
	c.Liked.Add(liked...)
	c.Disliked.Add(disliked...)
}

// Personal reports whether the user has any interests or dislikes to personalize a feed with. It is valid
// after the first round.
func (c *Common) Personal() bool {
	return len(c.Liked.Weights) > 0 || len(c.Disliked.Weights) > 0
}

// OverlapOf returns a shard replica's contribution to the next round of r.Common, which must not be nil.
func OverlapOf(view *state.View, c entity.Collection, r FeedRequest) (out Overlap, err error) {
	items := corpus.Open(view, &c)
	defer items.Close(&err)

	var q rank.Question
	isFirst := r.Common.Liked.Step == 0
	if r.Common.Liked.Step != 1 { // The sizes of the neighbours do not depend on the request.
		q, err = questionOf(items, &r)
		if err != nil {
			return out, err
		}
	}
	if isFirst && r.Explain {
		q.Name(items)
	}

	ready, err := panel.Use(view, &c, r.panelOptions(), func(users *recommend.Panel) {
		out.Liked, out.Disliked = new(users.Step(q.Liked, &r.Common.Liked)), users.Step(q.Disliked, &r.Common.Disliked)
	})
	out.Building = !ready
	if err == nil && isFirst && len(r.Like) == 0 {
		out.Most, err = highestMass(items, r.Scope)
	}
	return out, err
}

// questionOf returns the question for r.Like or, without it, for r.User.
func questionOf(items *corpus.Corpus, r *FeedRequest) (rank.Question, error) {
	requester, err := panel.Read(items.View, items.Schema.ID, r.User)
	if err != nil {
		return rank.Question{}, err
	}
	if len(r.Like) > 0 {
		return askLike(items, requester, r.Like)
	}
	return rank.AskFor(requester, r.Shards), nil
}
