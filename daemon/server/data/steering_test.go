package data

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/testenv"
)

// market is twins with a member that reads them. Each read goes through Data, and each query of a shard through JSON.
type market struct {
	*pair
	t      *testing.T
	attrs  map[string][]byte  // by id
	viewed map[[2]string]bool // by user and item id
}

var bothCollections = []string{"whole", "parts"}

func newMarket(t *testing.T, features ident.Capabilities) *market {
	m := &market{pair: pairOf(newTwins(t, 3)), t: t, attrs: map[string][]byte{}, viewed: map[[2]string]bool{}}
	t.Cleanup(m.x.close)
	m.x.entry(command.EncodeFeature(features))
	m.declare("")
	return m
}

// declare creates both collections, or replaces their rules.
func (m *market) declare(rules entity.Rules) {
	schema := entity.DefaultCollection().Schema
	schema.Rules = rules
	schema.Types = append(schema.Types, entity.SignalType{Name: "no"})
	schema.Meanings = map[string]entity.Meaning{"no": entity.Dislike}
	m.x.write(func(c string) command.Record {
		return command.Collection{Name: c, Schema: schema, Sharded: c == "parts"}
	})
}

// write applies records to both collections, and indexes them.
func (m *market) write(records ...command.Record) {
	var w command.Write
	for _, record := range records {
		for _, c := range bothCollections {
			switch r := record.(type) {
			case command.Item:
				r.Collection, m.attrs[r.ID] = c, r.Attrs
				w.Records = append(w.Records, r)
			case command.Delete:
				r.Collection = c
				delete(m.attrs, r.ID)
				w.Records = append(w.Records, r)
			case command.Signal:
				m.viewed[[2]string{r.User, r.Item}] = r.Type == "view"
				r.Collection = c
				w.Records = append(w.Records, r)
			case command.Embedding:
				r.Collection = c
				w.Records = append(w.Records, r)
			}
		}
	}
	m.x.entry(command.EncodeWrites(ident.MakeStamp(noon)+ident.Stamp(m.x.next), [][]byte{command.EncodeWrite(w)}))
	m.x.index()
}

func itemOf(id string, attrs map[string]any) command.Item {
	encoded, _ := json.Marshal(attrs) // It sorts the keys, and cannot fail for these values.
	return command.Item{ID: id, Attrs: encoded}
}

func viewOf(user, id string, minutesAgo int) command.Signal {
	return command.Signal{User: user, Item: id, Type: "view", Milli: 1000, At: noon - int64(minutesAgo)*60_000}
}

func (m *market) filter(text string) filter.Filter {
	f, err := filter.Parse(text)
	if err != nil {
		m.t.Fatal(err)
	}
	return f
}

func (m *market) scope(items string, attributes ...string) *Scope {
	return &Scope{Scope: api.Scope{Attributes: attributes}, Items: m.filter(items)}
}

// result is what searches and feeds have in common.
type result struct {
	id       string
	score    float64
	partial  bool
	distance *float64
	because  []string
	votes    float64 // the personal part in a feed
	factor   float64 // by the explanation
	count    int     // likewise
}

// listing is a search or, with isFeed, a feed.
type listing struct {
	SearchRequest
	isFeed, byScore, seen, again bool
	like                         []string
}

// read returns a page, and the cursor of the next one. The counts of a search are in description.
func (m *market) read(r listing) (page []result, next, description string, _ error) {
	ctx, budget := m.entry.Open(context.Background())
	defer budget.Close()
	r.Explain = true
	r.Complete = true

	boostOf := func(e *api.BoostExplanation) float64 { return cmp.Or(e, &api.BoostExplanation{Factor: 1}).Factor }
	if r.isFeed {
		feed, _, err := m.entry.Feed(ctx, FeedRequest{
			Collection: r.Collection, Limit: r.Limit, User: r.User, Diversity: r.Diversity, ByScore: r.byScore, Seen: r.seen, Again: r.again, Like: r.like,
			Filter: r.Filter, Explain: true, Complete: true, Read: r.Read, Sort: r.Sort, Page: r.Page, Boosts: r.Boosts, Near: r.Near,
			Distinct: r.Distinct, Without: r.Without, Merchandising: r.Merchandising,
		})
		for _, x := range feed.Results {
			e := cmp.Or(x.Explanation, &api.FeedExplanation{})
			page = append(page, result{id: x.ID, score: x.Score, distance: x.Distance, because: e.Because, votes: e.Personal, factor: boostOf(e.Boost), count: e.Count})
		}
		return page, feed.Next, feed.Order, err
	}

	found, _, err := m.entry.Search(ctx, r.SearchRequest)
	for _, x := range found.Results {
		e := cmp.Or(x.Explanation, &api.SearchExplanation{})
		page = append(page, result{id: x.ID, score: x.Score, partial: x.Partial, distance: x.Distance, factor: boostOf(e.Boost) * cmp.Or(e.PersonalFactor, 1), count: e.Count})
	}
	return page, found.Next, fmt.Sprint(*cmp.Or(found.Matches, new(int)), found.PartialMatches, found.Facets), err
}

// pages returns so many pages of a list, by its cursors.
func (m *market) pages(r listing, count int) (all []result, description string) {
	m.t.Helper()
	for range count {
		page, next, described, err := m.read(r)
		if err != nil {
			m.t.Fatalf("%+v: %v", r, err)
		}
		all, description = append(all, page...), described
		if next == "" {
			break
		}
		r.Page = Page{Next: next}
	}
	return all, description
}

// whole returns all of a list as one page.
func (m *market) whole(r listing) ([]result, string) {
	m.t.Helper()
	r.Limit = len(m.attrs) + 1
	return m.pages(r, 1)
}

func resultIDs(results []result) (ids []string) {
	for _, x := range results {
		ids = append(ids, x.id)
	}
	return ids
}

func about(a, b float64) bool { return math.Abs(a-b) <= 1e-9*max(math.Abs(a), math.Abs(b)) }

func drawn[T any](rng *rand.Rand, choices ...T) T { return choices[rng.IntN(len(choices))] }

// stockShop writes products with few different texts, so that many scores are equal. Some have no signals. Users u0 to u39 have histories.
func (m *market) stockShop(rng *rand.Rand, items, embedded int) {
	words := []string{"lamp", "lamp", "lamp", "lamp", "oak", "oak", "desk", "red", "tall"}
	var records []command.Record
	for i := range items {
		id := fmt.Sprint("p", i)
		title := make([]string, 2+rng.IntN(4))
		for j := range title {
			title[j] = drawn(rng, words...)
		}
		records = append(records, itemOf(id, map[string]any{
			"about": strings.Join(title, " ") + " for sale", "brand": rng.IntN(1 + rng.IntN(40)), "price": rng.IntN(100), "stock": rng.IntN(3) > 0,
		}))
		if i < embedded {
			records = append(records, command.Embedding{Item: id, Vector: floats(rng.Float32()-0.5, rng.Float32()-0.5, rng.Float32()-0.5)})
		}
		if rng.IntN(3) > 0 {
			views := viewOf("", id, drawn(rng, 0, 0, 20_000))
			views.Milli = 1000 * uint64(1+200/(1+rng.IntN(200)))
			records = append(records, views)
		}
	}
	for i := range 40 * 12 {
		signal := viewOf(fmt.Sprint("u", i%40), fmt.Sprint("p", rng.IntN(1+rng.IntN(items/3))*3), 1000+i)
		if i%40 >= 30 && i < 80 {
			signal.Type = "no"
		}
		records = append(records, signal)
	}
	m.write(records...)
	m.write(command.Delete{ID: "p3"}, command.Delete{ID: "p10"})
}

func (m *market) drawBoosts(rng *rand.Rand) (boosts []query.Boost) {
	for range drawn(rng, 1, 1, 2, 2, 3, api.MaxBoosts) {
		text := drawn(rng, "stock:true", "brand:0", "brand:25", "brand:30|31", "-brand:1", "price:..4", "price>30,stock:false", "id:p77|p301", "brand:2 OR price:99", "none:1")
		boosts = append(boosts, query.Boost{Filter: m.filter(text), Factor: drawn(rng, 0.015625, 0.5, 1, 1.25, 2, 2, 7, 100)})
	}
	return boosts
}

func (m *market) factorOf(id string, boosts []query.Boost) float64 {
	factor := 1.0
	for _, b := range boosts {
		if b.Filter.Matches(id, m.attrs[id]) {
			factor *= b.Factor
		}
	}
	return factor
}

// checkSteered compares the first pages of a list with a scan that multiplies the scores of the whole plain list.
func (m *market) checkSteered(r listing, plain []result, factorOf func(id string) float64) {
	m.t.Helper()
	want := slices.Clone(plain)
	for i := range want {
		x := &want[i]
		x.factor = factorOf(x.id)
		if x.score < 0 {
			x.score /= x.factor
		} else {
			x.score *= x.factor
		}
	}
	tiered := len(r.Vector) == 0 && len(r.Sort) == 0
	slices.SortStableFunc(want, func(a, b result) int {
		if tiered && a.partial != b.partial {
			return map[bool]int{true: 1, false: -1}[a.partial]
		}
		if about(a.score, b.score) {
			return cmp.Compare(b.factor, a.factor)
		}
		return cmp.Compare(b.score, a.score)
	})

	const pages = 2
	got, _ := m.pages(r, pages)
	if len(got) != min(len(want), pages*r.Limit) {
		m.t.Fatalf("%+v has %d results of %d", r, len(got), len(want))
	}

	// Products that are equal on paper may differ in their last bits, and shards order equal texts in their own way. So a place must have
	// the right score, and each item its own.
	for i, x := range got {
		own := slices.IndexFunc(want, func(y result) bool { return y.id == x.id })
		isRight := own >= 0 && about(x.score, want[own].score) && about(x.factor, want[own].factor) && about(x.score, want[i].score)
		followsLowerFactor := i > 0 && got[i-1].score == x.score && got[i-1].factor < x.factor && (x.score == 0 || r.Text != "") && got[i-1].partial == x.partial
		isExact := x.score != 0 || x.id == want[i].id
		if !isRight || followsLowerFactor || !isExact || slices.Index(resultIDs(got), x.id) != i {
			m.t.Fatalf("%+v: place %d has %+v, want %+v", r, i, x, want[i])
		}
	}
}

func TestBoosts_GiveWhatAScanGives(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	m, rng := newMarket(t, ident.Eager), rand.New(rand.NewPCG(1, 2))
	m.stockShop(rng, 900, 150)

	byScore := query.SortKey{Attribute: api.SortByScore, Descending: true}
	for name, r := range map[string]listing{
		"popular":          {isFeed: true},
		"personal":         {isFeed: true, SearchRequest: SearchRequest{SearchRequest: query.SearchRequest{User: "u31"}}},
		"trending":         {isFeed: true, SearchRequest: SearchRequest{SearchRequest: query.SearchRequest{Sort: query.Sort{query.Trending}}}},
		"sorted by score":  {isFeed: true, SearchRequest: SearchRequest{SearchRequest: query.SearchRequest{Sort: query.Sort{byScore}}}},
		"no words":         {},
		"a word":           {SearchRequest: SearchRequest{SearchRequest: query.SearchRequest{Text: "lamp"}}},
		"two words":        {SearchRequest: SearchRequest{SearchRequest: query.SearchRequest{Text: "oak lamp"}}},
		"few matches":      {SearchRequest: SearchRequest{SearchRequest: query.SearchRequest{Text: "tall red desk lamp"}}},
		"a word, by score": {SearchRequest: SearchRequest{SearchRequest: query.SearchRequest{Text: "desk", Sort: query.Sort{byScore}}}},
		"a vector":         {SearchRequest: SearchRequest{SearchRequest: query.SearchRequest{Vector: floats(1, 2, 3)}}},
	} {
		for i, collection := range slices.Repeat(bothCollections, 2) {
			r.Collection, r.Boosts, r.Facets = collection, nil, []string{"stock"}
			r.Filter, r.Read.Scope = nil, nil
			if i >= 2 {
				r.Filter = m.filter(drawn(rng, "price:..60", "brand:0|1|2", "stock:true"))
				r.Read.Scope = drawn(rng, nil, m.scope("price>9"))
			}
			plain, counts := m.whole(r)
			if len(plain) < 10 {
				t.Fatalf("%s: only %d results", name, len(plain))
			}

			for range 4 {
				r.Boosts, r.Limit = m.drawBoosts(rng), drawn(rng, 1, 7, 20)
				m.checkSteered(r, plain, func(id string) float64 { return m.factorOf(id, r.Boosts) })
			}
			if _, boosted := m.pages(r, 1); boosted != counts {
				t.Errorf("%s: the counts are %s with boosts, and %s without", name, boosted, counts)
			}
		}
	}
}

// A list that is cut at its depth, or fused from such lists, keeps the scores of its items and takes in those that a boost lifts.
func TestBoosts_ReachBeyondTheCandidates(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	m, rng := newMarket(t, ident.Eager), rand.New(rand.NewPCG(3, 4))
	m.stockShop(rng, 600, 600)

	for name, r := range map[string]listing{
		"vector": {SearchRequest: SearchRequest{SearchRequest: query.SearchRequest{Vector: floats(1, 2, 3), Depth: 30}}},
		"hybrid": {SearchRequest: SearchRequest{SearchRequest: query.SearchRequest{Text: "oak", Vector: floats(1, 2, 3), Depth: 30}}},
		"like":   {isFeed: true, like: []string{"p0"}},
	} {
		for _, collection := range bothCollections {
			r.Collection, r.Boosts, r.Limit = collection, nil, 3
			plain, counts := m.whole(r)
			r.Boosts = []query.Boost{{Filter: m.filter("stock:true"), Factor: 1.05}}
			m.checkSteered(r, plain, func(id string) float64 { return m.factorOf(id, r.Boosts) })

			beyond := r
			beyond.Boosts, beyond.Filter = nil, filter.Filter{{Attribute: filter.ID, Values: resultIDs(plain), Not: true}}
			next, _ := m.pages(beyond, 1)
			r.Boosts = []query.Boost{{Filter: m.filter("id:" + next[0].id), Factor: 100}}
			if got, described := m.pages(r, 1); got[0].id != next[0].id || described != counts {
				t.Errorf("%s in %s begins with %s and counts %s, want %s and %s", name, collection, got[0].id, described, next[0].id, counts)
			}
		}
	}
}

// These are the documented factors for the items that a user has shown interest in.
const (
	recentInterestFactor = 3
	olderInterestFactor  = 2
)

func TestPersonalSearch_MultipliesByThePersonalPartOfTheFeed(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	m, rng := newMarket(t, ident.Eager), rand.New(rand.NewPCG(5, 6))
	m.stockShop(rng, 900, 150)

	for _, collection := range bothCollections {
		for _, user := range []string{"u1", "u2", "stranger"} {
			feed := listing{isFeed: true}
			feed.Collection, feed.User = collection, user
			items, _ := m.whole(feed)
			votes := map[string]float64{}
			for _, x := range items {
				votes[x.id] = x.votes
			}

			for _, asked := range []query.SearchRequest{{Text: "lamp"}, {Text: "oak lamp"}, {}, {Vector: floats(1, 0, 1)}} {
				r := listing{SearchRequest: SearchRequest{SearchRequest: asked}}
				r.Collection, r.User = collection, user
				r.Read.Scope = drawn(rng, nil, nil, m.scope("price>9"))
				plain, counts := m.whole(r)

				r.Personal, r.Limit = true, drawn(rng, 3, 20)
				r.Boosts = drawn(rng, nil, m.drawBoosts(rng))
				m.checkSteered(r, plain, func(id string) float64 {
					if m.viewed[[2]string{user, id}] {
						return m.factorOf(id, r.Boosts) * recentInterestFactor
					}

					// Votes and factors are both whole millionths.
					millionths := math.Floor(6 * math.Round(votes[id]*1e6))
					return m.factorOf(id, r.Boosts) * (1 + millionths/1e6)
				})
				if _, personal := m.pages(r, 1); personal != counts {
					t.Errorf("%+v: the counts are %s, and %s without the order", r, personal, counts)
				}
			}
		}

		// With dislikes, the factors of the whole list say what its first pages must be.
		r := listing{}
		r.Collection, r.User, r.Text = collection, "u31", "lamp"
		plain, _ := m.whole(r)
		r.Personal, r.Limit = true, 20
		all, _ := m.whole(r)
		m.checkSteered(r, plain, func(id string) float64 { return all[slices.Index(resultIDs(all), id)].factor })
		if !slices.ContainsFunc(all, func(x result) bool { return x.factor < 0.5 }) {
			t.Errorf("no item falls by a dislike in %s", collection)
		}
	}
}

func TestPersonalSearch_KeepsAnExactTitleFirst(t *testing.T) {
	t.Parallel()
	m := newMarket(t, ident.Eager)
	records := []command.Record{viewOf("ada", "tent", 1)}
	for id, title := range map[string]string{"exact": "Lamp", "liked": "Camping Lamp", "other": "Desk Lamp", "tent": "Tent"} {
		records = append(records, itemOf(id, map[string]any{"title": title}))
	}
	m.write(append(records, viewOf("bob", "tent", 2), viewOf("bob", "liked", 3), viewOf("", "other", 1), viewOf("", "other", 1))...)

	for _, collection := range bothCollections {
		r := listing{}
		r.Collection, r.User, r.Text, r.Personal = collection, "ada", "Lamp", true
		if got, _ := m.whole(r); !slices.Equal(resultIDs(got), []string{"exact", "liked", "other"}) {
			t.Errorf("%s: %+v", collection, got)
		}
	}
}

func TestPersonalSearch_HasFactorsForExactMatchesVotesAndInterests(t *testing.T) {
	t.Parallel()
	const want = "map[exact:14 liked:2.2 own:3]"
	m := newMarket(t, ident.Eager)
	for id, title := range map[string]string{"exact": "Lamp", "liked": "Camping Lamp", "own": "Desk Lamp"} {
		m.write(itemOf(id, map[string]any{"title": title}))
	}
	m.write(viewOf("ada", "own", 1), viewOf("bob", "own", 2), viewOf("bob", "liked", 3))

	for _, collection := range bothCollections {
		r := listing{}
		r.Collection, r.User, r.Text, r.Personal = collection, "ada", "Lamp", true
		results, _ := m.whole(r)
		factors := map[string]float64{}
		for _, x := range results {
			factors[x.id] = x.factor
		}
		if fmt.Sprint(factors) != want {
			t.Errorf("%s: the factors are %v, want %s", collection, factors, want)
		}
	}
}

// The user has no neighbours, and more interests than collaborative filtering considers. The favourite is the
// oldest of them, and has the lowest text score.
func TestPersonalSearch_BoostsTheUsersOwnInterests(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	dislike := viewOf("ada", "lamp0", 1)
	dislike.Type = "no"
	var records []command.Record
	for i := range 300 {
		tent := fmt.Sprint("tent", i)
		records = append(records, itemOf(fmt.Sprint("lamp", i), map[string]any{"about": "a tall oak desk light"}), itemOf(tent, map[string]any{"about": "a tall red dome tent"}), viewOf("ada", tent, 5))
	}
	records = append(records, itemOf("favourite", map[string]any{"about": "a very tall oak desk light"}), viewOf("ada", "favourite", 9))
	records = append(records, viewOf("ada", "lamp0", 2), dislike)

	m := newMarket(t, ident.Eager)
	m.write(records...)
	for _, collection := range bothCollections {
		r := listing{}
		r.Collection, r.User, r.Text = collection, "ada", "light"
		plain, _ := m.whole(r)

		r.Personal, r.Limit = true, 3
		m.checkSteered(r, plain, func(id string) float64 {
			if id == "favourite" {
				return olderInterestFactor
			}
			return 1
		})
	}
}

// Each shard has only a part of the history, so the shards must agree on which interests are recent.
func TestPersonalSearch_PrefersRecentInterests(t *testing.T) {
	t.Parallel()
	m := newMarket(t, ident.Eager)

	// The lamps 30 to 34 were bought in one order, which contains the user's 32nd latest interest.
	const firstOfOrder, lastOfOrder = 30, 34
	var records []command.Record
	want := map[string]float64{}
	for i := range 60 {
		id := fmt.Sprint("lamp", i)
		minutesAgo := i + 1
		if firstOfOrder <= i && i <= lastOfOrder {
			minutesAgo = firstOfOrder + 1
		}
		records = append(records, itemOf(id, map[string]any{"about": "a tall oak desk light"}), viewOf("ada", id, minutesAgo))

		want[id] = olderInterestFactor
		if i <= lastOfOrder {
			want[id] = recentInterestFactor
		}
	}
	m.write(records...)

	for _, collection := range bothCollections {
		r := listing{}
		r.Collection, r.User, r.Text = collection, "ada", "light"
		plain, _ := m.whole(r)

		r.Personal, r.Limit = true, 40
		m.checkSteered(r, plain, func(id string) float64 { return want[id] })
	}
}

func TestPersonalSearch_WeighsVotesByTheShareOfFreshInterests(t *testing.T) {
	t.Parallel()
	const week = 7 * 24 * 60
	for _, tc := range []struct {
		minutesAgo []int // of ada's interests
		want       float64
	}{
		// One neighbour with two shared items keeps a third of the vote.
		{[]int{1, 2}, 1 + 6.0/3},
		{[]int{1, week}, 1 + 4.5/3},
		{[]int{week, week + 1}, 1 + 3.0/3},
	} {
		m := newMarket(t, ident.Eager)
		m.write(itemOf("liked", map[string]any{"title": "Camping Lamp"}), viewOf("bob", "liked", 0))
		for i, minutesAgo := range tc.minutesAgo {
			id := fmt.Sprint("tent", i)
			m.write(itemOf(id, map[string]any{"title": "Tent"}), viewOf("ada", id, minutesAgo), viewOf("bob", id, 0))
		}

		for _, collection := range bothCollections {
			r := listing{}
			r.Collection, r.User, r.Text, r.Personal = collection, "ada", "lamp", true
			if got, _ := m.whole(r); len(got) != 1 || math.Abs(got[0].factor-tc.want) > 1e-5 {
				t.Errorf("%s, interests from %v minutes ago: %+v, want the factor %g", collection, tc.minutesAgo, got, tc.want)
			}
		}
	}
}
