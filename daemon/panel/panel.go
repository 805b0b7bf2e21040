// Package panel reads what the users of a collection have interacted with, from a replicated state or from a copy of a shard,
// and passes it to package recommend.
//
// Users are ordered by a salted hash, so the first ones are a random sample, and the same in all shards. Callers: query.
package panel

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/recommend"
	"github.com/tidaldb/tidal/daemon/state"
)

// Panel is the users of a collection in one view.
type Panel struct {
	// Items has the numbers of the items with which users are compared: those of the requesting user, newest first, or those
	// given to Like.
	Items []uint32

	view        *state.View
	c           entity.CollectionID
	generations []uint32 // current one first
	user        entity.User
	like        bool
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
	p.Items, err = p.itemsOf(p.user, 2*entity.MaxInteractions)
	return p, err
}

// Like makes the panel find what goes with items. The requesting user then counts as any other.
func (p *Panel) Like(items []uint32) { p.Items, p.like = items, true }

// Rank scores the items of the users that are most similar.
func (p *Panel) Rank() (recommend.Ranking, error) {
	s := p.newSample()
	err := p.scan(func(_ entity.User, items []uint32) { s.Add(items) })
	return s.Rank(), err
}

// Overlap compares the users of a shard with Items. All ids in the result are empty.
func (p *Panel) Overlap() (o recommend.Overlap, err error) {
	s := p.newSample()
	o.Items = make([]string, min(len(p.Items), recommend.MaxItems))
	err = p.scan(func(user entity.User, items []uint32) { o.Add(s, user, items) })
	return o, err
}

// RankShard scores the items that the neighbours have in a shard.
func (p *Panel) RankShard(n *recommend.Neighbours) (r recommend.Ranking, err error) {
	items := make([][]uint32, min(len(n.Users), recommend.MaxSimilar))
	for i := range items {
		if items[i], err = p.itemsOf(n.Users[i].User, recommend.MaxItems); err != nil {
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
		return recommend.ForItems(p.Items)
	}
	return recommend.ForUser(p.Items)
}

// itemsOf returns the newest items of a user, at most limit.
func (p *Panel) itemsOf(user entity.User, limit int) (items []uint32, err error) {
	for _, generation := range p.generations {
		record, ok, err := p.view.Get(entity.AppendInteractionsKey(nil, p.c, generation, user))
		if err == nil && ok {
			items, err = appendItems(items, record, limit)
		}
		if err != nil {
			return nil, fmt.Errorf("read the interactions of a user: %w", err)
		}
	}
	return items, nil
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
	for users := 0; users < recommend.MaxUsers; {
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
		items = items[:0]
		for i := range all {
			g := &all[i]
			if !g.ok || entity.InteractionsUser(g.it.Key()) != user {
				continue
			}
			if items, err = appendItems(items, g.it.Value(), recommend.MaxItems); err != nil {
				return fmt.Errorf("read the interactions of a user: %w", err)
			}
			g.ok = g.it.Next()
		}
		if user != p.user || p.like {
			each(user, items)
			users++
		}
	}
	return nil
}

// appendItems appends the numbers in a record of interactions that items does not have, up to limit.
func appendItems(items []uint32, record []byte, limit int) ([]uint32, error) {
	known := len(items)
	items, err := entity.AppendInteractions(items, record, limit)
	if known == 0 || err != nil {
		return items, err
	}
	var filter [64]uint64 // has bit n%4096 for each known n: most searches are not necessary
	for _, n := range items[:known] {
		filter[n>>6&63] |= 1 << (n & 63)
	}
	end := known
	for _, n := range items[known:] {
		if end < limit && (filter[n>>6&63]>>(n&63)&1 == 0 || !slices.Contains(items[:known], n)) {
			items[end] = n
			end++
		}
	}
	return items[:min(end, limit)], nil
}
