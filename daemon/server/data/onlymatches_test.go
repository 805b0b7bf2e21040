package data

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/testenv"
)

func TestOnlyMatches_ListsWhatTheCountsDescribe(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	m, random := newMarket(t, ident.Eager), rand.New(rand.NewPCG(23, 24))
	m.stockShop(random, 300, 0)

	// In a long query, one rare word outscores several common ones, although only the latter make a match.
	m.write(
		itemOf("best", map[string]any{"about": "walnut veneer", "price": 1}),
		itemOf("partial", map[string]any{"about": "walnut", "price": 2}),
	)

	for range 200 {
		r := listing{}
		r.Collection = drawn(random, bothCollections...)
		r.Filter = m.filter(drawn(random, "", "", "stock:true", "price>1", "price<20"))
		r.Boosts = drawn(random, nil, nil, m.drawBoosts(random))
		r.Sort = drawn(random, nil, nil, query.Sort{{Attribute: "price"}})
		r.User = drawn(random, "", "u1")
		r.Personal = r.User != "" && r.Sort == nil
		r.SetInput(drawn(random, "", "lamp", "oak desk", "red tall zebra", "walnut lamp", "walnut veneer lamp oak desk red tall"))

		// A sorted search lists the matches alone, unless it has none.
		sorted := r.SearchRequest
		sorted.Sort, sorted.Personal, sorted.Limit = query.Sort{{Attribute: "id"}}, false, len(m.attrs)
		all := m.search(sorted)
		var want []string
		for _, x := range all.Results[:*all.Matches] {
			want = append(want, x.ID)
		}

		r.OnlyMatches, r.Limit = true, 40
		got, described := m.pages(r, len(m.attrs))
		ids := slices.Sorted(slices.Values(resultIDs(got)))
		if !slices.Equal(ids, slices.Sorted(slices.Values(want))) || described != fmt.Sprint(len(want), 0, map[string]int{}) {
			t.Fatalf("%+v lists\n%v with %s, want\n%v", r, ids, described, want)
		}
	}
}

func TestHighlight_WildcardCoversTheSearchedAttributes(t *testing.T) {
	t.Parallel()
	m := newMarket(t, ident.Eager)
	m.write(itemOf("a", map[string]any{
		"title": "oak", "tags": []any{1, "oak", []string{"oak"}}, "maker": map[string]any{"name": "oak", "town": "elm"},
		"parts": []map[string]string{{"wood": "oak"}, {"wood": "oak"}}, `a"b`: "oak",
	}))

	for _, c := range bothCollections {
		r := SearchRequest{}
		r.Collection, r.Text, r.Limit = c, "oak", 2
		r.Highlight = []string{api.AllAttributes, "title"}

		counts := map[string]int{}
		for path, places := range m.search(r).Results[0].Highlights {
			counts[path] = len(places)
		}
		if want := map[string]int{"title": 1, "tags": 2, "maker.name": 1, "parts.wood": 2, `a"b`: 1}; !maps.Equal(counts, want) {
			t.Errorf("%s highlights %v, want %v", c, counts, want)
		}
	}
}
