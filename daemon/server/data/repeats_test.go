package data

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/testenv"
)

const minutesPerDay = 24 * 60

// habits is a ledger of the times at which each user chose each item, in Unix milliseconds.
type habits map[string]map[string][]int64

// days returns the distinct days on which user chose id, in ascending order.
func (h habits) days(user, id string) (days []entity.Day) {
	for _, at := range h[user][id] {
		days = append(days, entity.DayOf(at))
	}
	slices.Sort(days)
	return slices.Compact(days)
}

// again returns the score of id in user's feed with order=again.
func (h habits) again(user, id string) (score float64) {
	const millisPerDay = minutesPerDay * 60_000
	end := float64(entity.DayOf(noon) + 1)

	days := h.days(user, id)
	for i, day := range days {
		age := end - float64(day)
		if i == len(days)-1 {
			age = end - float64(slices.Max(h[user][id]))/millisPerDay
		}
		score += 1 / math.Sqrt(1+age/30)
	}
	return score
}

// marketWithHabits returns a market in which users come back to a few items each.
func marketWithHabits(t *testing.T, seed uint64) (*market, habits) {
	m := newMarket(t, ident.Eager)
	random := rand.New(rand.NewPCG(seed, 0))
	for i := range 30 {
		m.write(itemOf(fmt.Sprint("p", i), map[string]any{"title": fmt.Sprint("park ", drawn(random, "north", "south"), " ", i), "zone": i % 3}))
	}

	all := habits{}
	var signals []command.Record
	for u := range 10 {
		user := fmt.Sprint("u", u)
		all[user] = map[string][]int64{}
		for range 40 {
			id := fmt.Sprint("p", (3*u+random.IntN(1+random.IntN(14)))%30)
			signal := viewOf(user, id, random.IntN(20*minutesPerDay))
			signals = append(signals, signal)
			all[user][id] = append(all[user][id], signal.At)
		}
	}
	m.write(signals...)
	m.write(signals[:100]...) // A retry counts once.
	return m, all
}

func TestRepeats_AreCountedInTheHistory(t *testing.T) {
	t.Parallel()
	m, all := marketWithHabits(t, 1)
	ctx, budget := m.entry.Open(context.Background())
	defer budget.Close()

	for _, c := range bothCollections {
		for user := range all {
			history, _, err := m.entry.History(ctx, HistoryRequest{Collection: c, User: user, Limit: 100})
			if err != nil || len(history.Interactions) != len(all[user]) {
				t.Fatalf("%s in %s has %d interactions, want %d: %v", user, c, len(history.Interactions), len(all[user]), err)
			}
			for _, x := range history.Interactions {
				if want := len(all.days(user, x.Item)); x.Count != want {
					t.Errorf("%s in %s chose %s on %d days, want %d", user, c, x.Item, x.Count, want)
				}
			}
		}
	}
}

func TestRepeats_StartAtOneWithTheCapability(t *testing.T) {
	t.Parallel()
	m := newMarket(t, ident.Eager&^ident.CapRepeats)
	m.write(itemOf("p", map[string]any{}), viewOf("u", "p", 5*minutesPerDay), viewOf("u", "p", 4*minutesPerDay))

	again := func(c string) listing {
		return listing{isFeed: true, again: true, seen: true, SearchRequest: SearchRequest{SearchRequest: query.SearchRequest{Collection: c, User: "u", Limit: 5}}}
	}
	m.x.entry(command.EncodeFeature(ident.CapRepeats))
	m.write(viewOf("u", "p", minutesPerDay))
	for _, c := range bothCollections {
		if page, _ := m.whole(again(c)); len(page) != 1 || page[0].count != 2 {
			t.Errorf("%s has %+v, want one item with the count 2", c, page)
		}
	}
}

func TestAgain_IsThatOfAScan(t *testing.T) {
	t.Parallel()
	m, all := marketWithHabits(t, 2)
	m.write(command.Delete{ID: "p4"}, command.Signal{User: "u0", Item: "p0", Type: "no", Milli: 1000, At: noon})
	delete(all["u0"], "p0")

	random := rand.New(rand.NewPCG(2, 1))
	for range 60 {
		r := listing{isFeed: true, again: true, seen: true}
		r.Collection = drawn(random, bothCollections...)
		r.User = fmt.Sprint("u", random.IntN(11))
		r.Limit = drawn(random, 1, 3, 50)
		r.Filter = m.filter(drawn(random, "", "zone:0|1"))
		visible := m.filter(drawn(random, "", "", "zone:1|2"))
		if len(visible) > 0 {
			r.Read.Scope = &Scope{Items: visible}
		}
		boost := query.Boost{Filter: m.filter("zone:1"), Factor: drawn(random, 1, 0.2, 4)}
		if boost.Factor != 1 {
			r.Boosts = []query.Boost{boost}
		}

		scores := map[string]float64{}
		for id := range all[r.User] {
			attrs, exists := m.attrs[id]
			if !exists || !r.Filter.Matches(id, attrs) || !visible.Matches(id, attrs) {
				continue
			}
			scores[id] = all.again(r.User, id)
			if boost.Filter.Matches(id, attrs) {
				scores[id] *= boost.Factor
			}
		}
		want := slices.SortedFunc(maps.Keys(scores), func(a, b string) int { return cmp.Compare(scores[b], scores[a]) })

		got, order := m.pages(r, 50)
		if !slices.Equal(resultIDs(got), want) || order != "again" {
			t.Fatalf("%+v has %v in the order %s, want %v", r, resultIDs(got), order, want)
		}
		for _, x := range got {
			if !about(x.score, scores[x.id]) || !about(x.votes*x.factor, x.score) || x.count != len(all.days(r.User, x.id)) {
				t.Fatalf("%+v has %+v, want the score %v", r, x, scores[x.id])
			}
		}
	}
}

// A page is the beginning of the whole list, which no bound prunes, and is the same in shards.
func TestRepeats_RankAlikeInShardsAndOnEveryPage(t *testing.T) {
	t.Parallel()
	m, all := marketWithHabits(t, 3)

	random := rand.New(rand.NewPCG(3, 1))
	for range 60 {
		r := listing{isFeed: random.IntN(2) == 0, seen: true}
		r.User = fmt.Sprint("u", random.IntN(10))
		r.Filter = m.filter(drawn(random, "", "zone:0|1"))
		if random.IntN(2) == 0 {
			r.Boosts = []query.Boost{{Filter: m.filter("zone:1"), Factor: 3}}
		}
		if !r.isFeed {
			r.Personal = true
			r.SetInput(drawn(random, "", "park", "north", "p7"))
		}

		r.Collection = "whole"
		want, _ := m.whole(r)
		for _, x := range want {
			days := len(all.days(r.User, x.id))
			if days == 1 {
				days = 0
			}
			if x.count != days {
				t.Fatalf("%+v explains %s with the count %d, want %d", r, x.id, x.count, days)
			}
		}

		r.Limit = 2
		for _, r.Collection = range bothCollections {
			got, _ := m.pages(r, 20)
			same := func(a, b result) bool { return a.id == b.id && about(a.score, b.score) && a.count == b.count }
			if !slices.EqualFunc(got, want, same) {
				t.Fatalf("%+v has\n%+v, want\n%+v", r, got, want)
			}
		}
	}
}

func TestRepeats_PutADailyChoiceFirst(t *testing.T) {
	t.Parallel()
	m := newMarket(t, ident.Eager)
	var signals []command.Record
	for _, id := range []string{"daily", "other", "reloaded"} {
		m.write(itemOf(id, map[string]any{"title": id + " park"}))
	}
	for n := range 20 {
		rider := fmt.Sprint("rider", n)
		signals = append(signals, viewOf("ann", "daily", n*minutesPerDay), viewOf(rider, "reloaded", n), viewOf(rider, "other", n))
		signals = append(signals, viewOf("ann", "reloaded", n), viewOf("ann", "reloaded", 20+n))
	}
	m.write(signals...)

	for _, c := range bothCollections {
		search := listing{SearchRequest: SearchRequest{SearchRequest: query.SearchRequest{Collection: c, User: "ann", Personal: true, Text: "park"}}}
		feed := listing{isFeed: true, seen: true, SearchRequest: SearchRequest{SearchRequest: query.SearchRequest{Collection: c, User: "ann"}}}
		for _, r := range []listing{search, feed} {
			if page, _ := m.whole(r); page[0].id != "daily" || page[0].count != 20 {
				t.Errorf("%+v begins with %+v", r, page[0])
			}
		}

		// Typing a title still finds that item.
		search.Text = "other park"
		if page, _ := m.whole(search); page[0].id != "other" {
			t.Errorf("%+v begins with %+v", search, page[0])
		}
	}
}

// marketWithRegular returns a market in which Ann has bought more items repeatedly than fit on a page, and a few
// once. Other customers have bought those items and the ones that start with "new".
func marketWithRegular(t *testing.T) *market { return marketWithRegularAt(t, ident.Eager) }

func marketWithRegularAt(t *testing.T, features ident.Capabilities) *market {
	m := newMarket(t, features)
	random := rand.New(rand.NewPCG(4, 0))

	var items, signals []command.Record
	for i := range 30 {
		own, unseen := fmt.Sprint("own", i), fmt.Sprint("new", i)
		items = append(items, itemOf(own, map[string]any{"zone": i % 3, "model": i / 2}))
		items = append(items, itemOf(unseen, map[string]any{"zone": i % 3, "model": 10 + i/2}))

		for day := range 1 + i%7 {
			signals = append(signals, viewOf("ann", own, day*minutesPerDay+i))
		}
		for range 6 {
			user := fmt.Sprint("u", random.IntN(12))
			signals = append(signals, viewOf(user, own, random.IntN(5000)), viewOf(user, unseen, random.IntN(5000)))
		}
	}
	m.write(items...)
	m.write(signals...)
	return m
}

func TestFeedWithSeenItems_ReservesEverySixthPosition(t *testing.T) {
	t.Parallel()
	m := marketWithRegular(t)

	for _, r := range []listing{
		{},
		{SearchRequest: SearchRequest{SearchRequest: query.SearchRequest{Filter: m.filter("zone:0|1")}}},
		{SearchRequest: SearchRequest{SearchRequest: query.SearchRequest{Boosts: []query.Boost{{Filter: m.filter("zone:1"), Factor: 0.5}}}}},
		{SearchRequest: SearchRequest{SearchRequest: query.SearchRequest{Distinct: "model"}}},
	} {
		r.isFeed = true
		r.seen = true
		r.User = "ann"
		r.Collection = "whole"
		whole, _ := m.whole(r)
		want := resultIDs(whole)
		for position := 6; position <= 18; position += 6 {
			if !strings.HasPrefix(want[position-1], "new") {
				t.Errorf("position %d of %v is not new", position, want)
			}
		}
		if different := slices.Compact(slices.Sorted(slices.Values(want))); len(different) != len(want) {
			t.Errorf("%v has an item twice", want)
		}

		// Neither the page size, an offset nor sharding changes the list.
		for _, r.Collection = range bothCollections {
			for _, r.Limit = range []int{1, 4, 7, 100} {
				for _, offset := range []int{0, 5, 8} {
					r.Page = Page{Offset: offset}
					if got, _ := m.pages(r, 60); !slices.Equal(resultIDs(got), want[offset:]) {
						t.Fatalf("%s with limit %d and offset %d has\n%v, want\n%v", r.Collection, r.Limit, offset, resultIDs(got), want[offset:])
					}
				}
			}
		}
	}
}

// Ann's items fill more than the pages that a cursor remembers, so unseen items are still ahead of their rank when the
// cursor falls back to positions.
func TestFeedWithSeenItems_FetchesOnlyItsPageFromShardsAtAnyDepth(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const own, limit = api.MaxRemembered + 200, 100
	m := newMarket(t, ident.Eager)
	var records []command.Record
	for i := range own {
		id := fmt.Sprint("own", i)
		records = append(records, itemOf(id, map[string]any{}), viewOf("ann", id, 1), viewOf("ann", id, 2*minutesPerDay))
	}
	for i := range 600 {
		records = append(records, itemOf(fmt.Sprint("new", i), map[string]any{}))
	}
	m.write(records...)

	r := feedOf("whole", "ann", limit)
	r.seen = true
	want, _ := m.whole(r)

	var fetched atomic.Int64
	m.entry.Shards.Remote = &editedHolder{pair: m.pair, edit: func(p *ShardPart) {
		if p.Feed != nil {
			fetched.Add(int64(len(p.Feed.Items)))
		}
	}}

	r.Collection = "parts"
	for start := 0; start < len(want); start += limit {
		fetched.Store(0)
		page, next, _, err := m.read(r)
		if err != nil || !slices.Equal(resultIDs(page), resultIDs(want[start:start+limit])) {
			t.Fatalf("the page at %d is %v, want %v; error %v", start, resultIDs(page), resultIDs(want[start:start+limit]), err)
		}
		if n := fetched.Load(); n > 3*limit {
			t.Errorf("the page at %d has fetched %d items", start, n)
		}
		r.Page = Page{Next: next}
	}
}

func TestFeedWithSeenItems_KeepsItsOrderInShardsWhenAnUpgradeIsFinalized(t *testing.T) {
	t.Parallel()
	m := marketWithRegularAt(t, ident.Eager&^capMixedShards)
	r := feedOf("parts", "ann", 7)
	r.seen = true
	want, _ := m.whole(r)

	r.Page = Page{Offset: 6}
	first, next, _, err := m.read(r)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := decodeCursor(next, 0, len(m.x.p.Shards)); err != nil {
		t.Errorf("a member of 0.8.0 would refuse the cursor: %v", err)
	}

	m.x.entry(command.EncodeFeature(capMixedShards))
	r.Page = Page{Next: next}
	rest, _ := m.pages(r, len(want))
	if got := resultIDs(append(first, rest...)); !slices.Equal(got, resultIDs(want[6:])) {
		t.Errorf("the pages have\n%v, want\n%v", got, resultIDs(want[6:]))
	}
}

func TestFeedWithSeenItems_IsDiversifiedAlikeInShards(t *testing.T) {
	t.Parallel()
	m := marketWithRegular(t)

	r := listing{isFeed: true, seen: true}
	r.User = "ann"
	r.Limit = 8
	r.Diversity = query.Diversity{Attribute: "zone", Most: 3}
	r.Collection = "whole"
	want, _ := m.pages(r, 30)
	r.Collection = "parts"
	got, _ := m.pages(r, 30)
	if len(want) != len(m.attrs) || !slices.Equal(resultIDs(got), resultIDs(want)) {
		t.Errorf("the shards have\n%v, want all %d items in the order\n%v", resultIDs(got), len(m.attrs), resultIDs(want))
	}
}

func TestRepeats_LiftOnlyTheRepeatedItem(t *testing.T) {
	t.Parallel()
	m := newMarket(t, ident.Eager)
	for _, id := range []string{"once", "twice"} {
		m.write(itemOf(id, map[string]any{"title": id + " park"}), viewOf("ann", id, 1))
	}

	// personalParts returns the search factor and the personal part of the feed score of id, in both collections.
	personalParts := func(id string) (parts []float64) {
		for _, c := range bothCollections {
			r := listing{SearchRequest: SearchRequest{SearchRequest: query.SearchRequest{Collection: c, User: "ann", Personal: true, Text: "park"}}}
			found, _ := m.whole(r)
			r.isFeed = true
			r.seen = true
			feed, _ := m.whole(r)
			parts = append(parts, found[slices.Index(resultIDs(found), id)].factor, feed[slices.Index(resultIDs(feed), id)].votes)
		}
		return parts
	}
	before := personalParts("once")

	m.write(viewOf("ann", "twice", 2*minutesPerDay))
	if after := personalParts("once"); !slices.Equal(after, before) {
		t.Errorf("the repeat of another item changed %v to %v", before, after)
	}
	for i, part := range personalParts("twice") {
		if part <= before[i] {
			t.Errorf("the repeated item has %v, and the other one %v", part, before[i])
		}
	}
}

func TestVotes_OfOneStrangerDoNotOutweighPopularity(t *testing.T) {
	t.Parallel()
	m := newMarket(t, ident.Eager)
	for _, id := range []string{"shared", "obscure", "popular"} {
		m.write(itemOf(id, map[string]any{}))
	}
	signals := []command.Record{viewOf("ann", "shared", 1), viewOf("bob", "shared", 2), viewOf("bob", "obscure", 3)}
	for n := range 30 {
		signals = append(signals, viewOf(fmt.Sprint("u", n), "popular", n))
	}
	m.write(signals...)

	for _, c := range bothCollections {
		feed := listing{isFeed: true, SearchRequest: SearchRequest{SearchRequest: query.SearchRequest{Collection: c, User: "ann"}}}
		page, _ := m.whole(feed)
		if got := resultIDs(page); !slices.Equal(got, []string{"popular", "obscure"}) {
			t.Errorf("%s has %+v", c, page)
		}
	}
}
