package query_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/filter"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/query/querytest"
)

func TestSearch_ByVector(t *testing.T) {
	t.Parallel()
	g := newGroup(t, false)
	defer g.close()
	place := func(id string, x, y float32) command.Embedding {
		return command.Embedding{Item: id, Vector: embedding([2]float32{x, y})}
	}
	g.write(
		command.Item{ID: "east", Attrs: []byte(`{"title":"sunrise harbour","kind":"sea"}`)},
		command.Item{ID: "north", Attrs: []byte(`{"title":"ice harbour","kind":"sea","height":2}`)},
		command.Item{ID: "northeast", Attrs: []byte(`{"title":"forest","kind":"land","height":7}`)},
		command.Item{ID: "west", Attrs: []byte(`{"title":"sunset harbour","kind":"land","height":9}`)},
		command.Item{ID: "nowhere", Attrs: []byte(`{"title":"harbour"}`)},
		command.Item{ID: "moved", Attrs: []byte(`{}`)},
		place("east", 2, 0), place("north", 0, 5), place("northeast", 1, 1), place("west", -1, 0), place("moved", 1, 0), place("ghost", 1, 0),
		command.HardNeg{User: "u", Item: "east", Hide: true},
		command.Delete{ID: "moved"},
		command.Item{ID: "moved", Attrs: []byte(`{}`)}, // has another number, and no embedding
	)
	g.index(256)
	east := embedding([2]float32{1, 0.1})
	for _, tc := range []struct {
		what, text, filter, user string
		want                     string
	}{
		{"by vector", "", "", "", "east northeast north west"},
		{"without what the user hides", "", "", "u", "northeast north west"},
		{"with a filter", "", "kind:land", "", "northeast west"},
		{"with a range", "", "height:3..", "", "northeast west"},
		{"by text and vector", "sunset harbour", "", "", "east west north nowhere northeast"},
	} {
		filter, err := filter.Parse(tc.filter)
		if err != nil {
			t.Fatal(err)
		}
		r := query.SearchRequest{Collection: "default", Text: tc.text, Vector: east, Filter: filter, User: tc.user, Limit: 10, Now: now, Explain: true}
		got := g.search(r)
		if have := strings.Join(ids(got), " "); have != tc.want {
			t.Errorf("%s: %s, want %s", tc.what, have, tc.want)
		}
		if tc.text == "" {
			continue
		}
		for _, hit := range got.Hits {
			var score float64
			for _, rank := range []int{hit.Explanation.Text, hit.Explanation.Vector} {
				if rank > 0 {
					score += 1 / float64(10+rank)
				}
			}
			if d := hit.Score - score; d > 1e-5 || d < -1e-5 {
				t.Errorf("%s has score %g, its ranks give %g", hit.ID, hit.Score, score)
			}
		}
	}
	view := g.store.NewView()
	defer view.Close()
	_, err := querytest.Search(view, query.SearchRequest{Collection: "default", Vector: east[:4], Limit: 1})
	if e, ok := errors.AsType[*query.DimensionError](err); !ok || e.Have != 1 || e.Want != 2 {
		t.Errorf("a vector of another dimension: %v", err)
	}
	// Feeds take the same filter.
	land, _ := filter.Parse("kind:land,height:8..")
	for _, like := range [][]string{nil, {"north"}} {
		feed, err := querytest.Feed(view, query.FeedRequest{Collection: "default", Limit: 5, Now: now, Filter: land, Like: like})
		if err != nil || !slices.Equal(ids(query.SearchResult{Hits: hitsOf(feed)}), []string{"west"}) {
			t.Errorf("feed like %v with a filter: %+v, %v", like, feed.Items, err)
		}
	}
}

func hitsOf(r query.Ranking) (hits []query.Hit) {
	for _, x := range r.Items {
		hits = append(hits, query.Hit{Ranked: x})
	}
	return hits
}
