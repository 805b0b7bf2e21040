package query_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/query"
)

// Corrections do not depend on how the log was divided into batches.
func TestSearch_CorrectsAlikeInAllBatches(t *testing.T) {
	t.Parallel()
	var all []string
	for _, cut := range []bool{false, true} {
		g := newGroup(t, false)
		g.write(command.Item{ID: "5", Attrs: []byte(`{"title":"Nothing"}`)})
		for _, i := range []command.Item{{ID: "9", Attrs: []byte(`{"title":"Godfathers"}`)}, {ID: "5", Attrs: []byte(`{"title":"Godfather"}`)}} {
			if g.write(i); cut {
				g.apply()
			}
		}
		g.apply()
		for range 2 { // before and after the postings are merged
			got := g.search(query.SearchRequest{Text: "godfahter"})
			all = append(all, fmt.Sprint(got.Corrections))
			g.write(command.Index{Most: 1})
			g.apply()
		}
		g.close()
	}
	if len(slices.Compact(all)) != 1 || !strings.Contains(all[0], "godfather]") {
		t.Errorf("corrections %q", all)
	}
}

// The first results do not depend on how many are asked for, and none may be.
func TestSearch_OrderDoesNotDependOnTheLimit(t *testing.T) {
	t.Parallel()
	g := newGroup(t, false)
	defer g.close()
	for i := range 60 {
		id := fmt.Sprint("m", i)
		g.write(
			command.Item{ID: id, Attrs: fmt.Appendf(nil, `{"title":"space %s"}`, strings.Repeat("filler ", i))},
			command.Embedding{Item: id, Vector: embedding([2]float32{float32(i), 60 - float32(i)})},
		)
		for range i * i / 90 {
			g.write(command.Signal{Item: id, Type: "view", Milli: 1000})
		}
	}
	g.index(256)
	for _, r := range []query.SearchRequest{{Text: "space"}, {Text: "space", Vector: embedding([2]float32{1, 0})}, {Vector: embedding([2]float32{1, 0})}} {
		r.Limit = 60
		want := ids(g.search(r))
		for _, r.Limit = range []int{0, 1, 3, 10, 30} {
			if got := ids(g.search(r)); !slices.Equal(got, want[:r.Limit]) {
				t.Errorf("the first %d for %q, %d bytes: %v, want %v", r.Limit, r.Text, len(r.Vector), got, want[:r.Limit])
			}
		}
	}
}
