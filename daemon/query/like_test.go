package query_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/query/querytest"
	"github.com/tidaldb/tidal/daemon/query/rank"
)

// Items are left out before the list by text is cut to its length.
func TestFeed_LikeFillsThePlacesOfExcludedItems(t *testing.T) {
	t.Parallel()
	g := newGroup(t, false)
	defer g.close()
	var all []string
	var records []command.Record
	for i := range query.FusedItems + 60 {
		all = append(all, fmt.Sprint("i", i))
		records = append(records, command.Item{ID: all[i], Attrs: []byte(`{"genre":"Horror"}`)})
	}
	g.write(records...)
	g.index(256)
	view := g.store.NewView()
	defer func() { _ = view.Close() }()
	feed, err := querytest.Feed(view, query.FeedRequest{Collection: "default", Like: all[:1], Without: all[1:50], Limit: 1000, Now: now})
	var got []string
	for _, x := range feed.Items {
		got = append(got, x.ID)
	}
	if want := all[50:][:query.FusedItems]; err != nil || !slices.Equal(got, want) {
		t.Errorf("%v, %v; want %v", got, err, want)
	}
}

func TestFuseLike_PutsUsersAndVectorsBeforeTexts(t *testing.T) {
	t.Parallel()
	var got []string
	lists := query.Lists[query.Ranked]{
		Users: []query.Ranked{{ID: "u1"}, {ID: "u2"}}, Texts: []query.Ranked{{ID: "t1"}, {ID: "v2"}}, Vectors: []query.Ranked{{ID: "v1"}, {ID: "v2"}},
	}
	for _, r := range query.FuseLike(nil, 0, lists, nil) {
		got = append(got, r.ID)
	}
	if want := []string{"v2", "u1", "v1", "u2", "t1"}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

func TestRarest_LeavesOutCommonWordsOnlyInALargeCollection(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		items []uint32 // that have each word
		want  int
	}{
		{[]uint32{5, 10, 20, 40, 80, 160, 320, 20_000}, 8},
		{[]uint32{5, 10, 20, 40, 80, 160, 320, 20_000, 25_000, 300_000}, 8},
		{slices.Repeat([]uint32{100_000}, 8), 6},
		{slices.Repeat([]uint32{2}, 40), 32},
	} {
		var words []query.AlikeWord
		for _, items := range slices.Backward(c.items) {
			words = append(words, query.AlikeWord{Items: items})
		}
		got := rank.Rarest(words, text.Stats{Items: 3_000_000, Length: 36_000_000})
		if len(got) != c.want || got[len(got)-1].Items != c.items[c.want-1] {
			t.Errorf("of words in %v items, %v are compared, want the first %d", c.items, got, c.want)
		}
	}
}
