package client_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// The examples of the manual compile, because each of them is a part of this file.
func TestManual_ExamplesCompile(t *testing.T) {
	t.Parallel()
	read := func(name string) string {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		return strings.Join(strings.Fields(string(text)), " ")
	}
	source := read("manual_test.go")
	for _, page := range []string{"docs/build/go-client.md", "docs/reference/go-client.md"} {
		blocks := strings.Split(read("../../"+page), "```go ")[1:]
		if len(blocks) == 0 {
			t.Fatalf("%s has no examples", page)
		}
		for _, block := range blocks {
			if code, _, _ := strings.Cut(block, " ```"); !strings.Contains(source, code) {
				t.Errorf("manual_test.go lacks this example of %s: %s", page, code)
			}
		}
	}
}

var _ = func(ctx context.Context, key, genre string, done chan<- error) error {
	c, err := client.New(client.Options{
		Endpoints: []string{"http://127.0.0.1:9501", "http://127.0.0.1:9502"},
		Token:     key, // empty if the cluster has no keys
	})
	if err != nil {
		return err
	}

	type Film struct {
		Title string   `json:"title"`
		Genre []string `json:"genre,omitempty"`
	}
	films := client.NewCollection[Film](c, "films")

	_, err = films.PutItems(ctx, []client.Item[Film]{{ID: "alien", Attrs: Film{Title: "Alien", Genre: []string{"Horror"}}}})
	if err != nil {
		return err
	}
	written, err := films.AddSignals(ctx, []client.Signal{{Item: "alien", Type: "view", User: "ada", Time: time.Now()}})
	if refused, ok := errors.AsType[*client.RefusedError](err); ok {
		fmt.Println(refused.Accepted, "accepted; refused:", refused.Refused) // do not send the accepted ones again
	} else if err != nil {
		return err
	}

	page, err := films.After(written.Index).Feed(ctx, client.RankQuery{User: "bob", Filter: "genre:" + client.Quote(genre), Limit: 10})
	if err != nil {
		return err
	}
	for _, r := range page.Results {
		fmt.Println(r.ID, r.Score, r.Attrs.Title)
	}

	found, err := films.Search(ctx, api.SearchRequest{Q: "alein", Facets: []string{"genre"}})
	if err != nil {
		return err
	}
	fmt.Println(len(found.Results), found.Corrections, found.Facets)

	hits := films.PrepareSearch(api.SearchRequest{Q: "alien"})
	picks := films.After(written.Index).PrepareFeed(client.RankQuery{User: "ada", Limit: 5})
	if err := c.Multi(ctx, hits, picks); err != nil {
		return err // the whole call failed
	}
	if hits.Err != nil {
		return hits.Err
	}
	fmt.Println(len(hits.Page.Results), "hits")
	if picks.Err == nil { // the page can do without recommendations
		fmt.Println(len(picks.Page.Results), "picks")
	}

	rule := api.Rule{Query: new("space"), Until: time.Now().AddDate(0, 0, 7), Pin: []api.Pin{{ID: "alien", Position: 1}}}
	if _, err := films.SetRule(ctx, "space-week", rule); err != nil {
		return err
	}

	catalogue := []client.Item[Film]{{ID: "alien", Attrs: Film{Title: "Alien"}}, {ID: "heat", Attrs: Film{Title: "Heat"}}}
	synced, err := films.ReplaceAll(ctx, slices.Values(catalogue), client.MaxMissing(0.25))
	if err != nil {
		return err
	}
	fmt.Println(synced.Created, synced.Updated, synced.Unchanged, synced.Withdrawn)

	members, err := c.Places(ctx)
	if err != nil {
		return err
	}
	view := api.Signal{Item: "alien", Signal: "view", Key: "view-1815"}
	index, err := c.WriteAt(ctx, members[0], http.MethodPost, "/signals?ack=leader", view)
	fmt.Println(index, err)

	err = c.Follow(ctx, client.FeedQuery{Feed: "search", Checkpoint: true}, func(b client.Batch) error {
		for _, change := range b.Changes {
			fmt.Println(change.Kind, change.Item)
		}
		return nil // the whole batch is processed
	})

	mirror := client.NewEventMirror(c, client.MirrorOptions{})
	go func() { done <- mirror.Run(ctx) }()
	event, ok := mirror.Get("pg-17")
	fmt.Println(event, ok)
	return err
}
