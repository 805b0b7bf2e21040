package httpd_test

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/testenv"
)

type song struct {
	Title      string `json:"title"`
	Key        string `json:"key,omitempty"`
	Collection string `json:"collection,omitempty"`
}

// loseFirst passes every request on, and loses the first response for each idempotency key.
type loseFirst struct {
	next http.RoundTripper
	seen map[string]bool // only writes use it, and those one at a time
}

func (l loseFirst) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := l.next.RoundTrip(r)
	if key := r.Header.Get("Idempotency-Key"); err == nil && key != "" && !l.seen[key] {
		l.seen[key] = true
		return nil, errors.Join(errors.New("the connection was lost"), resp.Body.Close())
	}
	return resp, err
}

// songsOf returns a new collection of a member, through a connection that loses responses.
func songsOf(t *testing.T) (*client.Collection[song], *node) {
	t.Helper()
	n := start(t, options{ack: api.AckLeader}, "a")[0]
	n.member.Activate(t, ident.CapSearch|ident.CapFinding)
	c, err := client.New(client.Options{Endpoints: []string{"http://" + n.addr}, Transport: loseFirst{n.http.Transport, map[string]bool{}}})
	if err != nil {
		t.Fatal(err)
	}
	songs := client.NewCollection[song](c, "my songs/2")
	if _, err := songs.Declare(t.Context(), api.Schema{}); err != nil {
		t.Fatal(err)
	}
	return songs, n
}

func TestGoClient_KeepsEveryID(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	ctx := t.Context()
	songs, _ := songsOf(t)
	for _, id := range []string{"a/b", "a b", ".", "..", "../x", "a//b/", "100%", "a?b#c", "é+", `"a\b",c|d..*`, "a\nb", "//", "/"} {
		want := song{Title: id, Key: "C"}
		if _, err := songs.PutItems(ctx, []client.Item[song]{{ID: id, Attrs: want}}); err != nil {
			t.Fatal(err)
		}
		if item, err := songs.Item(ctx, id); err != nil || item.ID != id || item.Attrs != want {
			t.Errorf("%q is read as %+v, %v", id, item, err)
		}
		if page, err := songs.Feed(ctx, client.RankQuery{Filter: "title:" + client.Quote(id)}); err != nil || len(page.Results) != 1 || page.Results[0].ID != id {
			t.Errorf("a filter for %q finds %+v, %v", id, page.Results, err)
		}
		if _, err := songs.DeleteItem(ctx, id); err != nil {
			t.Errorf("delete %q: %v", id, err)
		}
		if _, err := songs.Item(ctx, id); !client.IsNotFound(err) {
			t.Errorf("%q after its deletion: %v", id, err)
		}
	}
}

func TestGoClient_WritesAndRanks(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	songs, n := songsOf(t)
	must := func(_ client.Written, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	blue := song{Title: "Blue <Moon>", Collection: "Summer"}
	must(songs.PutItems(ctx, []client.Item[song]{{ID: "blue", Attrs: blue}, {ID: "red", Attrs: song{Title: "Red Moon"}}}))
	must(songs.PutEmbeddings(ctx, []client.Embedding{{Item: "blue", Vector: []float32{1, 0}}, {Item: "red", Vector: []float32{0, 1}}}))

	written, err := songs.AddSignals(ctx, []client.Signal{
		{Item: "red", Type: "view", User: "ada", Weight: 8, Time: time.Date(2026, 2, 28, 12, 0, 0, 123e6, time.FixedZone("", 3600))},
		{Item: "red", Type: "sneeze"},
	})
	refused, ok := errors.AsType[*client.RefusedError](err)
	if !ok || refused.Accepted != 1 || len(refused.Refused) != 1 || refused.Refused[0].Record != 1 || !strings.Contains(err.Error(), "unknown_signal") || written.Index == 0 {
		t.Fatalf("with an unknown signal: %+v, %v", written, err)
	}
	songs = songs.After(written.Index)
	if red, err := songs.Item(ctx, "red"); err != nil || red.Signals["view"].Count != 1 || red.Signals["view"].Weight != 8 {
		t.Errorf("after one view of weight 8: %+v, %v", red, err)
	}
	if changes := string(n.get("/feeds/default/events?kind=signal").body); !strings.Contains(changes, "2026-02-28T11:00:00.123Z") {
		t.Errorf("the signal lost its time: %s", changes)
	}

	feed := func(q client.RankQuery, want ...string) client.RankedPage[song] {
		t.Helper()
		page, err := songs.Feed(ctx, q)
		var got []string
		for _, r := range page.Results {
			got = append(got, r.ID)
		}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%+v: %q, %v; want %q", q, got, err, want)
		}
		return page
	}
	feed(client.RankQuery{Limit: 1, Next: feed(client.RankQuery{Limit: 1}, "red").Next}, "blue")
	feed(client.RankQuery{Offset: 1, Order: api.OrderScore, Complete: true}, "blue")
	feed(client.RankQuery{Sort: "title:asc", Fields: []string{"title"}}, "blue", "red")
	feed(client.RankQuery{Exclude: []string{"red"}, Diversity: "title:1"}, "blue")
	feed(client.RankQuery{Like: []string{"red"}, Explain: true}, "blue")
	feed(client.RankQuery{User: "ada"}, "blue")
	must(songs.Hide(ctx, "ada", "blue"))
	feed(client.RankQuery{User: "ada", IncludeSeen: true}, "red")
	must(songs.Unhide(ctx, "ada", "blue"))
	must(songs.DeleteUser(ctx, "ada"))
	feed(client.RankQuery{User: "ada"}, "red", "blue")

	found, err := songs.Search(ctx, api.SearchRequest{Vector: []float32{1, 0}})
	if err != nil || len(found.Results) != 2 || found.Results[0].Attrs != blue {
		t.Errorf("the search found %+v, %v", found.Results, err)
	}
}
