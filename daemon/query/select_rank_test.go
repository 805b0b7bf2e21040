package query_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/query/querytest"
	"github.com/tidaldb/tidal/testenv"
)

func anyOffer(rng *rand.Rand, i int) command.Item {
	price := []string{
		fmt.Sprint(rng.IntN(2000)), fmt.Sprint(rng.IntN(2000)), fmt.Sprintf("[%d,%d]", rng.IntN(2000), rng.IntN(2000)),
		fmt.Sprint(1<<60 + rng.Int64N(50)), fmt.Sprintf(`"on request %d"`, rng.IntN(9)), "null",
	}[rng.IntN(6)]
	attrs := fmt.Appendf(nil, `{"brand":["b%d","b%d"],"even":%t,"price":%s}`, rng.IntN(400), rng.IntN(9), i%2 == 0, price)
	return command.Item{ID: fmt.Sprint("i", i), Attrs: attrs}
}

func (g *group) feedOf(r query.FeedRequest) []query.Ranked {
	view := g.store.NewView()
	r.Collection, r.Now = "default", now
	found, err := querytest.Feed(view, r)
	if err := errors.Join(err, view.Close()); err != nil {
		g.t.Fatalf("feed: %v", err)
	}
	return found.Items
}

// The collection has more items than columns.Top has, so that feeds end within that order and beyond it.
func TestColumns_GiveWhatAScanOfTheStoreGives(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const items = 3200
	with, without := newGroup(t, false), newGroupWithin(t, false, 1)
	defer with.close()
	defer without.close()
	rng := rand.New(rand.NewPCG(5, 6))
	for step := range 5 {
		var records []command.Record
		for i := range items {
			if step == 0 || rng.IntN(100) == 0 {
				// The first items get so many signals that their ranks are rounded.
				records = append(records, anyOffer(rng, i), anySignal(rng, 40), anySignal(rng, items))
			} else if rng.IntN(200) == 0 {
				records = append(records, command.Delete{ID: fmt.Sprint("i", i)})
			}
		}
		for _, g := range []*group{with, without} {
			g.write(records...)
			g.index(4096)
		}
		all := without.feedOf(query.FeedRequest{Limit: items})
		for _, text := range []string{"", "price:100..700", "-price:..1900", "price:7..20", "even:true,price>1000", "brand:b3", "brand:b77,price:*"} {
			f, err := filter.Parse(text)
			if err != nil {
				t.Fatal(err)
			}
			matches := f.Matcher()
			selected := slices.DeleteFunc(slices.Clone(all), func(r query.Ranked) bool { return !matches(r.ID, r.Attrs) })
			checkSortAndFacet(t, with, f, slices.Clone(selected), step%2 == 0)
			for _, limit := range []int{1, 2 + rng.IntN(30), 500, 2499, 2600} {
				if got := with.feedOf(query.FeedRequest{Filter: f, Limit: limit}); !slices.EqualFunc(got, selected[:min(limit, len(selected))], sameItem) {
					t.Fatalf("step %d: the feed of %d items with %q differs from the scan", step, limit, text)
				}
			}
		}
	}
}

func sameItem(a, b query.Ranked) bool { return reflect.DeepEqual(a, b) }

func checkSortAndFacet(t *testing.T, g *group, f filter.Filter, selected []query.Ranked, descending bool) {
	want, counts := query.Facet{Attribute: "brand"}, map[string]int{}
	for _, r := range selected {
		for _, raw := range slices.CompactFunc(slices.Collect(filter.Values(r.Attrs, "brand")), slices.Equal) {
			counts[string(raw[1:len(raw)-1])]++
		}
	}
	for value, count := range counts {
		want.Values = append(want.Values, query.FacetValue{Value: value, Count: count})
	}
	cut := query.SearchResult{Facets: []query.Facet{want}}
	cut.CutFacets(&query.SearchRequest{})
	want = cut.Facets[0]
	for _, attribute := range []string{"price", "even", ""} {
		sort := query.Sort{{Attribute: attribute, Descending: descending}, {Attribute: "brand"}}
		slices.SortFunc(selected, sort.Comparer())
		got := g.search(query.SearchRequest{Filter: f, Sort: sort, Limit: 15, Facets: []string{"brand"}})
		if !slices.EqualFunc(got.Hits, selected[:min(15, len(selected))], func(h query.Hit, r query.Ranked) bool { return h.ID == r.ID }) {
			t.Fatalf("filter %v, sorted by %v: %v differs from the scan", f, sort, ids(got))
		}
		if !slices.Equal(got.Facets[0].Values, want.Values) {
			t.Fatalf("filter %v: the facet is %v, want %v", f, got.Facets[0], want)
		}
	}
}
