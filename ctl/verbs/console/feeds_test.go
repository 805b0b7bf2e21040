package console

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// clientOfHandler returns a client of a member that responds with the values that respond returns, one a line.
func clientOfHandler(t *testing.T, respond func(http.ResponseWriter, *http.Request) []any) *client.Client {
	t.Helper()
	member := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(api.HeaderMember, "a")
		if r.Method != http.MethodGet || r.URL.Query().Has("follow") {
			t.Errorf("a tab sent %s %s, want only reads that end", r.Method, r.URL)
		}
		for _, value := range respond(w, r) {
			_ = json.NewEncoder(w).Encode(value) // The client may have left.
		}
	}))
	t.Cleanup(member.Close)
	c, err := client.New(client.Options{Endpoints: []string{member.URL}})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// The tail of a paused feed has the newest changes that the feed selects, each once. If it is far behind, it
// continues at the end of the log.
func TestFeedsPoller_FollowsTheEndOfTheLog(t *testing.T) {
	t.Parallel()
	var end atomic.Int64 // Each entry has one change, in the collections c0, c1 and c2 in turn.
	position := func(index int) string { return fmt.Sprintf("7f3a91c2-%d", index) }
	c := clientOfHandler(t, func(_ http.ResponseWriter, r *http.Request) (lines []any) {
		last := int(end.Load())
		if r.URL.Path == "/feeds" {
			settings := api.FeedSettings{Paused: true, Collections: []string{"c0", "c1"}, Kinds: []string{api.KindDelete}}
			return []any{api.Feeds{Feeds: []api.Feed{{Name: "f", FeedSettings: settings, Newest: position(last)}}}}
		}
		if r.URL.Path != "/feeds/default/events" || r.FormValue("kind") != api.KindDelete {
			t.Errorf("unexpected request %s", r.URL)
		}
		after, err := strconv.Atoi(strings.TrimPrefix(r.FormValue("after"), "7f3a91c2-"))
		if err != nil {
			after = max(0, last-tailPage)
		}
		last = min(last, after+tailPage)
		for i := after + 1; i <= last; i++ {
			lines = append(lines, api.Change{ID: position(i), Kind: api.KindDelete, Collection: fmt.Sprintf("c%d", i%3), Item: strconv.Itoa(i)})
		}
		return append(lines, api.Change{ID: position(last), Kind: api.KindResolved, After: position(after)})
	})
	var p feedsPoller
	for _, step := range []struct {
		end    int64
		newest string
		behind bool
	}{{4, "4 3 1", false}, {4, "4 3 1", false}, {7, "7 6 4 3", false}, {9000, "9000 8998 8997 8995", false}, {9003, "9003 9001 9000 8998", false}} {
		end.Store(step.end)
		report, err := p.fetch(t.Context(), c, viewmodel.Query{Name: "f"})
		var items []string
		for _, change := range report.Tail.Changes[:min(4, len(report.Tail.Changes))] {
			items = append(items, change.Item)
		}
		if got := strings.Join(items, " "); err != nil || got != step.newest || report.Tail.Behind != step.behind {
			t.Errorf("%+v: the newest are %s, behind %t, error %v %s", step, got, report.Tail.Behind, err, report.Tail.Error)
		}
	}
}
