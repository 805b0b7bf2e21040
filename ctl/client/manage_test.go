package client_test

import (
	"encoding/json"
	"errors"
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

func TestDeleteCollection_SparesASuccessor(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		next        api.CollectionAnswer // replaces the collection after the first read
		wantDeleted bool
	}{
		"a successor":      {api.CollectionAnswer{Name: "films", ID: 3, Version: 9}, false},
		"changed settings": {api.CollectionAnswer{Name: "films", ID: 2, Version: 9}, true},
	} {
		var read, deleted atomic.Bool
		member := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set(api.HeaderMember, "a")
			w.Header().Set("Content-Type", "application/json")
			var response any = c.next
			switch tag := r.Header.Get("If-Match"); {
			case r.Method == http.MethodDelete && tag != "" && tag != c.next.ETag():
				w.Header().Set("Content-Type", "application/problem+json")
				w.WriteHeader(http.StatusPreconditionFailed)
				response = api.NewProblem(api.CodePreconditionFailed, "If-Match failed")
			case r.Method == http.MethodDelete:
				deleted.Store(true)
			case r.URL.Path == "/collections/films" && !read.Swap(true):
				response = api.CollectionAnswer{Name: "films", ID: 2, Version: 5}
			}
			_ = json.NewEncoder(w).Encode(response)
		}))
		t.Cleanup(member.Close)
		cluster, err := client.New(client.Options{Endpoints: []string{member.URL}})
		if err != nil {
			t.Fatal(err)
		}

		_, _, err = cluster.DeleteCollection(t.Context(), "films")
		if deleted.Load() != c.wantDeleted || client.HasCode(err, api.CodePreconditionFailed) == c.wantDeleted {
			t.Errorf("%s: deleted is %t, with the error %v", name, deleted.Load(), err)
		}
	}
}

func TestNewCollection_AnEmptyNameIsNotTheDefault(t *testing.T) {
	t.Parallel()
	member := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		t.Errorf("the client sent %s %s", r.Method, r.URL)
	}))
	defer member.Close()
	c, err := client.New(client.Options{Endpoints: []string{member.URL}})
	if err != nil {
		t.Fatal(err)
	}

	unnamed := client.NewCollection[struct{}](c, "")
	_, searchErr := unnamed.Search(t.Context(), api.SearchRequest{})
	_, deleteErr := unnamed.DeleteItems(t.Context(), api.DeletionRequest{Filter: "id:*"})
	_, _, dropErr := c.DeleteCollection(t.Context(), "")
	for _, err := range []error{searchErr, deleteErr, dropErr} {
		if p, ok := errors.AsType[*api.Problem](err); !ok || p.Code != api.CodeBadRequest {
			t.Errorf("the error is %v, want a bad request", err)
		}
	}
}
