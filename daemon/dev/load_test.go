package dev

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// fakeCluster serves the requests of a client without a network. The member "dead" refuses connections, and the
// member "cut" never responds.
type fakeCluster struct {
	mu     sync.Mutex
	served []string // "METHOD URL"
	handle http.HandlerFunc
}

func (f *fakeCluster) RoundTrip(r *http.Request) (*http.Response, error) {
	switch r.URL.Host {
	case "dead":
		return nil, errors.New("connection refused")
	case "cut":
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.served = append(f.served, r.Method+" "+r.URL.RequestURI())
	w := httptest.NewRecorder()
	f.handle(w, r)
	return w.Result(), nil
}

func (f *fakeCluster) count(part string) (n int) {
	for _, s := range f.served {
		if strings.Contains(s, part) {
			n++
		}
	}
	return n
}

func (f *fakeCluster) load(t *testing.T, members ...string) *load {
	t.Helper()
	c := &client{http: &http.Client{Transport: f}}
	for _, name := range members {
		c.members = append(c.members, api.DevMember{Name: name, HTTP: "http://" + name})
	}
	l, err := newLoad(c)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func TestLoad_ContinuesOnTheMembersThatRespond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var last api.Checkpoint
		position := 0
		f := &fakeCluster{handle: func(w http.ResponseWriter, r *http.Request) {
			switch r.URL.Path {
			case "/feeds/analytics/events":
				// The stream breaks off after a change that no resolved line covers.
				_, _ = fmt.Fprintf(w, `{"id":"h-%[1]d-0","kind":"signal"} {"id":"h-%[1]d","kind":"resolved"} {"id":"h-%d-0","kind":"signal"} {"id`, position+1, position+2)
			case "/feeds/analytics/checkpoint":
				position++
				if err := json.NewDecoder(r.Body).Decode(&last); err != nil {
					t.Error(err)
				}
			}
		}}
		const seconds = 300
		stop := f.load(t, "dead", "cut", "up").start(t.Context())
		<-time.After(seconds * time.Second)
		stop()

		if n := float64(f.count("POST /signals")) / seconds; n < 0.7*writeRate || n > 1.1*writeRate {
			t.Errorf("%.1f writes a second, want about %.0f", n, writeRate)
		}
		for _, read := range []string{"GET /items/", "GET /search?", "GET /feed?", "&user=u", "&collection=trailers"} {
			if f.count(read) == 0 {
				t.Errorf("no request has %q", read)
			}
		}
		want := api.Checkpoint{After: fmt.Sprintf("h-%d", position), Note: fmt.Sprintf("counted %d changes", position)}
		if position < 100 || last != want {
			t.Errorf("the last of %d checkpoints is %+v, want %+v and one every %s", position, last, want, consumeEvery)
		}
	})
}

// With --dir, a feed that an operator has paused must not be replaced at the next start.
func TestLoad_CreatesOnlyWhatIsMissing(t *testing.T) {
	f := &fakeCluster{handle: func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet && r.URL.Path == "/collections/trailers" {
			w.WriteHeader(http.StatusNotFound)
			_ = json.NewEncoder(w).Encode(api.Problem{Status: http.StatusNotFound, Code: api.CodeUnknownCollection})
		}
	}}
	if err := f.load(t, "up").prepare(t.Context()); err != nil {
		t.Fatal(err)
	}
	got := slices.DeleteFunc(f.served, func(s string) bool { return strings.HasPrefix(s, "GET") })
	if want := []string{"PUT /collections/trailers", "POST /items"}; !slices.Equal(got, want) {
		t.Errorf("writes: %q, want %q", got, want)
	}
}
