package data

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/query/querytest"
	"github.com/tidaldb/tidal/testenv"
)

// shop is a model of twins with enough items for feeds to walk the ranking, and to abandon the walk.
type shop struct {
	*twins
	rng   *rand.Rand
	items map[string][]byte // attributes by id
	near  map[string]bool   // the items that have an embedding
	hides map[string]bool   // of the user u0
}

const shopItems = 500

func oneOf[T any](rng *rand.Rand, all ...T) T { return all[rng.IntN(len(all))] }

// product returns attributes for item i. Only the first half of the items has signals, so the new ones are many and unpopular.
func (s *shop) product(i int) []byte {
	members := []string{
		oneOf(s.rng, ``, `"brand":{"name":"Acme"},`, `"brand":[{"name":"Acme"},{"name":"Zeta"}],`, `"brand.name":"Dot",`, `"brand":null,`),
		fmt.Sprintf(`"new":%t,`, i >= shopItems/2),
		oneOf(s.rng, ``, `"price":null,`, `"price":"7",`, `"price":7.0,`, `"price":[7,"7",30],`, `"price":"unknown",`, fmt.Sprintf(`"price":%d,`, s.rng.IntN(300))),
		fmt.Sprintf(`"shop":"s%d",`, s.rng.IntN(60)),
		oneOf(s.rng, ``, `"tags":[],`, `"tags":["a","b"],`, `"tags":[["a"],[["b"]]],`, `"tags":["b","b","say \"c\""],`),
		fmt.Sprintf(`"title":%q`, oneOf(s.rng, "chair", "table")),
		fmt.Sprintf(`,"variants":[{"size":%d,"stock":%d},{"size":%d}]`, i%3, s.rng.IntN(2), s.rng.IntN(3)),
	}
	return []byte("{" + strings.Join(members, "") + "}")
}

func (s *shop) someFilter() string {
	var all []string
	for range oneOf(s.rng, 0, 1, 1, 1, 2, 2, 3) {
		all = append(all, oneOf(s.rng, "", "", "-")+oneOf(s.rng,
			"new:true", "new:true", "shop:s7", "shop:s1|s2|s3", "tags:b", "tags:*", "nothing:x", "nothing:1..", "price:7", "price:..20", "price>7",
			"price:250..|7", "price:*", "brand.name:Acme", "brand.name:*", "id:p001|p499|gone", "id:p100..p140", "id:*",
			"variants{size:1, stock>0}", "variants{size:0|2, -stock:*}", "(shop:s7 OR id:p001)", "(shop:s7 OR price>7 OR -tags:b)",
			"(-shop:s1 OR id:p001)", "(shop:s7 OR variants{size:1, stock:0})"))
	}
	return strings.Join(all, ",")
}

// change writes to the items with these numbers in one entry. With bulky, the entry is too large to index its items.
func (s *shop) change(numbers []int, bulky bool) {
	var w command.Write
	add := func(record func(c string) command.Record) {
		w.Records = append(w.Records, record("whole"), record("parts"))
	}
	if bulky {
		attrs := fmt.Appendf(nil, `{"title":%q}`, strings.Repeat("filler ", 2500))
		s.items["bulky"] = attrs
		add(func(c string) command.Record { return command.Item{Collection: c, ID: "bulky", Attrs: attrs} })
	}
	for _, i := range numbers {
		id := fmt.Sprintf("p%03d", i)
		if s.items[id] != nil && s.rng.IntN(3) == 0 {
			delete(s.items, id)
			delete(s.near, id)
			add(func(c string) command.Record { return command.Delete{Collection: c, ID: id} })
			continue
		}
		s.items[id] = s.product(i)
		add(func(c string) command.Record { return command.Item{Collection: c, ID: id, Attrs: s.items[id]} })
		if s.rng.IntN(4) == 0 {
			v := floats(s.rng.Float32(), 1)
			s.near[id] = true
			add(func(c string) command.Record { return command.Embedding{Collection: c, Item: id, Vector: v} })
		}
		if i < shopItems/2 {
			user, milli := fmt.Sprint("u", s.rng.IntN(12)), 1000*(1+s.rng.Uint64N(5))
			for _, user := range []string{user, fmt.Sprint("u", i%12)} {
				add(func(c string) command.Record {
					// Shards cannot order the signals of a user that have the same time.
					return command.Signal{Collection: c, Item: id, User: user, Type: "view", Milli: milli, At: noon - int64(i)}
				})
			}
		}
		if s.rng.IntN(20) == 0 {
			s.hides[id] = true
			add(func(c string) command.Record { return command.HardNeg{Collection: c, Item: id, User: "u0", Hide: true} })
		}
	}
	s.entry(command.EncodeWrites(ident.MakeStamp(noon)+ident.Stamp(s.next), [][]byte{command.EncodeWrite(w)}))
}

// facet counts the values at a path among the items with these ids.
func (s *shop) facet(path string, ids []string) query.Facet {
	counts := map[string]int{}
	for _, id := range ids {
		has := map[string]bool{}
		for raw := range filter.Values(s.items[id], path) {
			value, _, _ := entity.Value(raw)
			has[entity.Unescaped(value)] = true
		}
		for value := range has {
			counts[value]++
		}
	}
	f := query.Facet{Attribute: path}
	for value, n := range counts {
		f.Values = append(f.Values, query.FacetValue{Value: value, Count: n})
	}
	cut := query.SearchResult{Facets: []query.Facet{f}}
	cut.CutFacets(&query.SearchRequest{})
	return cut.Facets[0]
}

// finder reads one of the twins.
type finder struct {
	name   string
	search func(query.SearchRequest) query.SearchResult
	feed   func(FeedRequest) query.Ranking
}

func idsOf(items []query.Ranked) (ids []string) {
	for _, r := range items {
		ids = append(ids, r.ID)
	}
	return ids
}

// check compares what both twins find with a plain scan of the model. While the index is behind, items may be found by their
// former words, so then no words are searched.
func (s *shop) check(t *testing.T, behind bool) {
	whole, parts, done := s.views()
	defer done()
	c := *s.schemas(whole)["parts"]
	over := func() *scatter {
		return newScatter(s.p, c, func(q ShardQuery) map[int]ShardPart { return readAll(t, parts, c, q) })
	}
	replicated := finder{
		name: "replicated",
		search: func(r query.SearchRequest) query.SearchResult {
			r.Collection, r.Now = "whole", noon
			found, err := querytest.Search(whole, r)
			if err != nil || (found.Unindexed > 0) != behind {
				t.Fatalf("search %+v: %d items are not indexed, error %v", r, found.Unindexed, err)
			}
			return found
		},
		feed: func(r FeedRequest) query.Ranking {
			found, err := querytest.Feed(whole, query.FeedRequest{
				Collection: "whole", Now: noon, Limit: r.Limit, User: r.User, Personal: !r.ByScore, Unseen: !r.Seen, Like: r.Like, Filter: r.Filter,
			})
			if err != nil {
				t.Fatalf("feed %+v: %v", r, err)
			}
			return found
		},
	}
	sharded := finder{
		name:   "sharded",
		search: func(r query.SearchRequest) query.SearchResult { return searchShards(over(), r) },
		feed: func(r FeedRequest) query.Ranking {
			found, err := feedShards(over(), c, r)
			if err != nil {
				t.Fatalf("feed %+v over shards: %v", r, err)
			}
			return found
		},
	}
	byScore := idsOf(replicated.feed(FeedRequest{Limit: 1000}).Items)
	personal := replicated.feed(FeedRequest{Limit: 1000, User: "u0"})
	if len(byScore) != len(s.items) || personal.Order != query.ByUser {
		t.Fatalf("the feed has %d of %d items, and the order for a user is %q", len(byScore), len(s.items), personal.Order)
	}
	given := slices.Min(slices.Collect(maps.Keys(s.near)))
	for range 10 {
		text, limit, user := s.someFilter(), oneOf(s.rng, 1, 1, 2, 12), oneOf(s.rng, "", "u0")
		f, err := filter.Parse(text)
		if err != nil {
			t.Fatalf("filter %q: %v", text, err)
		}
		scan := func(ids []string, keep func(id string) bool) []string {
			return slices.DeleteFunc(slices.Clone(ids), func(id string) bool {
				return user != "" && s.hides[id] || !f.Matches(id, s.items[id]) || keep != nil && !keep(id)
			})
		}
		selected := scan(byScore, nil)
		for _, twin := range []finder{replicated, sharded} {
			where := fmt.Sprintf("%s, filter %q, limit %d, user %q, behind %t", twin.name, text, limit, user, behind)
			front := func(what string, got, all []string) {
				if want := all[:min(len(all), limit)]; !slices.Equal(got, want) {
					t.Fatalf("%s: %s has %v, want %v", where, what, got, want)
				}
			}
			among := func(what string, got, all []string, least int) {
				if len(got) < min(least, limit) || slices.ContainsFunc(got, func(id string) bool { return !slices.Contains(all, id) }) {
					t.Fatalf("%s: %s has %v, want at least %d of %v", where, what, got, min(least, limit), all)
				}
			}
			search := func(r query.SearchRequest, matches []string) []string {
				path := oneOf(s.rng, "price", "tags", "brand.name", "nothing")
				r.Filter, r.Limit, r.User, r.Facets = f, limit, user, []string{path}
				got := twin.search(r)
				if got.Matches != len(matches) || got.Exhausted {
					t.Fatalf("%s: %d matches for %q, exhausted %t; want %d", where, got.Matches, r.Text, got.Exhausted, len(matches))
				}
				if want := s.facet(path, matches); !slices.Equal(got.Facets[0].Values, want.Values) {
					t.Fatalf("%s: the facet for %q is %v, want %v", where, r.Text, got.Facets[0], want)
				}
				return idsOf(itemsOf(got.Hits))
			}
			front("the search", search(query.SearchRequest{}, selected), selected)
			front("the feed", idsOf(twin.feed(FeedRequest{Filter: f, Limit: limit, User: user, ByScore: true, Seen: true}).Items), selected)
			front("the personal feed", idsOf(twin.feed(FeedRequest{Filter: f, Limit: limit, User: "u0"}).Items), scan(idsOf(personal.Items), nil))
			near := scan(byScore, func(id string) bool { return s.near[id] })
			among("the search by vector", search(query.SearchRequest{Vector: floats(1, 1)}, near), near, len(near))
			like := twin.feed(FeedRequest{Filter: f, Limit: limit, User: user, Seen: true, Like: []string{given}})
			among("the feed like an item", idsOf(like.Items), selected, len(scan(near, func(id string) bool { return id != given })))
			if !behind {
				chairs := scan(byScore, func(id string) bool { return strings.Contains(string(s.items[id]), "chair") })
				among("the search by words", search(query.SearchRequest{Text: "chair"}, chairs), chairs, len(chairs))
			}
		}
	}
}

// A filter selects what a plain scan selects, in every kind of search and feed, replicated and sharded, while the index is
// behind and when it is not, and whatever part of the columns fits in their budget.
func TestFilters_SelectWhatAScanSelects(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for seed, c := range []struct {
		shards int
		budget int64
	}{{1, 0}, {3, 0}, {2, 1}, {2, 64 << 10}} {
		t.Run(fmt.Sprintf("%d shards and a budget of %d", c.shards, c.budget), func(t *testing.T) {
			t.Parallel()
			s := shop{
				twins: newTwinsWithin(t, c.shards, c.budget), rng: rand.New(rand.NewPCG(uint64(seed), 0)),
				items: map[string][]byte{}, near: map[string]bool{}, hides: map[string]bool{},
			}
			defer s.close()
			s.entry(command.EncodeFeature(ident.CapInteractions))
			s.entry(command.EncodeFeature(ident.CapFinding))
			s.write(func(c string) command.Record {
				return command.Collection{Name: c, Schema: entity.DefaultCollection().Schema, Sharded: c == "parts"}
			})
			s.change(s.rng.Perm(shopItems), false)
			s.index()
			s.check(t, false)
			s.change(s.rng.Perm(shopItems)[:60], true)
			s.check(t, true)
			s.index()
			s.change(s.rng.Perm(shopItems)[:30], false)
			s.check(t, false)
		})
	}
}
