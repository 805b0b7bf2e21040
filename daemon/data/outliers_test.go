package data

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/ident"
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
