package data

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/filter/geo"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/testenv"
)

// search returns the whole response to a search.
func (m *market) search(r SearchRequest) api.SearchAnswer {
	m.t.Helper()
	ctx, budget := m.entry.Open(context.Background())
	defer budget.Close()

	r.Complete = true
	found, _, err := m.entry.Search(ctx, r)
	if err != nil {
		m.t.Fatalf("%+v: %v", r, err)
	}
	return found
}

// stockVariants is stockShop with places and a product for each item. It returns each item's group.
func (m *market) stockVariants(random *rand.Rand, items int) (groups map[string]string) {
	for i := range items { // Shards cannot tell the ages of one write's items apart, and ages break ties.
		m.write(itemOf(fmt.Sprint("p", i), map[string]any{}))
	}
	m.stockShop(random, items, items/2)

	groups = map[string]string{}
	var records []command.Record
	for _, id := range slices.Sorted(maps.Keys(m.attrs)) {
		var attrs map[string]any
		if err := json.Unmarshal(m.attrs[id], &attrs); err != nil {
			m.t.Fatal(err)
		}
		attrs["lat"], attrs["lon"] = 52+random.Float64(), 13+random.Float64()

		n := random.IntN(1 + random.IntN(60))
		groups[id] = fmt.Sprint(n)
		switch random.IntN(12) {
		case 0:
			groups[id] = id
		case 1:
			attrs["product"], groups[id] = []int{n, n + 1}, id
		case 2:
			attrs["product"], groups[id] = nil, id
		case 3:
			attrs["product"] = fmt.Sprint(n)
		case 4:
			attrs["product"] = []any{json.Number(fmt.Sprint(n, ".0")), n}
		case 5:
			groups[id] = strings.Repeat("long/", 60) + fmt.Sprint(n%3)
			attrs["product"] = groups[id]
		case 6:
			attrs["product"], groups[id] = drawn[any](random, "", " \u00a0", "\t\n", []string{"", ""}), id
		case 7:
			attrs["product"] = []any{"", n}
		default:
			attrs["product"] = n
		}
		records = append(records, itemOf(id, attrs))
	}
	m.write(records...)
	return groups
}

// drawListing returns a search or a feed in any order.
func (m *market) drawListing(random *rand.Rand) listing {
	r := listing{isFeed: random.IntN(3) == 0}
	r.Filter = m.filter(drawn(random, "", "", "stock:true", "price<20"))
	r.Boosts = drawn(random, nil, nil, m.drawBoosts(random))
	r.Read.Scope = drawn(random, nil, nil, m.scope("price>9"))
	r.User = drawn(random, "", "u1", "u31")

	switch order := random.IntN(8); {
	case order == 0:
		r.Sort = query.Sort{{Attribute: "price", Descending: random.IntN(2) == 0}}
	case order == 1:
		r.Sort = query.Sort{drawn(random, query.Newest, query.Trending)}
	case order == 2:
		r.Sort = query.Sort{query.Closest}
		r.Near = &Near{Point: geo.Point{Lat: 525_000_000, Lon: 135_000_000}}
	case order == 3 && r.isFeed:
		r.like = []string{"p6"}
		r.Read.Scope = nil
	case order == 4 && r.isFeed:
		r.User, r.again, r.seen = "u1", true, true
	case order <= 4:
		r.Vector = floats(1, 0, 1)
		r.Depth = 80
	}
	if !r.isFeed {
		r.SetInput(drawn(random, "", "lamp", "oak desk", "red tall zebra", `"oak lamp"`))
		r.Personal = len(r.Sort) == 0 && r.User != ""
	}
	return r
}

func TestDistinct_IsTheFirstOfEachGroupInTheWholeList(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	m, random := newMarket(t, ident.Eager), rand.New(rand.NewPCG(7, 8))
	groups := m.stockVariants(random, 400)

	for range 150 {
		r := m.drawListing(random)
		r.Collection = drawn(random, bothCollections...)
		all, counts := m.whole(r)
		if r.like != nil && groups["p6"] != "p6" { // The seed's variants are left out before the lists are fused.
			others := r
			others.Filter = slices.Concat(r.Filter, filter.Filter{{Attribute: "product", Not: true, Values: []string{groups["p6"]}}})
			all, counts = m.whole(others)
		}

		known := map[string]bool{}
		want := slices.DeleteFunc(slices.Clone(all), func(x result) bool {
			isKnown := known[groups[x.id]]
			known[groups[x.id]] = true
			return isKnown
		})

		r.Distinct = "product"
		r.Limit = drawn(random, 5, 20, 33)
		if random.IntN(4) == 0 {
			r.Page.Offset = min(7, len(want))
			want = want[r.Page.Offset:]
		}
		got, described := m.pages(r, (len(want)+r.Limit-1)/r.Limit+1)
		same := func(a, b result) bool { return a.id == b.id && about(a.score, b.score) }
		if !slices.EqualFunc(got, want, same) || described != counts {
			t.Fatalf("%+v has\n%v with %s, want\n%v with %s", r, resultIDs(got), described, resultIDs(want), counts)
		}
		if r.isFeed {
			continue
		}

		page := m.search(r.SearchRequest)
		matched := map[string]bool{}
		for _, x := range all[:*page.Matches] {
			matched[groups[x.id]] = true
		}
		if *page.Groups != len(matched) || len(page.Results) != min(r.Limit, len(want)) {
			t.Fatalf("%+v has %d groups and %d results, want %d and a full page", r, *page.Groups, len(page.Results), len(matched))
		}
	}
}

func TestDistinct_FillsPagesBehindALargeGroupAndRepeatsNone(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const large, small = 2500, 1200
	m := newMarket(t, ident.Eager)
	var records []command.Record
	for i := range large + 2*small {
		records = append(records, itemOf(fmt.Sprint("v", i), map[string]any{"product": max(i-large, -1) >> 1, "price": i}))
	}
	for part := range slices.Chunk(records, 500) {
		m.write(part...)
	}

	for _, c := range bothCollections {
		r := listing{}
		r.Collection, r.Distinct, r.Limit = c, "product", 300
		r.Sort = query.Sort{{Attribute: "price"}}
		if got, _ := m.pages(r, 5); len(got) != small+1 || got[small].id != fmt.Sprint("v", large+2*small-2) {
			t.Errorf("%s has %d groups, up to %+v", c, len(got), got[len(got)-1])
		}

		r.Filter = m.filter(fmt.Sprint("price<", large))
		if page := m.search(r.SearchRequest); len(page.Results) != 1 || page.Next != "" || page.Truncated != nil {
			t.Errorf("one group in %s has the page %+v", c, page)
		}
	}
}

func TestDistinct_ReportsItsLimits(t *testing.T) {
	testenv.Long(t)
	t.Parallel()

	// One product fills the whole scan, and hides the last item. Every item has its own SKU.
	const items = max(api.MaxDistinctScan, api.MaxGroups) + 1
	m := newMarket(t, ident.Eager)
	var records []command.Record
	for i := range items {
		records = append(records, itemOf(fmt.Sprint("v", i), map[string]any{"product": i / (items - 1), "sku": i, "price": i}))
	}
	for part := range slices.Chunk(records, 1000) {
		m.write(part...)
	}

	for _, c := range bothCollections {
		r := SearchRequest{}
		r.Collection = c
		r.Limit = 10
		r.Sort = query.Sort{{Attribute: "price"}}

		// Each shard has its own scan, so a sharded collection reaches the last item.
		r.Distinct = "product"
		page := m.search(r)
		isCut := slices.Contains(page.Truncated, api.TruncatedDistinct)
		if isWhole := len(page.Results) == 2; isWhole == isCut {
			t.Errorf("%s has %d of 2 products, and reports the truncation of %v", c, len(page.Results), page.Truncated)
		}

		r.Distinct = "sku"
		page = m.search(r)
		if page.Groups == nil || *page.Groups != api.MaxGroups || !slices.Contains(page.Truncated, api.TruncatedGroups) {
			t.Errorf("%s does not count up to the limit and report it: %v groups, truncated %v", c, page.Groups, page.Truncated)
		}
	}
}

func TestDistinct_RepeatsNoGroupWhoseBestItemChangesBetweenPages(t *testing.T) {
	t.Parallel()
	m := newMarket(t, ident.Eager)
	for i := range 8 {
		m.write(itemOf(fmt.Sprint("v", i), map[string]any{"product": i % 4, "price": i}))
	}

	second := map[string]listing{}
	for _, c := range bothCollections {
		r := listing{}
		r.Collection, r.Distinct, r.Limit = c, "product", 2
		r.Sort = query.Sort{{Attribute: "price"}}
		r.Page.Next = m.search(r.SearchRequest).Next
		second[c] = r
	}

	m.write(command.Delete{ID: "v0"})
	for c, r := range second {
		if got, _ := m.pages(r, 9); !slices.Equal(resultIDs(got), []string{"v2", "v3"}) {
			t.Errorf("%s continues with %v", c, resultIDs(got))
		}
	}
}

func TestDistinct_LeavesOutTheVariantsOfALikedItem(t *testing.T) {
	t.Parallel()
	m := newMarket(t, ident.Eager)

	// The variants alone would fill the list of similar texts.
	var records []command.Record
	for i := range query.FusedItems + 10 {
		records = append(records, itemOf(fmt.Sprint("shirt", i), map[string]any{"title": "striped cotton shirt", "product": 1}))
	}
	for i := range 2500 {
		records = append(records, itemOf(fmt.Sprint("pan", i), map[string]any{"title": "steel pan", "product": 3}))
	}
	m.write(append(records,
		itemOf("sock", map[string]any{"title": "striped cotton sock", "product": 2}),
		itemOf("towel", map[string]any{"title": "striped cotton dish towel", "product": ""}),
		itemOf("rag", map[string]any{"title": "dish towel", "product": ""}),
	)...)

	for _, c := range bothCollections {
		for seed, want := range map[string][]string{"shirt0": {"sock", "towel"}, "rag": {"towel"}} {
			r := listing{isFeed: true, like: []string{seed}}
			r.Collection, r.Distinct, r.Limit = c, "product", 1
			if got, _ := m.pages(r, 9); !slices.Equal(slices.Sorted(slices.Values(resultIDs(got))), want) {
				t.Errorf("the items like %s in %s are %v, want %v", seed, c, resultIDs(got), want)
			}
		}
	}
}

func TestHybrid_EveryPageHasTheSameCounts(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	m, random := newMarket(t, ident.Eager), rand.New(rand.NewPCG(13, 14))
	m.stockShop(random, 1500, 900)

	for range 60 {
		r := listing{}
		r.Collection, r.Limit, r.Depth = drawn(random, bothCollections...), drawn(random, 20, 90, 250, 400), drawn(random, 0, 0, 50)
		r.Vector = floats(random.Float32(), 0, 1)
		r.SetInput(drawn(random, "", "lamp", "oak desk", "red tall zebra"))
		r.Boosts = drawn(random, nil, nil, m.drawBoosts(random))
		r.Facets = drawn(random, nil, []string{"stock"})

		first := m.search(r.SearchRequest)
		found := map[string]bool{}
		for page := first; ; page = m.search(r.SearchRequest) {
			if *page.Matches != *first.Matches || !reflect.DeepEqual(page.Facets, first.Facets) {
				t.Fatalf("%+v has %d matches with %v after %d results, and had %d with %v", r, *page.Matches, page.Facets, len(found), *first.Matches, first.Facets)
			}
			for _, x := range page.Results {
				found[x.ID] = true
			}
			if page.Next == "" {
				break
			}
			r.Page.Next = page.Next
		}
		if len(found) != *first.Matches {
			t.Fatalf("%+v has %d matches, but %d results", r, *first.Matches, len(found))
		}
	}
}

func TestFacets_CountLongValues(t *testing.T) {
	t.Parallel()
	m, random := newMarket(t, ident.Eager), rand.New(rand.NewPCG(15, 16))

	// Columns keep the first 256 bytes of a value, so some of these differ only in the rest.
	var paths []string
	for _, letters := range []int{5, 86, 126, 127, 128, 300, 511, 512} {
		paths = append(paths, strings.Repeat("я", letters)+"-1", strings.Repeat("я", letters)+"-2")
	}
	want := map[string]int{}
	var records []command.Record
	for i := range 150 {
		own := slices.Compact([]string{drawn(random, paths...), drawn(random, paths...)})
		for _, path := range own {
			if len(path) <= 1024 {
				want[path]++
			}
		}
		id := fmt.Sprint("p", i)
		records = append(records, itemOf(id, map[string]any{"path": own}), command.Embedding{Item: id, Vector: floats(1, random.Float32(), 0)})
	}
	m.write(records...)

	for _, c := range bothCollections {
		for _, vector := range [][]byte{nil, floats(1, 0, 0)} {
			r := SearchRequest{}
			r.Collection, r.Vector, r.Facets = c, vector, []string{"path"}
			if got := m.search(r); !maps.Equal(got.Facets["path"], want) || !slices.Equal(got.Truncated, []string{"facets.path"}) {
				t.Errorf("%s has %d values, want %d, or other counts; truncated: %v", c, len(got.Facets["path"]), len(want), got.Truncated)
			}
		}
	}
}

func TestFacetQuery_SearchesMoreValuesThanAFacetCounts(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const items, tagsPerItem = 600, 100
	m := newMarket(t, ident.Eager)
	for i := range items {
		var tags []string
		for k := range tagsPerItem {
			tags = append(tags, fmt.Sprintf("tag %d", i*tagsPerItem+k))
		}
		m.write(itemOf(fmt.Sprint("p", i), map[string]any{"tags": append(tags, "Levi's", strings.Repeat("long ", 300))}))
	}

	for _, c := range bothCollections {
		r := SearchRequest{}
		r.Collection, r.Facets = c, []string{"tags"}
		for typed, want := range map[string]map[string]int{"59999": {"tag 59999": 1}, "levis": {"Levi's": items}} {
			r.FacetQuery = query.FacetQuery{Attribute: "tags", Typed: typed}
			if got := m.search(r); !maps.Equal(got.Facets["tags"], want) || got.Truncated != nil {
				t.Errorf("%q in %s finds %v, want %v; truncated: %v", typed, c, got.Facets["tags"], want, got.Truncated)
			}
		}

		r.FacetQuery.Typed = "t"
		if got := m.search(r); len(got.Facets["tags"]) != api.DefaultFacetLimit || got.Truncated == nil {
			t.Errorf("the first letter finds %d values in %s; truncated: %v", len(got.Facets["tags"]), c, got.Truncated)
		}
	}
}

func TestDiversity_ComparesValuesAsFacetsDo(t *testing.T) {
	t.Parallel()
	m := newMarket(t, ident.Eager)
	for i, size := range []any{1, json.Number("1.0"), "1", "1.0", "", ""} {
		m.write(itemOf(fmt.Sprint("v", i), map[string]any{"size": size}))
	}

	for _, c := range bothCollections {
		r := listing{}
		r.Collection, r.Limit, r.Diversity = c, 9, query.Diversity{Attribute: "size", Most: 1}
		if got, _ := m.pages(r, 1); !slices.Equal(resultIDs(got), []string{"v0", "v3", "v4", "v5"}) {
			t.Errorf("%s has %v", c, resultIDs(got))
		}
	}
}

func TestFacetQuery_NarrowsOnlyTheValuesOfItsFacet(t *testing.T) {
	t.Parallel()
	m, random := newMarket(t, ident.Eager), rand.New(rand.NewPCG(9, 10))
	m.stockVariants(random, 200)

	for range 40 {
		r := m.drawListing(random).SearchRequest
		r.Collection = drawn(random, bothCollections...)
		r.Facets = []string{"brand", "stock"}
		r.Limit = drawn(random, 0, 3)
		r.Selectable = random.IntN(2) == 0
		want := m.search(r)

		r.FacetQuery = query.FacetQuery{Attribute: "brand", Typed: drawn(random, "1", "2", "77")}
		maps.DeleteFunc(want.Facets["brand"], func(value string, _ int) bool { return !strings.HasPrefix(value, r.FacetQuery.Typed) })
		if got := m.search(r); !reflect.DeepEqual(got, want) {
			t.Fatalf("%+v has\n%+v, want\n%+v", r, got, want)
		}

		// The limit applies to the values that are left.
		r.FacetLimit = 2
		if got := m.search(r).Facets["brand"]; len(got) != min(2, len(want.Facets["brand"])) {
			t.Fatalf("%+v has the brands %v, of %v", r, got, want.Facets["brand"])
		}
	}
}
