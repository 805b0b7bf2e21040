package query_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/filter"
	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/query/querytest"
	"github.com/tidaldb/tidal/daemon/text"
)

// Items are found by the words that they share with the given ones, without signals and embeddings. Rare words count more.
func TestFeed_LikeByText(t *testing.T) {
	t.Parallel()
	g := newGroup(t, false)
	defer g.close()
	for id, attrs := range map[string]string{
		"odyssey":  `{"director":"Stanley Kubrick","genre":"Film","title":"2001: A Space Odyssey"}`,
		"shining":  `{"director":"Stanley Kubrick","genre":"Film","title":"The Shining"}`,
		"cowboys":  `{"director":"Clint Eastwood","genre":"Film","title":"Space Cowboys"}`,
		"chimps":   `{"director":"Kirk De Micco","genre":"Cartoon","title":"Space Chimps"}`,
		"invaders": `{"director":"Patrick Read Johnson","genre":"Film","title":"Spaced Invaders of Space"}`,
		"mystic":   `{"director":"Clint Eastwood","genre":"Film","title":"Mystic River"}`,
		"other":    `{"director":"Jane Campion","genre":"Music","title":"The Piano"}`,
	} {
		g.write(command.Item{ID: id, Attrs: []byte(attrs)})
	}
	g.write(command.HardNeg{User: "u", Item: "chimps", Hide: true})
	g.index(256)
	for _, tc := range []struct{ what, like, filter, want string }{
		{"two rare words before one", "odyssey", "", "shining cowboys invaders mystic"},
		{"two items", "odyssey,mystic", "", "cowboys shining invaders"},
		{"with a filter", "odyssey", `director:"Clint Eastwood"`, "cowboys mystic"},
		{"nothing is shared", "other", "", "shining"}, // but "the"
	} {
		filter, err := filter.Parse(tc.filter)
		if err != nil {
			t.Fatal(err)
		}
		view := g.store.NewView()
		defer view.Close() // also after a failure: closing the store waits for it
		r := query.FeedRequest{Collection: "default", Like: strings.Split(tc.like, ","), Filter: filter, User: "u", Limit: 10, Now: now, Explain: true}
		feed, err := querytest.Feed(view, r)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for i, x := range feed.Items {
			if got = append(got, x.ID); x.Explanation.Ranks != (query.Ranks{Text: i + 1}) {
				t.Errorf("%s: %s has ranks %+v", tc.what, x.ID, x.Explanation.Ranks)
			}
		}
		if want := strings.Fields(tc.want); !slices.Equal(got, want) {
			t.Errorf("%s: %v, want %v", tc.what, got, want)
		}
		view.Close()
	}
}

func TestFeed_LikeNeedsMoreThanACommonWordOfTheTitle(t *testing.T) {
	t.Parallel()
	g := newGroup(t, false)
	defer g.close()
	for id, attrs := range map[string]string{
		"given":  `{"genre":"Horror","title":"Night of Zombies"}`,
		"sequel": `{"genre":"Comedy","title":"Zombies Again"}`,
		"genre":  `{"genre":"Horror","title":"Fog"}`,
		"both":   `{"genre":"Drama","title":"Night of Hunters"}`,
	} {
		g.write(command.Item{ID: id, Attrs: []byte(attrs)})
	}
	for i := range 12 {
		g.write(command.Item{ID: fmt.Sprint("namesake", i), Attrs: []byte(`{"genre":"Romance","title":"Night"}`)})
		g.write(command.Item{ID: fmt.Sprint("of", i), Attrs: []byte(`{"genre":"Romance","title":"Of"}`)})
	}
	g.index(256)
	view := g.store.NewView()
	defer view.Close()
	feed, err := querytest.Feed(view, query.FeedRequest{Collection: "default", Like: []string{"given"}, Limit: 20, Now: now})
	var got []string
	for _, x := range feed.Items {
		got = append(got, x.ID)
	}
	if slices.Sort(got); err != nil || !slices.Equal(got, []string{"both", "genre", "sequel"}) {
		t.Errorf("%v, %v; want both, genre and sequel", got, err)
	}
}

func TestFeed_LikeLeavesOutExcludedItemsOfEveryList(t *testing.T) {
	t.Parallel()
	g := newGroup(t, false)
	defer g.close()
	g.add(command.EncodeFeature(ident.CapInteractions))
	for id, title := range map[string]string{"given": "Solaris", "text": "Solaris", "vector": "Stalker", "users": "Mirror"} {
		g.write(command.Item{ID: id, Attrs: fmt.Appendf(nil, `{"title":%q}`, title)})
	}
	for _, id := range []string{"given", "vector"} {
		g.write(command.Embedding{Item: id, Vector: embedding([2]float32{1, 2})})
	}
	for _, user := range []string{"a", "b"} {
		for _, id := range []string{"given", "users"} {
			g.write(command.Signal{User: user, Item: id, Type: "view", Milli: 1000})
		}
	}
	g.index(256)
	view := g.store.NewView()
	defer func() { _ = view.Close() }()
	for without, want := range map[string]string{
		"nothing": "users vector text", "text": "users vector", "vector": "users text", "users": "vector text", "given text users": "vector",
	} {
		feed, err := querytest.Feed(view, query.FeedRequest{Collection: "default", Like: []string{"given"}, Without: strings.Fields(without), Limit: 9, Now: now})
		var got []string
		for _, x := range feed.Items {
			got = append(got, x.ID)
		}
		if err != nil || strings.Join(got, " ") != want {
			t.Errorf("without %s: %v, %v; want %s", without, got, err, want)
		}
	}
}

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
	for _, r := range query.FuseLike([]query.Ranked{{ID: "u1"}, {ID: "u2"}}, []query.Ranked{{ID: "t1"}, {ID: "v2"}}, []query.Ranked{{ID: "v1"}, {ID: "v2"}}) {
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
		got := query.Rarest(words, text.Stats{Items: 3_000_000, Length: 36_000_000})
		if len(got) != c.want || got[len(got)-1].Items != c.items[c.want-1] {
			t.Errorf("of words in %v items, %v are compared, want the first %d", c.items, got, c.want)
		}
	}
}
