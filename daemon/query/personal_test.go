package query_test

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"
	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/index/vector"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/query/querytest"
	"github.com/tidaldb/tidal/daemon/query/recommend"
	"github.com/tidaldb/tidal/daemon/state"
)

// world is a collection with interactions, as a test wants it.
type world struct {
	masses []entity.Mass // of items 1, 2, …; their ids are itemName of their numbers
	gone   map[uint32]bool
	hidden map[uint32]bool       // by user 0
	users  [][2][]uint32         // interactions in the current generation and in the one before it
	places map[uint32][2]float32 // embeddings
}

func itemName(n uint32) string { return fmt.Sprintf("m%02d", 99-n) }

func userName(u int) string { return fmt.Sprintf("u%d", u) }

// hashOf returns the name of a user in a panel.
func hashOf(u int) recommend.User {
	hash := entity.MakeSalt([]byte("x")).User(userName(u))
	return recommend.User(binary.BigEndian.Uint64(hash[:]))
}

// view calls do with a view of a store that holds the world.
func (w *world) view(t interface{ Fatalf(string, ...any) }, do func(*state.View)) {
	opts := state.Options{FS: vfs.NewMem(), Dir: "/state"}
	pos := state.Position{Applied: ident.EntryID{Term: 1, Index: 1}, Conf: &pb.ConfState{Voters: []uint64{1}}}
	c, salt := entity.DefaultCollection(), entity.MakeSalt([]byte("x"))
	err := state.Create(opts, pos, func(b *state.Batch) error {
		var codes []byte
		b.Set(entity.CollectionKey(c.Name), c.Encode())
		b.Set(entity.SaltKey(), salt[:])
		b.Set(entity.GenerationsKey(c.ID), (&entity.Generations{Current: 7}).Append(nil))
		for i, m := range w.masses {
			n := uint32(i + 1)
			if w.gone[n] {
				continue
			}
			row := entity.Row{Exists: true, Number: n}
			if m != (entity.Mass{}) {
				row.Observe(0, 1, m)
				row.Totals[0].Count = uint64(i) * 8 // from 24 on ranks are rounded
			}
			b.Set(entity.AppendRowKey(nil, c.ID, itemName(n)), row.Append(nil))
			b.Set(entity.AppendRankKey(nil, c.ID, row.Rank(), itemName(n)), entity.AppendRankValue(nil, n))
			b.Set(entity.AppendNumberKey(nil, c.ID, n), []byte(itemName(n)))
			b.Set(entity.AppendItemKey(nil, c.ID, itemName(n)), (&entity.Item{Version: 1, Created: 1, Attrs: []byte(`{}`)}).Append(nil))
			if v, ok := w.places[n]; ok {
				e := embedding(v)
				b.Set(entity.AppendEmbeddingKey(nil, c.ID, itemName(n)), (&entity.Embedding{Version: 1, Vector: e}).Append(nil))
				if code, ok := vector.Encode(nil, e); ok {
					codes = vector.Put(codes, int(n), code)
				}
			}
			if w.hidden[n] {
				b.Set(entity.AppendHardNegKey(nil, c.ID, userName(0), itemName(n)), entity.HardNeg{Hidden: true, Stamp: 7}.Append(nil))
			}
		}
		if len(codes) > 0 {
			b.Set(entity.AppendCodesKey(nil, c.ID, 0), codes)
		}
		for u, generations := range w.users {
			for age, items := range generations {
				var record []byte
				for _, n := range slices.Backward(items) {
					record, _ = entity.Interact(record, n, entity.MaxInteractions)
				}
				if record != nil {
					b.Set(entity.AppendInteractionsKey(nil, c.ID, 7-uint32(age), salt.User(userName(u))), record)
				}
			}
		}
		return nil
	})
	if err != nil {
		t.Fatalf("create: %v", err)
	}
	store, err := state.Open(opts)
	if err != nil {
		t.Fatalf("open: %v", err)
	}
	view := store.NewView()
	do(view)
	if err := errors.Join(view.Close(), store.Close()); err != nil {
		t.Fatalf("close: %v", err)
	}
}

func embedding(v [2]float32) (b []byte) {
	for _, x := range v {
		b = binary.LittleEndian.AppendUint32(b, math.Float32bits(x))
	}
	return b
}

// similar returns the items whose embeddings have the smallest angles to that of an item, without the excluded ones.
func (w *world) similar(n uint32, excluded func(uint32) bool) (numbers []uint32) {
	v := w.places[n]
	if v == ([2]float32{}) {
		return nil
	}
	for other, place := range w.places {
		if place != ([2]float32{}) && !excluded(other) {
			numbers = append(numbers, other)
		}
	}
	slices.SortFunc(numbers, func(a, b uint32) int {
		cosine := func(n uint32) float64 { return vector.Cosine(embedding(v), embedding(w.places[n])) }
		return cmp.Or(cmp.Compare(cosine(b), cosine(a)), cmp.Compare(itemName(a), itemName(b)))
	})
	return numbers
}

// items returns a user's items, newest first.
func (w *world) items(u int) (items []uint32) {
	for _, generation := range w.users[u] {
		for _, n := range generation {
			if !slices.Contains(items, n) {
				items = append(items, n)
			}
		}
	}
	return items
}

// feed ranks all items and then leaves some out.
func (w *world) feed(r query.FeedRequest) (ids []string, order query.Order) {
	own := w.items(0)
	order = query.ByScore
	var like, given []uint32
	request := recommend.Request{Like: len(r.Like) > 0}
	if len(r.Like) > 0 {
		for n := range uint32(len(w.masses) + 1) {
			if slices.Contains(r.Like, itemName(n)) {
				like = append(like, n)
			}
		}
		order, given = query.ByLikeness, like
	} else if r.Personal && len(own) > 0 {
		order, given, request.Requester = query.ByUser, own, new(hashOf(0))
	}
	excluded := func(n uint32) bool {
		return w.gone[n] || w.hidden[n] || r.Unseen && slices.Contains(own, n) || slices.Contains(like, n) || slices.Contains(r.Without, itemName(n))
	}
	scores := map[uint32]uint64{}
	var ranked []recommend.Scored
	if order != query.ByScore {
		p := recommend.NewPanel(recommend.Limits{Entries: 1 << 20, Least: 2})
		for u := range w.users {
			h := recommend.History{User: hashOf(u)}
			for _, n := range w.items(u) {
				h.Items = append(h.Items, recommend.Interest{Item: n})
			}
			p.Update(h)
		}
		p.Index()
		for _, n := range given {
			request.Given, request.Own = append(request.Given, recommend.Given{Item: n}), append(request.Own, n)
		}
		ranked = slices.Collect(p.Rank(request, &recommend.Neighbours{}).All())
		for _, x := range ranked {
			scores[x.Number] = x.Score
		}
	}
	if order == query.ByLikeness {
		fused := map[string]int{}
		place := 0
		for _, x := range ranked {
			if !excluded(x.Number) && x.Users > 1 {
				place++
				fused[itemName(x.Number)] += 1_000_000 / (10 + place)
				ids = append(ids, itemName(x.Number))
			}
		}
		for i, n := range w.similar(like[0], excluded) {
			if id := itemName(n); fused[id] == 0 {
				ids = append(ids, id)
			}
			fused[itemName(n)] += 1_000_000 / (11 + i)
		}
		slices.SortStableFunc(ids, func(a, b string) int { return cmp.Compare(fused[b], fused[a]) })
		return ids[:min(len(ids), r.Limit)], order
	}
	var most entity.Mass
	for i, m := range w.masses {
		if !w.gone[uint32(i+1)] && m.Compare(most) > 0 {
			most = m
		}
	}
	type item struct {
		id     string
		rating uint64
		mass   entity.Mass
		isSeen bool
	}
	var all []item
	for i, m := range w.masses {
		n := uint32(i + 1)
		x := item{itemName(n), scores[n], m, slices.Contains(own, n)}
		if order == query.ByUser {
			x.rating += m.Share(most) * 600_000 >> 32
		}
		if !excluded(n) {
			all = append(all, x)
		}
	}
	slices.SortFunc(all, func(a, b item) int {
		return cmp.Or(cmp.Compare(b.rating, a.rating), b.mass.Compare(a.mass), cmp.Compare(a.id, b.id))
	})
	for len(all) > 0 && len(ids) < r.Limit {
		next := 0
		if isReserved := order == query.ByUser && len(ids)%6 == 5; isReserved {
			next = max(slices.IndexFunc(all, func(x item) bool { return !x.isSeen }), 0)
		}
		ids = append(ids, all[next].id)
		all = slices.Delete(all, next, next+1)
	}
	return ids, order
}

// A personal feed has the first of all items that the user does not hide, whatever its limit.
func TestFeed_PersonalIsTheFrontOfAFullSort(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		w := world{gone: map[uint32]bool{}, hidden: map[uint32]bool{}}
		items := rapid.IntRange(1, 60).Draw(t, "items")
		number := rapid.Uint32Range(1, uint32(items))
		for range items {
			units := rapid.SampledFrom([]uint64{0, 1e6, 1_010_000, 2e6, 9e6, 9e9}).Draw(t, "units")
			w.masses = append(w.masses, entity.MakeMass(units, 5<<16))
		}
		w.places = map[uint32][2]float32{}
		for _, n := range rapid.SliceOfN(number, 0, 20).Draw(t, "embeddings") {
			draw := rapid.SampledFrom([]float32{0, 1, -1, 2, 0.5, -3})
			w.places[n] = [2]float32{draw.Draw(t, "x"), draw.Draw(t, "y")}
		}
		for _, set := range []map[uint32]bool{w.gone, w.hidden} {
			for _, n := range rapid.SliceOfN(number, 0, 5).Draw(t, "without") {
				set[n] = true
			}
		}
		list := rapid.SliceOfNDistinct(number, 0, min(items, 10), rapid.ID[uint32])
		for range rapid.IntRange(1, 30).Draw(t, "users") {
			w.users = append(w.users, [2][]uint32{list.Draw(t, "now"), list.Draw(t, "earlier")})
		}
		r := query.FeedRequest{Collection: "default", Now: now, User: userName(0), Unseen: rapid.Bool().Draw(t, "unseen"), Personal: rapid.Bool().Draw(t, "personal"), Explain: true}
		if n := number.Draw(t, "like"); rapid.Bool().Draw(t, "likes") && !w.gone[n] {
			r.Like = []string{itemName(n)}
		} else if r.Personal {
			clear(w.places) // The model has no cold start, which would recommend items by their embeddings.
		}
		for _, n := range rapid.SliceOfN(number, 0, 5).Draw(t, "exclude") {
			r.Without = append(r.Without, itemName(n))
		}
		w.view(t, func(view *state.View) {
			for _, r.Limit = range []int{1, 2, 5, 100} {
				feed, err := querytest.Feed(view, r)
				if err != nil {
					t.Fatalf("feed: %v", err)
				}
				var got []string
				for _, x := range feed.Items {
					got = append(got, x.ID)
					if e := x.Explanation; e != nil && math.Abs(e.Personal+e.Popularity-x.Score) > 1e-9 {
						t.Fatalf("%q has score %g, explained by %+v", x.ID, x.Score, *e)
					}
				}
				if want, order := w.feed(r); !slices.Equal(got, want) || feed.Order != order {
					t.Fatalf("%s feed %q, want %s %q", feed.Order, got, order, want)
				}
			}
		})
	})
}

func TestFeed_Explains(t *testing.T) {
	t.Parallel()
	w := world{
		masses: make([]entity.Mass, 6),
		users:  [][2][]uint32{{{1, 2}, {3}}, {{1, 2, 3, 4}}, {{3}, {4}}, {{5, 6}}},
	}
	w.masses[5] = entity.MakeMass(5e6, 0)
	w.view(t, func(view *state.View) {
		r := query.FeedRequest{Collection: "default", Limit: 10, Now: now, User: "u0", Personal: true, Unseen: true, Explain: true}
		feed, err := querytest.Feed(view, r)
		if err != nil || len(feed.Items) != 3 {
			t.Fatalf("feed %+v, %v", feed, err)
		}
		// Two neighbours are too little evidence to outweigh the most popular item.
		popular, voted := feed.Items[0], feed.Items[1]
		if e := voted.Explanation; voted.ID != itemName(4) || e.Neighbours != 2 || !slices.Equal(e.Because, []string{itemName(3), itemName(1), itemName(2)}) || e.Popularity != 0 {
			t.Errorf("second %q because of %+v", voted.ID, e)
		}
		if e := popular.Explanation; popular.ID != itemName(6) || e.Neighbours != 0 || e.Because != nil || e.Personal != 0 || popular.Score != 0.6 {
			t.Errorf("first %q with %g because of %+v", popular.ID, popular.Score, e)
		}
		r.Like = []string{"nothing"}
		if _, err := querytest.Feed(view, r); err == nil {
			t.Error("a feed of items like one that does not exist")
		} else if e, ok := errors.AsType[*query.NoItemError](err); !ok || e.ID != "nothing" {
			t.Errorf("error %v", err)
		}
	})
}
