package data

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/query/querytest"
	"github.com/tidaldb/tidal/testenv"
)

// product is the model of an item for the tests of pages.
type product struct {
	id, title string
	prices    []int // none, one or several
	year      int
	created   uint64
}

// stock writes n products and some signals, many in each entry, so that some of them are indexed later and out of order.
func stock(x *twins, n int, random *rand.Rand) (all []product) {
	schema := entity.Schema{HalfLife: time.Hour, Types: []entity.SignalType{{Name: "view", Milli: 1000}}}
	x.write(func(c string) command.Record {
		return command.Collection{Name: c, Schema: schema, Sharded: c == "parts"}
	})
	var w command.Write
	for i, number := range random.Perm(n) {
		p := product{id: fmt.Sprint("p", number), year: 2000 + random.IntN(4), created: x.next}
		p.title = []string{"chair", "oak chair", "oak table", "red chair with arms", "lamp"}[random.IntN(5)]
		for range random.IntN(3) {
			p.prices = append(p.prices, random.IntN(30)-5)
		}
		attrs := fmt.Appendf(nil, `{"price":%s,"title":%q,"year":%d}`, strings.ReplaceAll(fmt.Sprint(p.prices), " ", ","), p.title, p.year)
		views, vector := uint64(random.IntN(4)), floats(random.Float32(), random.Float32(), 1)
		for _, c := range []string{"whole", "parts"} {
			w.Records = append(w.Records, command.Item{Collection: c, ID: p.id, Attrs: attrs})
			if views > 0 {
				w.Records = append(w.Records, command.Signal{Collection: c, Item: p.id, Type: "view", Milli: 1000 * views})
			}
			if n < 100 {
				w.Records = append(w.Records, command.Embedding{Collection: c, Item: p.id, Vector: vector})
			}
		}
		all = append(all, p)
		if i == n-1 || random.IntN(n/4+1) == 0 {
			x.entry(command.EncodeWrites(ident.MakeStamp(noon)+ident.Stamp(x.next), [][]byte{command.EncodeWrite(w)}))
			w = command.Write{}
		}
	}
	x.index()
	return all
}

// sortedByScan returns the ids that a sorted search must find, or none if no item has all its words.
func sortedByScan(all []product, r query.SearchRequest, minYear int) (ids []string) {
	words := strings.Fields(r.Text)
	var full []product
	for _, p := range all {
		if p.year < minYear || slices.Contains(r.Without, p.id) {
			continue
		}
		if !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(p.title, w) }) {
			full = append(full, p)
		}
	}
	place := func(p product, k query.SortKey) int {
		values := map[string][]int{"price": p.prices, "year": {p.year}, "": {int(p.created)}}[k.Attribute]
		switch {
		case len(values) == 0:
			return 1 << 30
		case k.Descending:
			return -slices.Max(values)
		}
		return slices.Min(values)
	}
	slices.SortFunc(full, func(a, b product) (order int) {
		for _, k := range r.Sort {
			order = cmp.Or(order, cmp.Compare(place(a, k), place(b, k)))
		}
		return cmp.Or(order, cmp.Compare(a.id, b.id))
	})
	for _, p := range full {
		ids = append(ids, p.id)
	}
	return ids
}

// checkPages compares the pages of a list, by cursor and from an offset, with the list as one page, which it returns.
func checkPages(t *rapid.T, items int, read func(p Page, limit int) (ids []string, next string)) []string {
	whole, next := read(Page{}, items)
	if next != "" {
		t.Fatalf("the whole list of %d items has a cursor", len(whole))
	}
	p := Page{Offset: rapid.SampledFrom([]int{0, 0, 1, items / 2, items + 1}).Draw(t, "offset")}
	want := whole[min(p.Offset, len(whole)):]
	for {
		limit := rapid.IntRange(1+items/10, 1+items/3).Draw(t, "limit")
		got, next := read(p, limit)
		if !slices.Equal(got, want[:min(limit, len(want))]) {
			t.Fatalf("with %d of %d items left, the page is\n%v\nwant\n%v", len(want), len(whole), got, want[:min(limit, len(want))])
		}
		want = want[len(got):]
		if (next == "") != (len(want) == 0) {
			t.Fatalf("%d items are left, and the cursor is %q", len(want), next)
		}
		p = (Page{Next: next})
		if next == "" {
			return whole
		}
	}
}

func TestPages_AreTheWholeList(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		x := newTwins(t, rapid.IntRange(1, 3).Draw(t, "shards"))
		defer x.close()
		// The largest size has more matches than the number of best ones to which popularity always applies.
		n := rapid.SampledFrom([]int{12, 40, 3, 12, 40, 25, 7, 25, 40, 450}).Draw(t, "items")
		all := stock(x, n, rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0)))
		whole, parts, done := x.views()
		defer done()
		c := *x.schemas(whole)["parts"]
		over := func() *scatter {
			return newScatter(x.p, c, func(q ShardQuery) map[int]ShardPart {
				if n < 100 {
					return readAll(t, parts, c, q)
				}
				got := map[int]ShardPart{}
				for _, top := range q.Tops {
					part, err := readShard(parts[top.Shard-1], c, q, top, partBytes)
					if err != nil {
						t.Fatal(err)
					}
					part.Shard = top.Shard
					got[top.Shard] = part
				}
				return got
			})
		}
		for range 3 {
			minYear := rapid.SampledFrom([]int{0, 2001, 2003}).Draw(t, "year")
			r := query.SearchRequest{
				Collection: "whole", Now: noon, Text: rapid.SampledFrom([]string{"chair", "", "oak chair", "lamp table"}).Draw(t, "text"),
				Without: rapid.SampledFrom([][]string{nil, {"p2", "p1", "none"}}).Draw(t, "exclude"),
				Sort: rapid.SampledFrom([]query.Sort{
					nil, {{Attribute: "price"}}, nil, {{Attribute: "price", Descending: true}, {Attribute: "year"}},
					{{Attribute: "year", Descending: true}, {Attribute: "price"}}, {query.Newest}, {{Attribute: "unknown"}},
				}).Draw(t, "sort"),
			}
			var err error
			if minYear > 0 {
				r.Filter, err = filter.Parse(fmt.Sprintf("year:%d..", minYear))
				if err != nil {
					t.Fatal(err)
				}
			}
			feed := FeedRequest{Filter: r.Filter, Without: r.Without}
			if r.Sort == nil && n < 100 && rapid.IntRange(0, 3).Draw(t, "variant") == 1 {
				r.Vector, feed.Like = floats(1, 0, 1), []string{"p0"}
			}
			want := sortedByScan(all, r, minYear)
			for _, sharded := range []bool{false, true} {
				found := checkPages(t, n, func(p Page, limit int) ([]string, string) {
					r := r
					var d *scatter
					search := func(r query.SearchRequest) (query.SearchResult, error) { return querytest.Search(whole, r) }
					r.Limit = limit
					if sharded {
						d = over()
						search = func(r query.SearchRequest) (query.SearchResult, error) {
							return searchShards(d, r), nil
						}
					}
					found, next, err := (&partSet{shards: d}).searchPage(p, r, search, nil)
					if err != nil {
						t.Fatal(err)
					}
					return idsOfPage(t, itemsOf(found.Hits), r.Without), next
				})
				// TestSearch_DescribesTheItemsWithTheWordsOfTheBest models a relaxed search. Here, shards must agree with it.
				if isRelaxed := want == nil && len(strings.Fields(r.Text)) > 1; isRelaxed && !sharded {
					want = found
				}
				if r.Sort != nil && !slices.Equal(found, want) {
					t.Fatalf("sharded %v: the sorted list is\n%v\nwant\n%v", sharded, found, want)
				}
				checkPages(t, n, func(p Page, limit int) ([]string, string) {
					req := feed
					req.Page, req.Limit = p, limit
					from := partSet{c: *x.schemas(whole)["whole"], view: whole}
					if sharded {
						from = partSet{c: c, shards: over()}
					}
					ranking, next, err := from.feedPage(req)
					if err != nil {
						t.Fatal(err)
					}
					return idsOfPage(t, ranking.Items, feed.Without), next
				})
			}
		}
	})
}

func idsOfPage(t *rapid.T, items []query.Ranked, without []string) (ids []string) {
	for _, r := range items {
		if len(r.Attrs) == 0 || slices.Contains(without, r.ID) {
			t.Fatalf("item %q is excluded, or lacks its attributes: %s", r.ID, r.Attrs)
		}
		ids = append(ids, r.ID)
	}
	return ids
}

func TestCursor_ContinuesBeyondTheLargestOffset(t *testing.T) {
	t.Parallel()
	const total = 12_500
	var got int
	for p := (Page{Offset: 10_000}); ; {
		found, next, err := new(partSet).searchPage(p, query.SearchRequest{Limit: 1000}, func(r query.SearchRequest) (query.SearchResult, error) {
			if r.Skip != 10_000+got {
				t.Fatalf("after %d items, the search skips %d", 10_000+got, r.Skip)
			}
			return query.SearchResult{Hits: make([]query.Hit, min(r.Limit, total))}, nil
		}, nil)
		if err != nil {
			t.Fatal(err)
		}
		got, p = got+len(found.Hits), (Page{Next: next})
		if next == "" {
			break
		}
	}
	if got != total-10_000 {
		t.Errorf("the pages have %d items, want %d", got, total-10_000)
	}
}
