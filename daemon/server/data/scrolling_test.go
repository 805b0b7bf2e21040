package data

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/testenv"
)

// reader is the user who scrolls.
const reader = "u0"

// changingShop has the same changing items in a replicated and in a sharded collection.
type changingShop struct {
	*pair
	random *rand.Rand
	makers map[string]int // of each item that was written
}

func newChangingShop(x *twins, items int, seed uint64) *changingShop {
	s := &changingShop{pair: pairOf(x), random: rand.New(rand.NewPCG(seed, 0)), makers: map[string]int{}}
	x.entry(command.EncodeFeature(ident.Eager))
	schema := entity.Schema{HalfLife: time.Hour, Types: []entity.SignalType{{Name: "shown"}, {Name: "view", Milli: 1000}}, LikeMinUsers: 1}
	x.write(func(c string) command.Record {
		return command.Collection{Name: c, Schema: schema, Sharded: c == "parts"}
	})
	for i := range items {
		s.put(fmt.Sprint("p", i))
		s.signal("view", fmt.Sprint("p", s.random.IntN(i+1)), fmt.Sprint("u", s.random.IntN(8)))
	}
	x.index()
	return s
}

func (s *changingShop) put(id string) {
	title := []string{"chair", "oak chair", "chair oak", "oak table", "red chair with arms", "lamp"}[s.random.IntN(6)]
	s.makers[id] = s.random.IntN(4)
	attrs := fmt.Appendf(nil, `{"maker":{"id":%d},"price":%d,"title":%q}`, s.makers[id], s.random.IntN(30), title)
	vector := floats(s.random.Float32(), s.random.Float32(), 1)
	s.x.write(func(c string) command.Record { return command.Item{Collection: c, ID: id, Attrs: attrs} })
	s.x.write(func(c string) command.Record { return command.Embedding{Collection: c, Item: id, Vector: vector} })
}

func (s *changingShop) signal(typ, id, user string) {
	milli := 1000 + s.random.Uint64N(5000)
	s.x.write(func(c string) command.Record {
		return command.Signal{Collection: c, Item: id, User: user, Type: typ, Milli: milli}
	})
}

// change makes one random write, which leaves the item p0 in the catalogue.
func (s *changingShop) change() {
	id := fmt.Sprint("p", 1+s.random.IntN(len(s.makers)+1))
	switch s.random.IntN(6) {
	case 0, 1:
		s.put(id)
	case 2:
		s.x.write(func(c string) command.Record { return command.Delete{Collection: c, ID: id} })
	default:
		s.signal("view", id, fmt.Sprint("u", s.random.IntN(8)))
	}
}

// list is a search or a feed.
type list struct {
	search *query.SearchRequest
	feed   FeedRequest
}

func drawList(t *rapid.T) list {
	sorts := []query.Sort{nil, nil, nil, {{Attribute: "price"}}, {query.Newest}, {query.Trending}}
	l := list{feed: FeedRequest{
		Collection: rapid.SampledFrom([]string{"whole", "parts"}).Draw(t, "collection"),
		User:       rapid.SampledFrom([]string{reader, ""}).Draw(t, "user"),
		Sort:       rapid.SampledFrom(sorts).Draw(t, "sort"),
	}}
	if rapid.Bool().Draw(t, "filtered") {
		l.feed.Filter, _ = filter.Parse("price:..20")
	}
	similar := l.feed.Sort == nil && rapid.IntRange(0, 2).Draw(t, "similar") == 0
	if l.feed.Sort == nil && rapid.IntRange(0, 2).Draw(t, "diverse") == 0 {
		l.feed.Diversity = query.Diversity{Attribute: "maker.id", Most: 1}
	}

	switch f := &l.feed; {
	case rapid.Bool().Draw(t, "search"):
		text := rapid.SampledFrom([]string{"", "chair", "oak chair"}).Draw(t, "text")
		l.search = &query.SearchRequest{Collection: f.Collection, Text: text, User: f.User, Sort: f.Sort, Filter: f.Filter, Diversity: f.Diversity}
		if similar {
			l.search.Vector = floats(1, 0, 1)
		}
	case similar:
		f.Like = []string{"gone", "p0"}
	}
	return l
}

// read returns a page of a list, with or without its diversity.
func (s *changingShop) read(t rapid.TB, l list, next string, limit int, diverse bool) (ids []string, _ string) {
	ctx, b := s.entry.Open(context.Background())
	defer b.Close()
	if !diverse {
		l.feed.Diversity = query.Diversity{}
	}

	if l.search != nil {
		r := SearchRequest{SearchRequest: *l.search, Page: Page{Next: next}}
		r.Limit, r.Diversity = limit, l.feed.Diversity
		out, _, err := s.entry.Search(ctx, r)
		if err != nil {
			t.Fatal(err)
		}
		for _, item := range out.Results {
			ids = append(ids, item.ID)
		}
		return ids, out.Next
	}

	l.feed.Limit, l.feed.Page, l.feed.Complete = limit, Page{Next: next}, true
	out, _, err := s.entry.Feed(ctx, l.feed)
	if err != nil {
		t.Fatal(err)
	}
	for _, item := range out.Results {
		ids = append(ids, item.ID)
	}
	return ids, out.Next
}

// Whatever is written between two pages, a page has the first items of the present list that were on no earlier page, and the pages
// end only when no such item is left. So nothing comes twice, and nothing that is in the list all the time is passed over.
func TestPages_AreTheBestOfTheRest(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		x := newTwins(t, rapid.IntRange(1, 3).Draw(t, "shards"))
		defer x.close()
		s := newChangingShop(x, rapid.SampledFrom([]int{25, 8, 40}).Draw(t, "items"), rapid.Uint64().Draw(t, "seed"))
		for range 4 {
			s.scroll(t, drawList(t))
		}
	})
}

func (s *changingShop) scroll(t *rapid.T, l list) {
	var shown []string
	for next := ""; ; {
		limit := rapid.IntRange(2, 9).Draw(t, "limit")
		rest, _ := s.read(t, l, "", api.MaxFeedLimit, false)
		rest = slices.DeleteFunc(rest, func(id string) bool { return slices.Contains(shown, id) })
		var want []string
		for _, id := range rest {
			sameMaker := func(other string) bool { return s.makers[other] == s.makers[id] }
			if len(want) < limit && (l.feed.Diversity.Most == 0 || !slices.ContainsFunc(want, sameMaker)) {
				want = append(want, id)
			}
		}

		var got []string
		got, next = s.read(t, l, next, limit, true)
		if !slices.Equal(got, want) {
			t.Fatalf("after %v, the page is %v, want %v", shown, got, want)
		}
		// A diverse page that is full does not know whether it is the last one.
		if open := l.feed.Diversity.Most > 0 && len(got) == limit; (next != "") != (len(rest) > len(got) || open) {
			t.Fatalf("%d items are left, and the cursor is %q", len(rest)-len(got), next)
		}
		if next == "" {
			return
		}

		shown = append(shown, got...)
		for _, id := range got[:rapid.IntRange(0, len(got)).Draw(t, "impressions")] {
			s.signal("shown", id, reader)
		}
		for range rapid.IntRange(0, 4).Draw(t, "writes") {
			s.change()
		}
		s.x.index()
	}
}

// A cursor forgets its items at the limit, and a list that does not change still continues to its end.
func TestPages_ContinueBeyondTheRememberedItems(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const items = 2*api.MaxRemembered + 300
	x := newTwins(t, 3)
	defer x.close()
	x.entry(command.EncodeFeature(ident.Eager))
	stock(x, items, rand.New(rand.NewPCG(1, 2)))
	s := &changingShop{pair: pairOf(x)}

	for _, collection := range []string{"whole", "parts"} {
		for _, c := range []struct {
			feed FeedRequest
			want int
		}{
			{FeedRequest{}, items},
			{FeedRequest{Sort: query.Sort{{Attribute: "price"}}}, items},
			{FeedRequest{Diversity: query.Diversity{Attribute: "year", Most: 40}}, api.MaxRemembered},
		} {
			c.feed.Collection = collection
			var all []string
			for next, first := "", true; first || next != ""; first = false {
				var page []string
				page, next = s.read(t, list{feed: c.feed}, next, 333, true)
				all = append(all, page...)
			}
			read := len(all)
			slices.Sort(all)
			if different := len(slices.Compact(all)); read != c.want || different != c.want {
				t.Errorf("%+v: the pages have %d items, of which %d differ; want %d", c.feed, read, different, c.want)
			}
		}
	}
}

// Shown items are left out before the others are counted. If the hash of one were that of an item which the cursor only counts, the
// next page would begin one item too late, and the risk of that would grow with the depth.
func TestPages_LoseNoItemBeyondTheRememberedOnes(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const limit = api.MaxRemembered
	x := newTwins(t, 3)
	defer x.close()
	x.entry(command.EncodeFeature(ident.Eager))
	stock(x, 2*limit, rand.New(rand.NewPCG(1, 2)))
	entry := pairOf(x).entry

	read := func(collection string, seed uint64) (all []string) {
		ctx, b := entry.Open(context.Background())
		defer b.Close()
		for page := (Page{List: seed}); len(all) == 0 || page.Next != ""; {
			out, _, err := entry.Feed(ctx, FeedRequest{Collection: collection, Limit: limit / 2, Page: page, Complete: true})
			if err != nil {
				t.Fatal(err)
			}
			for _, item := range out.Results {
				all = append(all, item.ID)
			}
			page.Next = out.Next
		}
		return all
	}
	want := read("whole", 0)

	// The counted item and the shown one are in the same shard, which has a count of its own.
	counted, third := want[:limit], want[limit:limit+limit/2]
	inFirstShard := func(ids []string) []string {
		return slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return x.p.Of(shard.SlotOf("parts", id)) != 1 })
	}
	counted, third = inFirstShard(counted), inFirstShard(third)
	seed := uint64(27858) // The search ends at once, unless the stock has changed.
	for !slices.ContainsFunc(counted, (query.Shown{Seed: seed}).With(third).Has) {
		seed++
	}

	for _, collection := range []string{"whole", "parts"} {
		if got := read(collection, seed); !slices.Equal(got, want) {
			t.Errorf("%s: the pages have %d items, want the same %d as without a collision", collection, len(got), len(want))
		}
	}
}
