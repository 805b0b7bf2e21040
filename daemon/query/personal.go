package query

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/panel"
	"github.com/tidaldb/tidal/daemon/recommend"
	"github.com/tidaldb/tidal/daemon/vector"
)

// Explanation says how the score of an item in a personal feed came about: it is Personal + Popularity.
type Explanation struct {
	Because    []string `json:"Because"`    // the items of the user, or of FeedRequest.Like, that contributed most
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

// Ranks are the ranks of an item in several lists.
type Ranks struct {
	Users  int `json:"Users"`
	Vector int `json:"Vector"`
	Text   int `json:"Text"`
}

// NoItemError reports that a collection has no item with this id.
type NoItemError struct {
	ID     string
	Others []string // further ids of the request that no item has
}

// CheckExist returns a *NoItemError with those of ids that do not exist, each once, or nil.
func CheckExist(ids []string, exists func(id string) bool) error {
	var absent []string
	for _, id := range ids {
		if !exists(id) && !slices.Contains(absent, id) {
			absent = append(absent, id)
		}
	}
	if len(absent) == 0 {
		return nil
	}
	return &NoItemError{ID: absent[0], Others: absent[1:]}
}

func (e *NoItemError) Error() string { return fmt.Sprintf("there is no item %q", e.ID) }

// Problem implements api.ClientError.
func (e *NoItemError) Problem() *api.Problem { return api.NewProblem(api.CodeNotFound, e.Error()) }

// personal is what orders a personal feed.
type personal struct {
	order   Order
	ranking *recommend.Ranking
	reasons *recommend.Neighbours // nil: another member names the reasons
	most    entity.Mass           // of the most popular item
	falls   *recommend.Ranking    // of the items that go with disliked ones
	fused   []Ranked              // of a feed of items like others: all of it, and ids may be missing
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
	isPersonal := r.Personal && (len(p.Interests) > 0 || len(p.Dislikes) > 0)
	if len(r.Like) == 0 && r.Common == nil && !isPersonal {
		return nil
	}
	q, err := f.question(r, p)
	if err != nil {
		return err
	}
	if err := f.score(r, q); err != nil {
		return err
	}
	switch {
	case len(r.Like) > 0:
		// The lists by text and by vector are cut to their length by number, before their ids are known.
		without, err := f.numbers(r.Without, true)
		if err != nil {
			return err
		}
		for _, n := range slices.Concat(q.liked.Own, without) {
			f.seen[n] = true
		}
		f.personal.order = ByLikeness
		return f.fuseLike(r, q.liked.Own)
	case r.Common != nil:
		f.personal.most = r.Common.Most
	case f.building:
		f.personal = nil
	default:
		f.personal.most, err = f.highestMass(r.Scope)
	}
	return err
}

// score ranks the items of the neighbours.
func (f *feed) score(r FeedRequest, q question) error {
	p, common := &personal{order: ByUser}, r.Common
	f.personal = p
	if common != nil && r.Shards == 0 {
		return nil
	}
	if common == nil {
		common = &Common{}
		p.reasons = &common.Liked
		f.name(&q, r.Explain)
	}
	ready, err := f.usePanel(r, func(users *recommend.Panel) {
		p.ranking = users.Rank(q.liked, &common.Liked)
		if len(q.disliked.Given) > 0 || common.Disliked.Len() > 0 {
			p.falls = users.Rank(q.disliked, &common.Disliked)
		}
	})
	f.building = !ready
	return err
}

// release ends the use of the rankings.
func (f *feed) release() {
	if p := f.personal; p != nil {
		p.ranking.Release()
		p.falls.Release()
	}
}

// highestMass returns the mass of the most popular item in a scope.
func (f *feed) highestMass(scope Scope) (entity.Mass, error) {
	most, err := feedOf(f.view, f.schema, f.table, FeedRequest{Limit: 1, Skip: 1, Filter: scope.Filter})
	if len(most.Items) == 0 {
		return entity.Mass{}, err
	}
	return most.Items[0].Mass, err
}

// rows returns items, each once. They must exist unless skipMissing is set. The earlier an item is among ids, the newer it counts.
func (f *feed) rows(ids []string, skipMissing bool) (items []panel.Given, err error) {
	var row entity.Row
	absent := map[string]bool{}
	for i, id := range ids {
		f.key = entity.AppendRowKey(f.key[:0], f.c, id)
		ok, err := findRow(f.view, f.key, &row)
		if err != nil {
			return nil, err
		}
		if !ok || !row.Exists {
			absent[id] = !skipMissing
			continue
		}
		if row.Number != 0 && !slices.ContainsFunc(items, func(x panel.Given) bool { return x.Number == row.Number }) {
			items = append(items, panel.Given{Given: recommend.Given{Item: cmp.Or(row.Alias, row.Number), At: int64(-i)}, Number: row.Number})
		}
	}
	return items, CheckExist(ids, func(id string) bool { return !absent[id] })
}

// numbers is rows for a caller that needs only the numbers.
func (f *feed) numbers(ids []string, skipMissing bool) ([]uint32, error) {
	items, err := f.rows(ids, skipMissing)
	return numbersIn(items), err
}

func numbersIn(items []panel.Given) (numbers []uint32) {
	for _, x := range items {
		numbers = append(numbers, x.Number)
	}
	return numbers
}

// fuseLike fuses the items that users interacted with besides the given ones, those with the most similar embeddings, and those
// with the most similar texts. given has the numbers of the items in r.Like. Few of the items are returned, so it reads no ids.
func (f *feed) fuseLike(r FeedRequest, given []uint32) error {
	var users, vectors []Ranked
	exists := f.table.Exists()
	for x := range f.personal.ranking.All() {
		if len(users) == FusedItems || r.Common != nil && len(users) >= r.Limit {
			break
		}
		if x.Users < f.schema.UsersForLike() || !exists.Has(x.Number) || f.selects != nil && !f.selects(x.Number) {
			continue
		}
		admitted, err := f.admitsNumber(x.Number)
		if err != nil {
			return err
		}
		if admitted {
			users = append(users, Ranked{number: x.Number, rating: x.Score})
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
	texts = slices.DeleteFunc(texts, func(r Ranked) bool { return !exists.Has(r.number) })
	f.personal.fused = fuseLikeBy(users, texts, vectors, func(r *Ranked) uint32 { return r.number })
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
	return p.falls.Lower(number, p.ranking.Find(number).Score)
}

// rating returns that of the item with this number and mass.
func (p *personal) rating(number uint32, m entity.Mass) uint64 {
	return p.similarity(number) + p.falls.Lower(number, p.popularity(m))
}

// explain sets the scores of the items of a personal feed, and their explanations if detailed is set.
func (f *feed) explain(items []Ranked, detailed bool) {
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
		e.Neighbours = f.personal.ranking.Find(r.number).Users
		if e.Neighbours > 0 {
			e.Reasons = f.personal.ranking.Reasons(r.number)
		}
		if n := f.personal.reasons; n != nil {
			e.Because, e.Reasons = n.Because(e.Reasons), nil
		}
		r.Explanation = e
	}
}
