// Package panel reads what the users of a collection have interacted with, from a replicated state or from a copy of a shard,
// and passes it to package recommend.
//
// Users are ordered by a salted hash, so the first ones are a random sample, and the same in all shards (sample.go).
// The sample is kept in memory, and a reader sees it exactly as its view has it (cache.go).
//
// Callers: query.
package panel

import (
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/recommend"
	"github.com/tidaldb/tidal/daemon/state"
)

// Panel is the users of a collection in one view.
type Panel struct {
	// Items has the numbers of all items that the requesting user has sent a signal for.
	Items []uint32
	// Interests has the numbers of the items with which users are compared: the latest ones that the requesting user has shown
	// interest in, or those given to Like. Dislikes has the latest disliked ones.
	Interests, Dislikes []uint32

	view        *state.View
	c           entity.CollectionID
	generations []uint32 // current one first
	user        entity.User
	like        bool
	sample      *sample           // nil: not needed yet
	blocks      []uint32          // the blocks of aliases that number has used since it was emptied
	aliases     map[uint32][]byte // the blocks that were read
	known       numbers           // scratch
}

// Read returns the panel for a user, who is not part of its sample; empty: no user.
func Read(view *state.View, c entity.CollectionID, user string) (*Panel, error) {
	p := &Panel{view: view, c: c}
	record, ok, err := view.Get(entity.GenerationsKey(c))
	if err != nil || !ok {
		return p, err
	}
	g, err := entity.DecodeGenerations(record)
	if err != nil {
		return p, err
	}
	p.generations = g.Stored()
	if user == "" {
		return p, nil
	}
	if record, ok, err = view.Get(entity.SaltKey()); err != nil || !ok {
		return p, err
	}
	salt, err := entity.DecodeSalt(record)
	if err != nil {
		return p, err
	}
	p.user = salt.User(user)
	h, err := p.historyOf(p.user)
	if err != nil {
		return p, err
	}
	if p.Items, err = p.all(h); err != nil {
		return p, err
	}
	if p.Interests, err = p.appendLatest(nil, h, entity.Interest); err != nil {
		return p, err
	}
	p.Dislikes, err = p.appendLatest(nil, h, entity.Dislike)
	return p, err
}

// Like makes the panel find what goes with items. The requesting user then counts as any other.
func (p *Panel) Like(items []uint32) { p.Interests, p.Dislikes, p.like = items, nil, true }

// Rank scores the items of the users that are most similar.
func (p *Panel) Rank() (*recommend.Ranking, error) {
	c, err := p.cohort()
	return p.newSample().Rank(c), err
}

// Overlap compares the users of a shard with Interests. All ids in the result are empty.
func (p *Panel) Overlap() (recommend.Overlap, error) {
	c, err := p.cohort()
	return p.newSample().Overlap(c), err
}

// RankShard scores the items that the neighbours have in a shard.
func (p *Panel) RankShard(n *recommend.Neighbours) (r *recommend.Ranking, err error) {
	items := make([][]uint32, min(len(n.Users), recommend.MaxSimilar))
	for i := range items {
		h, err := p.historyOf(n.Users[i].User)
		if err == nil {
			items[i], err = p.appendLatest(nil, h, entity.Interest)
		}
		if err != nil {
			return r, err
		}
	}
	var c recommend.Cohort
	if p.like {
		c, err = p.cohort()
	}
	return p.newSample().RankShard(n, items, c), err
}

func (p *Panel) newSample() *recommend.Sample {
	if p.like {
		return recommend.ForItems(p.Interests)
	}
	return recommend.ForUser(p.Interests)
}

// Aversion finds the sampled users who are interested in Dislikes.
func (p *Panel) Aversion() (*recommend.Aversion, error) {
	if len(p.Dislikes) == 0 {
		return &recommend.Aversion{}, nil
	}
	c, err := p.cohort()
	return recommend.ForUser(p.Dislikes).Aversion(c), err
}

// Falls finds the items that are similar to disliked ones; nil: none is.
func (p *Panel) Falls(a *recommend.Aversion) (*recommend.Falls, error) {
	c, err := p.cohort()
	return a.Falls(c), err
}

// cohort returns the sampled users with whom Interests are compared. After an error there are none.
func (p *Panel) cohort() (c recommend.Cohort, err error) {
	if len(p.generations) == 0 {
		return c, nil
	}
	if p.sample == nil {
		if p.sample, err = p.load(); err != nil {
			return c, err
		}
	}
	if c = p.sample.cohort; !p.like {
		c = c.Without(p.user)
	}
	return c.First(recommend.MaxUsers), nil
}
