package query_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/filter"
	"github.com/tidaldb/tidal/daemon/query"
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
		feed, err := query.Feed(view, r)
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
