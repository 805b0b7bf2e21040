package client_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// A member that is behind would report the settings from before a pause, and writing them back would end it.
func TestCurrentFeed_WaitsForAMemberThatIsBehind(t *testing.T) {
	t.Parallel()
	var caughtUp atomic.Bool
	member := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Get("consistency") == "linearizable" {
			caughtUp.Store(true)
		}
		var feed api.Feed
		feed.Paused = caughtUp.Load()
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set(api.HeaderMember, "a")
		_ = json.NewEncoder(w).Encode(feed)
	}))
	defer member.Close()
	c, err := client.New(client.Options{Endpoints: []string{member.URL}})
	if err != nil {
		t.Fatal(err)
	}
	if feed, _, err := c.CurrentFeed(t.Context(), "search"); err != nil || !feed.Paused {
		t.Errorf("paused is %t, %v; want the pause", feed.Paused, err)
	}
}

func TestCurrentFeed_WorksWithAKeyThatCannotReadTheDefaultCollection(t *testing.T) {
	t.Parallel()
	var caughtUp atomic.Bool
	member := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(api.HeaderMember, "a")
		if r.URL.Path == "/collections/default" {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusForbidden)
			_ = json.NewEncoder(w).Encode(api.NewProblem(api.CodeNotAllowed, "the key may not use the collection default"))
			return
		}

		if r.URL.Query().Get("consistency") == "linearizable" {
			caughtUp.Store(true)
		}
		var feed api.Feed
		feed.Paused = caughtUp.Load()
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(feed)
	}))
	defer member.Close()

	c, err := client.New(client.Options{Endpoints: []string{member.URL}})
	if err != nil {
		t.Fatal(err)
	}
	if feed, _, err := c.CurrentFeed(t.Context(), "search"); err != nil || !feed.Paused {
		t.Errorf("paused is %t, %v; want the pause", feed.Paused, err)
	}
}
