// Package panel reads what the users of a collection have interacted with, from a replicated state or from a copy of a shard,
// and passes it to package recommend.
//
// Users are ordered by a salted hash, so the first ones are a random sample, and the same in all shards. Callers: query.
package panel

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/recommend"
	"github.com/tidaldb/tidal/daemon/state"
)

// maxExamined bounds the users that are read for a sample. Those who have shown no interest in any item are not part of it.
const maxExamined = 8 * recommend.MaxUsers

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
func (p *Panel) Rank() (recommend.Ranking, error) {
	s := p.newSample()
	err := p.scan(func(_ entity.User, items []uint32) { s.Add(items) })
	return s.Rank(), err
}

// Overlap compares the users of a shard with Interests. All ids in the result are empty.
func (p *Panel) Overlap() (o recommend.Overlap, err error) {
	s := p.newSample()
	o.Items = make([]string, min(len(p.Interests), recommend.MaxItems))
	err = p.scan(func(user entity.User, items []uint32) { o.Add(s, user, items) })
	return o, err
}

// RankShard scores the items that the neighbours have in a shard.
func (p *Panel) RankShard(n *recommend.Neighbours) (r recommend.Ranking, err error) {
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
	s := p.newSample()
	if p.like {
		err = p.scan(func(user entity.User, items []uint32) {
			if bytes.Compare(user[:], n.Last[:]) <= 0 {
				s.Add(items)
			}
		})
	}
	return s.RankShard(n, items), err
}

func (p *Panel) newSample() *recommend.Sample {
	if p.like {
		return recommend.ForItems(p.Interests)
	}
	return recommend.ForUser(p.Interests)
}

// Aversion finds the sampled users who are interested in Dislikes.
func (p *Panel) Aversion() (a *recommend.Aversion, err error) {
	a = &recommend.Aversion{}
	if len(p.Dislikes) > 0 {
		s := recommend.ForUser(p.Dislikes)
		err = p.scan(func(user entity.User, items []uint32) { a.Add(s, user, items) })
	}
	return a, err
}

// Falls finds the items that are similar to disliked ones; nil: none is.
func (p *Panel) Falls(a *recommend.Aversion) (f *recommend.Falls, err error) {
	if f = a.Falls(); f != nil {
		err = p.scan(func(user entity.User, items []uint32) { f.Add(user, items) })
	}
	return f, err
}

// scan calls each for the users of the sample, in order. items is valid during the call.
func (p *Panel) scan(each func(user entity.User, items []uint32)) (err error) {
	type generation struct {
		it *state.Iter
		ok bool
	}
	var all []generation
	defer func() {
		for _, g := range all {
			err = errors.Join(err, g.it.Close())
		}
	}()
	for _, n := range p.generations {
		it := p.view.Iter(entity.InteractionsBounds(p.c, n, n+1))
		all = append(all, generation{it, it.First()})
	}
	var items []uint32
	for users, examined := 0, 0; users < recommend.MaxUsers && examined < maxExamined; examined++ {
		var user entity.User
		found := false
		for _, g := range all {
			if g.ok {
				if u := entity.InteractionsUser(g.it.Key()); !found || bytes.Compare(u[:], user[:]) < 0 {
					user, found = u, true
				}
			}
		}
		if !found {
			break
		}
		var h history
		for i, g := range all {
			if !g.ok || entity.InteractionsUser(g.it.Key()) != user {
				continue
			}
			if h[i], err = entity.ReadInteractions(g.it.Value()); err != nil {
				return fmt.Errorf("read the interactions of a user: %w", err)
			}
		}
		if items, err = p.appendLatest(items[:0], h, entity.Interest); err != nil {
			return err
		}
		for i := range all {
			if g := &all[i]; !h[i].Empty() {
				g.ok = g.it.Next()
			}
		}
		if len(items) > 0 && (user != p.user || p.like) {
			each(user, items)
			users++
		}
	}
	return nil
}
