package data

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/testenv"
)

func TestFacets_SurviveAnItemFullOfValues(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	tags := make([]int, 12_500) // This nearly fills api.MaxItemBytes.
	for i := range tags {
		tags[i] = i
	}
	m := newMarket(t, ident.Eager)
	m.write(itemOf("stuffed", map[string]any{"tags": tags}), itemOf("plain", map[string]any{"tags": 9999}))

	r := listing{}
	r.Facets = []string{"tags"}
	r.FacetLimit = 1
	for _, r.Collection = range bothCollections {
		const want = "2 0 map[tags:map[9999:2]]"
		if _, counts := m.whole(r); counts != want {
			t.Errorf("%s counts %s, want %s", r.Collection, counts, want)
		}
	}
}

func TestFacets_CountBothSpellingsOfALargeNumberTogether(t *testing.T) {
	t.Parallel()
	m := newMarket(t, ident.Eager)
	for i, number := range []string{"1e18", "1000000000000000000", "1e+18", "1000000000000000000", "2e18", "2e18", "2e18"} {
		m.write(itemOf(fmt.Sprint("item", i), map[string]any{"at": json.Number(number)}))
	}

	r := listing{}
	r.Facets = []string{"at"}
	for _, r.Collection = range bothCollections {
		const want = "7 0 map[at:map[1000000000000000000:4 2e+18:3]]"
		if _, counts := m.whole(r); counts != want {
			t.Errorf("%s counts %s, want %s", r.Collection, counts, want)
		}
	}
}
