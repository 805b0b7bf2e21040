package runbooks

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// counting is a cluster of a and b behind one URL. It refuses each third signal, and does not respond to each fifth, which
// it may have counted.
type counting struct {
	t       *testing.T
	wrong   int64 // how many more signals b has than a
	counts  map[string]int64
	asked   int
	deleted []string      // collections
	enough  chan struct{} // closed after 60 signals
	mu      sync.Mutex
}

func (c *counting) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	w.Header().Set(api.HeaderMember, "a")
	w.Header().Set(api.HeaderIndex, "9")
	respond := func(v any) {
		if err := json.NewEncoder(w).Encode(v); err != nil {
			c.t.Error(err)
		}
	}
	switch {
	case r.URL.Path == "/cluster/members":
		respond(api.Members{Roster: api.Roster{Members: []api.Member{{Name: "a", HTTPAddr: r.Host}, {Name: "b", HTTPAddr: r.Host}}}})
	case r.URL.Path == "/cluster/status":
		respond(api.Status{Leader: new("a"), Consistent: true})
	case r.URL.Path == "/feed" && r.URL.Query().Get("collection") == shardedCollection: // It has an item of another drill.
		respond(json.RawMessage(`{"results": [{"id": "other"}]}`))
	case r.URL.Path == "/feed":
		respond(api.FeedAnswer{})
	case r.Method == http.MethodGet && strings.HasPrefix(r.URL.Path, "/collections/"):
		respond(api.CollectionAnswer{Name: strings.TrimPrefix(r.URL.Path, "/collections/"), Version: 1})
	case r.Method == http.MethodDelete && strings.HasPrefix(r.URL.Path, "/collections/"):
		c.deleted = append(c.deleted, strings.TrimPrefix(r.URL.Path, "/collections/"))
		respond(api.CollectionAnswer{})
	case r.URL.Path == "/healthz": // A change looks for a member that responds.
		respond(struct{}{})
	case r.URL.Path == "/signals":
		var s api.Signal
		if err := json.NewDecoder(r.Body).Decode(&s); err != nil || s.Collection != collection {
			c.t.Errorf("signal %+v: %v", s, err)
		}
		if c.asked++; c.asked == 60 {
			close(c.enough)
		}
		if c.asked%3 == 0 {
			w.Header().Set("Content-Type", api.ProblemType)
			w.WriteHeader(http.StatusServiceUnavailable)
			respond(api.NewProblem(api.CodeOverloaded, "no"))
			return
		}
		if c.asked%5 != 0 || c.asked%2 == 0 {
			c.counts[s.Item]++
		}
		if c.asked%5 == 0 {
			panic(http.ErrAbortHandler)
		}
		w.WriteHeader(http.StatusNoContent)
	case r.Method == http.MethodGet:
		n := c.counts[strings.TrimPrefix(r.URL.Path, "/items/")]
		if r.URL.Query().Get("region") == "b" {
			n += c.wrong
		}
		if r.URL.Query().Get("min_index") != "9" {
			c.t.Errorf("%s does not wait for the last acknowledged write", r.URL)
		}
		respond(api.ItemAnswer{Signals: map[string]api.SignalTotals{signal: {Count: uint64(max(n, 0))}}})
	default:
		w.WriteHeader(http.StatusCreated)
	}
}

func TestWrites_FindWhatIsLostAndWhatIsTooMuch(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const many = 1000 // more than there are writes of unknown outcome
	for _, tc := range []struct {
		wrong int64
		want  Verdict
	}{{0, Pass}, {-many, Fail}, {many, Fail}} {
		members := &counting{t: t, wrong: tc.wrong, counts: map[string]int64{}, enough: make(chan struct{})}
		s := httptest.NewServer(members)
		defer s.Close()
		c, err := client.New(client.Options{Endpoints: []string{s.URL}})
		if err != nil {
			t.Fatal(err)
		}
		w, err := StartWrites(t.Context(), c, false)
		if err != nil {
			t.Fatal(err)
		}
		<-members.enough
		got, err := w.Audit(t.Context())
		if err != nil || got.verdict() != tc.want || got.Acknowledged < 20 || got.Unknown == 0 || (got.Lost > 0) != (tc.wrong < 0) || (got.Extra > 0) != (tc.wrong > 0) {
			t.Errorf("with %d more on b: %s, %v", tc.wrong, got, err)
		}
		members.mu.Lock()
		if len(members.deleted) != 1 || members.deleted[0] != collection {
			t.Errorf("the audit has deleted the collections %q, want only its own empty one", members.deleted)
		}
		members.mu.Unlock()
	}
}

func TestWrites_ReturnToTheirMembersWhenTheyAreSpread(t *testing.T) {
	t.Parallel()
	members := &counting{t: t, counts: map[string]int64{}, enough: make(chan struct{})}
	s := httptest.NewServer(members)
	defer s.Close()
	c, err := client.New(client.Options{Endpoints: []string{s.URL}})
	if err != nil {
		t.Fatal(err)
	}
	places, err := c.Places(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	// The first signal is acknowledged, and the client is stopped before its second one.
	w := &writer{collection: collection, item: "x", rest: time.Hour, place: 0, home: 1}
	l := &ledger{client: c, places: places, writers: []*writer{w}, patience: time.Minute, Meter: NewMeter()}
	l.spread()

	began := time.Now().Add(-time.Second)
	ctx, stop := context.WithCancel(t.Context())
	l.running.Go(func() { l.run(ctx, w) })
	wrote := new(Run).awaitClients(t.Context(), func() bool { return l.wroteSince(began) })
	stop()
	l.running.Wait()

	if !wrote || w.place != w.home || l.wroteSince(time.Now()) {
		t.Errorf("the client writes at place %d, and its last write was sent at %s", w.place, l.mu.sent)
	}
}
