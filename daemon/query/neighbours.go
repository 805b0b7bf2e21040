package query

import (
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/panel"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/recommend"
	"github.com/tidaldb/tidal/daemon/state"
)

// question is what a feed asks of a panel.
type question struct {
	liked, disliked recommend.Request
	numbers         []uint32 // of liked.Given
}

// question returns that for r.Like or, without it, for the requester.
func (f *feed) question(r FeedRequest, requester *panel.Requester) (q question, err error) {
	liked, disliked, most := requester.Interests, requester.Dislikes, recommend.Share(recommend.MaxGiven, r.Shards)
	q.liked = recommend.Request{Requester: &requester.User, Own: requester.Items}
	q.disliked = recommend.Request{Requester: &requester.User, Own: requester.Items, Like: true}
	if len(r.Like) > 0 {
		liked, err = f.rows(r.Like, f.schema.Sharded)
		q.liked, disliked, most = recommend.Request{Own: numbersIn(liked), Like: true}, nil, recommend.MaxGiven
	}
	for _, x := range liked[:min(len(liked), most)] {
		q.liked.Given, q.numbers = append(q.liked.Given, x.Given), append(q.numbers, x.Number)
	}
	for _, x := range disliked[:min(len(disliked), most)] {
		q.disliked.Given = append(q.disliked.Given, x.Given)
	}
	return q, err
}

// name sets the ids of the liked items, if explanations are wanted.
func (f *feed) name(q *question, wanted bool) {
	for i := 0; wanted && i < len(q.numbers); i++ {
		q.liked.Given[i].ID = f.table.ID(q.numbers[i])
	}
}

func (f *feed) usePanel(r FeedRequest, read func(*recommend.Panel)) (ready bool, err error) {
	return panel.Use(f.view, f.schema, panel.Options{Shards: r.Shards, Exact: r.Exact, MinIndex: r.MinIndex}, read)
}

// Common is what all shards rank a personal feed with, or one of items like others. It is made in recommend.Steps steps.
type Common struct {
	Liked    recommend.Neighbours `json:"Liked"`
	Disliked recommend.Neighbours `json:"Disliked"`
	Most     entity.Mass          `json:"Most"` // of the most popular item
	formerCommon
}

// Overlap is the part of one shard in a step towards Common.
type Overlap struct {
	// Liked is nil if the shard has no panel: it is being built, or the member has an earlier version.
	Liked    *recommend.Part `json:"Liked,omitempty"`
	Disliked recommend.Part  `json:"Disliked"`
	Building bool            `json:"Building,omitempty"`
	Most     entity.Mass     `json:"Most"`
	formerOverlap
}

// Add completes a step with the parts of all shards, which have panels.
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

// Personal reports, after the first step, whether the user has shown the interest or the dislike that a personal feed needs.
func (c *Common) Personal() bool {
	return len(c.Liked.Weights) > 0 || len(c.Disliked.Weights) > 0
}

// OverlapOf returns the part of a copy of a shard in the next step of r.Common. A member of an earlier version gets an empty
// one, as if the user had no items here.
func OverlapOf(view *state.View, c entity.Collection, r FeedRequest) (out Overlap, err error) {
	if r.Shards == 0 || r.Common == nil {
		return out, nil
	}
	f, first := feed{view: view, c: c.ID, schema: &c, table: columns.Open(view, &c)}, r.Common.Liked.Step == 0
	defer f.table.Close(&err)
	var q question
	if r.Common.Liked.Step != 1 { // The sizes of the neighbours do not depend on the request.
		requester, err := panel.Read(view, c.ID, r.User)
		if err == nil {
			q, err = f.question(r, requester)
		}
		if err != nil {
			return out, err
		}
		f.name(&q, first && r.Explain)
	}
	ready, err := f.usePanel(r, func(users *recommend.Panel) {
		out.Liked, out.Disliked = new(users.Step(q.liked, &r.Common.Liked)), users.Step(q.disliked, &r.Common.Disliked)
	})
	out.Building = !ready
	if err == nil && first && len(r.Like) == 0 {
		out.Most, err = f.highestMass(r.Scope)
	}
	return out, err
}

// These are the fields with which versions without panels compare a sample of users. They are ignored, and their names stay reserved.
type (
	formerCommon struct {
		Users []struct {
			User       entity.User `json:"User"`
			Similarity uint64      `json:"Similarity"`
		} `json:"Users,omitempty"`
		Last     *entity.User `json:"Last,omitempty"`
		Best     uint64       `json:"Best,omitempty"`
		Aversion *struct {
			Users   []formerAverse `json:"Users"`
			Sampled int            `json:"Sampled"`
			Last    entity.User    `json:"Last"`
		} `json:"Aversion,omitempty"`
	}
	formerOverlap struct {
		Items    []string       `json:"Items,omitempty"`
		Users    []byte         `json:"Users,omitempty"`
		Dislikes int            `json:"Dislikes,omitempty"`
		Averse   []formerAverse `json:"Averse,omitempty"`
	}
	formerAverse struct {
		User  entity.User `json:"User"`
		Items uint64      `json:"Items"`
	}
)
