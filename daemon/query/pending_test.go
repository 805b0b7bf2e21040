package query_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/filter"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/query/querytest"
)

// A filter also holds for items that are not indexed yet, or with former attributes only. Responses say that some are.
func TestFilter_HoldsForPendingItems(t *testing.T) {
	t.Parallel()
	g := newGroup(t, false)
	defer g.close()
	movies(g)
	g.write(
		command.Item{ID: "long", Attrs: fmt.Appendf(nil, `{"text":%q}`, strings.Repeat("word ", 4_000))}, // as much as one entry indexes
		command.Item{ID: "0", Attrs: []byte(`{"genre":"Comedy","title":"The Godfather"}`)},
		command.Item{ID: "new", Attrs: []byte(`{"adult":true,"genre":"Crime","title":"New"}`)},
	)
	g.apply()
	if n := g.unindexed(); n != 2 {
		t.Fatalf("%d items are pending, want 2", n)
	}
	view := g.store.NewView()
	defer view.Close()
	for _, tc := range []struct{ filter, not string }{{"genre:Crime", "0"}, {"-adult:true", "new"}, {"-genre:Comedy", "0"}} {
		filter, err := filter.Parse(tc.filter)
		if err != nil {
			t.Fatal(err)
		}
		for _, words := range []string{"", "godfather"} {
			if got := g.search(query.SearchRequest{Text: words, Filter: filter, Limit: 10}); slices.Contains(ids(got), tc.not) || len(got.Hits) == 0 || got.Unindexed == 0 {
				t.Errorf("search for %q with %s: %v, %d unindexed", words, tc.filter, ids(got), got.Unindexed)
			}
		}
		r := query.FeedRequest{Collection: "default", Limit: 10, Now: now, Filter: filter}
		feed, err := querytest.Feed(view, r)
		if got := ids(query.SearchResult{Hits: hitsOf(feed)}); err != nil || slices.Contains(got, tc.not) || len(got) == 0 || feed.Unindexed == 0 {
			t.Errorf("feed with %s: %v, %v, %d unindexed", tc.filter, got, err, feed.Unindexed)
		}
		r.Complete = true
		if _, err := querytest.Feed(view, r); !errors.As(err, new(*query.IndexBehindError)) {
			t.Errorf("a complete feed with %s: %v", tc.filter, err)
		}
	}
	all, err := querytest.Feed(view, query.FeedRequest{Collection: "default", Limit: 10, Now: now, Complete: true})
	if err != nil || len(all.Items) != 6 {
		t.Errorf("a feed without a filter needs no index: %d items, %v", len(all.Items), err)
	}
}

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
