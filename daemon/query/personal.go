package query

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/panel"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/recommend"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/vector"
)

// MinInteractions is the number of items that a user must have shown interest in to get a personal feed. One dislike suffices, too.
const MinInteractions = 3

// minUsers is the number of users who must have interacted with both an item and the given ones, for it to be in a feed of
// items like these.
const minUsers = 2

// Explanation says how the score of an item in a personal feed came about: it is Personal + Popularity.
type Explanation struct {
	Because    []string `json:"Because"`    // the items of the user, or of FeedRequest.Like, that contributed most
	Neighbours int      `json:"Neighbours"` // similar users who interacted with the item
	Personal   float64  `json:"Personal"`
	Popularity float64  `json:"Popularity"`
	// Ranks has the item's ranks, from 1, in the lists that a feed of items like others is fused from; 0: it is not in a
	// list.
	Ranks Ranks `json:"Ranks"`
	// Users is what a shard returns instead of Because, for recommend.Neighbours.Because.
	Users []int `json:"Users,omitempty"`
}

// Ranks are the ranks of an item in several lists.
type Ranks struct {
	Users  int `json:"Users"`
	Vector int `json:"Vector"`
	Text   int `json:"Text"`
}

// NoItemError reports that a collection has no item with this id.
type NoItemError struct{ ID string }

func (e *NoItemError) Error() string { return fmt.Sprintf("there is no item %q", e.ID) }

// Problem implements api.ClientError.
func (e *NoItemError) Problem() *api.Problem { return api.NewProblem(api.CodeNotFound, e.Error()) }

// personal is what orders a personal feed.
type personal struct {
	order   Order
	ranking *recommend.Ranking
	table   *columns.Columns // nil: ids and masses are read from the store
	most    entity.Mass      // of the most popular item
	falls   *recommend.Falls // of the items that are similar to disliked ones
	fused   []Ranked         // of a feed of items like others: all of it
}

// order returns what the order of the feed depends on.
func (f *feed) order() Order {
	if f.personal == nil {
		return ByScore
	}
	return f.personal.order
}

// recommend prepares the order that the request asks for, and leaves out the items that the user has seen.
func (f *feed) recommend(r FeedRequest) error {
	if len(r.Like) == 0 && (r.User == "" || !r.Personal && !r.Unseen) {
		return nil
	}
	p, err := panel.Read(f.view, f.c, r.User)
	if err != nil {
		return err
	}
	f.seen = make(map[uint32]bool, len(p.Items))
	if r.Unseen {
		for _, n := range p.Items {
			f.seen[n] = true
		}
	}
	switch {
	case len(r.Like) > 0:
		like, err := f.numbers(r.Like, r.Common != nil)
		if err != nil {
			return err
		}
		// The lists by text and by vector are cut to their length by number, before their ids are known.
		without, err := f.numbers(r.Without, true)
		if err != nil {
			return err
		}
		for _, n := range slices.Concat(like, without) {
			f.seen[n] = true
		}
		f.personal = &personal{order: ByLikeness}
		p.Like(like)
		if err := f.sample(p, r.Common); err != nil {
			return err
		}
		return f.fuseLike(r, like)
	case r.Common != nil:
		f.personal = &personal{order: ByUser, most: r.Common.Most}
		if a := r.Common.Aversion; a != nil {
			if f.personal.falls, err = p.Falls(a); err != nil {
				return err
			}
		}
		return f.sample(p, r.Common)
	case r.Personal && (len(p.Interests) >= MinInteractions || len(p.Dislikes) > 0):
		f.personal = &personal{order: ByUser}
		if f.personal.most, err = highestMass(f.view, f.schema); err != nil {
			return err
		}
		a, err := p.Aversion()
		if err == nil {
			f.personal.falls, err = p.Falls(a)
		}
		if err != nil {
			return err
		}
		return f.sample(p, nil)
	}
	return nil
}

// highestMass returns the mass of the most popular item.
func highestMass(view *state.View, c *entity.Collection) (entity.Mass, error) {
	most, err := (&feed{view: view, c: c.ID, schema: c}).best(1)
	if len(most) == 0 {
		return entity.Mass{}, err
	}
	return most[0].Mass, err
}

// Common is what all shards rank a personal feed with, or one of items like others.
type Common struct {
	recommend.Neighbours
	Aversion *recommend.Aversion `json:"Aversion,omitempty"` // nil: the user dislikes nothing
	Most     entity.Mass         `json:"Most"`               // of the most popular item
}

// Overlap is the part of one shard in Common.
type Overlap struct {
	recommend.Overlap
	// Dislikes is how many items of the shard the user dislikes, and Averse has the users who are interested in them.
	Dislikes int                `json:"Dislikes,omitempty"`
	Averse   []recommend.Averse `json:"Averse,omitempty"`
	Most     entity.Mass        `json:"Most"`
}

// OverlapOf compares the users in a copy of a shard with r.Like or, without it, with r.User.
func OverlapOf(view *state.View, c entity.Collection, r FeedRequest) (out Overlap, err error) {
	f := feed{view: view, c: c.ID, schema: &c}
	p, err := panel.Read(view, c.ID, r.User)
	if err != nil {
		return out, err
	}
	if len(r.Like) > 0 {
		like, err := f.numbers(r.Like, true)
		if err != nil {
			return out, err
		}
		p.Like(like)
	}
	if out.Overlap, err = p.Overlap(); err != nil {
		return out, err
	}
	for i := 0; r.Explain && i < len(out.Items); i++ {
		if out.Items[i], _, err = f.itemOf(p.Interests[i]); err != nil {
			return out, err
		}
	}
	a, err := p.Aversion()
	if err != nil {
		return out, err
	}
	out.Dislikes, out.Averse = len(p.Dislikes), a.Users
	out.Most, err = highestMass(view, &c)
	return out, err
}

// numbers returns the numbers of items, which must exist unless skipMissing is set.
func (f *feed) numbers(ids []string, skipMissing bool) (numbers []uint32, err error) {
	var row entity.Row
	for _, id := range ids {
		f.key = entity.AppendRowKey(f.key[:0], f.c, id)
		ok, err := findRow(f.view, f.key, &row)
		if err != nil {
			return nil, err
		}
		if !ok || !row.Exists {
			if skipMissing {
				continue
			}
			return nil, &NoItemError{ID: id}
		}
		if row.Number != 0 && !slices.Contains(numbers, row.Number) {
			numbers = append(numbers, row.Number)
		}
	}
	return numbers, nil
}

// sample ranks the items of similar users.
func (f *feed) sample(p *panel.Panel, common *Common) (err error) {
	if common != nil {
		f.personal.ranking, err = p.RankShard(&common.Neighbours)
	} else {
		f.personal.ranking, err = p.Rank()
	}
	if err == nil {
		f.personal.table, err = columns.Worthwhile(f.view, f.c)
	}
	return err
}

// fuseLike fuses the items that users interacted with besides the given ones, those with the most similar embeddings, and those
// with the most similar texts. given has the numbers of the items in r.Like.
func (f *feed) fuseLike(r FeedRequest, given []uint32) error {
	var users, vectors []Ranked
	for x := range f.personal.ranking.All() {
		if len(users) == FusedItems || r.Common != nil && len(users) >= r.Limit {
			break
		}
		if x.Users < minUsers {
			continue
		}
		id, ok, err := f.itemOf(x.Number)
		if err != nil {
			return err
		}
		if !ok {
			continue
		}
		item := Ranked{ID: id, number: x.Number, rating: x.Score}
		excluded, err := f.excluded(item)
		if err != nil {
			return err
		}
		if !excluded {
			users = append(users, item)
		}
	}
	if r.Common != nil { // the lists of all shards are merged before they are fused
		f.personal.fused = users
		return nil
	}
	directions, err := f.directions(r.Like)
	if err != nil {
		return err
	}
	if len(directions) > 0 {
		all, err := f.nearest(vector.Mean(directions), FusedItems)
		if err != nil {
			return err
		}
		for _, x := range all {
			vectors = append(vectors, Ranked{ID: x.id, number: x.number})
		}
	}
	texts, err := f.alike(r, given)
	if err != nil {
		return fmt.Errorf("find similar texts: %w", err)
	}
	f.personal.fused = FuseLike(users, texts, vectors)
	return nil
}

// directions returns the embeddings of items that have one.
func (f *feed) directions(ids []string) (all [][]byte, err error) {
	for _, id := range ids {
		v, err := f.embedding(id)
		if err != nil {
			return nil, err
		}
		if vector.Dot(v, v) > 0 {
			all = append(all, bytes.Clone(v))
		}
	}
	return all, nil
}

// popularity returns what an item's mass adds to its rating.
func (p *personal) popularity(m entity.Mass) uint64 {
	return m.Share(p.most) * (recommend.One / 100 * recommend.PopularityPercent) >> 32
}

// similarity returns what similar users add to an item's rating.
func (p *personal) similarity(number uint32) uint64 {
	if x, ok := p.ranking.Find(number); ok {
		return p.falls.Lower(number, x.Score)
	}
	return 0
}

// rating returns that of the item with this number and mass.
func (p *personal) rating(number uint32, m entity.Mass) uint64 {
	return p.similarity(number) + p.falls.Lower(number, p.popularity(m))
}

// itemOf returns the id of the item with this number; false if it was deleted.
func (f *feed) itemOf(number uint32) (id string, ok bool, err error) {
	if f.personal != nil && f.personal.table != nil {
		id = f.personal.table.ID(number)
		return id, id != "", nil
	}
	f.key = entity.AppendNumberKey(f.key[:0], f.c, number)
	record, ok, err := f.view.Get(f.key)
	if err != nil {
		return "", false, fmt.Errorf("read the id of item %d: %w", number, err)
	}
	return string(record), ok, nil
}

// explain sets the scores of the items of a personal feed, and their explanations if detailed is set.
func (f *feed) explain(items []Ranked, detailed bool) error {
	for i := range items {
		r := &items[i]
		r.Score = float64(r.rating) / recommend.One
		if !detailed {
			r.Explanation = nil
			continue
		}
		similarity := r.rating
		if f.personal.order == ByUser {
			similarity = f.personal.similarity(r.number)
		}
		e := cmp.Or(r.Explanation, &Explanation{})
		e.Personal, e.Popularity = float64(similarity)/recommend.One, float64(r.rating-similarity)/recommend.One
		if x, ok := f.personal.ranking.Find(r.number); ok {
			e.Neighbours = x.Users
			if f.schema.Sharded {
				e.Users = f.personal.ranking.UsersOf(r.number)
			}
			for _, number := range f.personal.ranking.Because(r.number) {
				id, exists, err := f.itemOf(number)
				if err != nil {
					return err
				}
				if exists {
					e.Because = append(e.Because, id)
				}
			}
		}
		r.Explanation = e
	}
	return nil
}
