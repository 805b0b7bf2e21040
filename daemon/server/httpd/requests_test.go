package httpd_test

import (
	"bytes"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
)

// logBuffer is a log that a test can read while members write to it.
type logBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *logBuffer) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *logBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// settle returns once n has finished its earlier requests, which it counts after their responses. It stops n.
func (n *node) settle() {
	n.t.Helper()
	if err := n.server.Stop(n.t.Context()); err != nil {
		n.t.Fatal(err)
	}
}

func TestRequestID(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	const trace = "4bf92f3577b34da6a3ce929d0e0e4736"
	const parent = "00-" + trace + "-00f067aa0ba902b7-01"
	random := map[string]bool{}
	for _, tc := range []struct{ id, parent, want string }{
		{"order-17", parent, "order-17"},
		{"", parent, trace},
		{"two words", parent, trace},
		{strings.Repeat("x", 129), "", ""},
		{"<b>", "00-" + strings.Repeat("0", 32) + "-00f067aa0ba902b7-01", ""},
		{"", "00-" + trace, ""},
	} {
		g := n.get("/nowhere", api.HeaderRequestID, tc.id, "traceparent", tc.parent)
		id := g.header.Get(api.HeaderRequestID)
		if tc.want != "" && id != tc.want || tc.want == "" && (len(id) != 16 || random[id]) || decode[api.Problem](t, g).RequestID != id {
			t.Errorf("%+v: id %q, body %s", tc, id, g.body)
		}
		random[id] = true
	}
}

func TestRequests_AreCountedWhereTheyArrive(t *testing.T) {
	t.Parallel()
	var log logBuffer
	nodes := start(t, options{
		peerKey: []byte("a peer key that is long enough"), log: slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug})),
		keys: map[string]auth.Principal{
			"secret-shop": {Name: "shop", Roles: []auth.Role{auth.Read, auth.Write}},
		},
	}, "a", "b")
	leader, follower := nodes[0], nodes[1]
	key := []string{"Authorization", "Bearer secret-shop"}
	follower.do("POST", "/items", `{"id":"1"}`, key...)
	follower.do("POST", "/signals", `{"collection":"films","user":"secret-user","weight":"x"}`, key...)
	follower.do("POST", "/search", `{"collection":"books","q":"secret-words"}`, key...)
	follower.get("/users/secret-user?collection=films", "Authorization", "Bearer secret-wrong")
	follower.get("/secret-path")
	follower.get("/healthz")
	forwarded := follower.do("PATCH", "/collections/maps", `{}`, key...)
	if id := forwarded.header.Get(api.HeaderRequestID); decode[api.Problem](t, forwarded).RequestID != id {
		t.Errorf("the leader's problem %s lacks the id %s", forwarded.body, id)
	}
	wantProblem(t, follower.get("/cluster/logs", key...), api.CodeNotAllowed)

	g := follower.get("/cluster/requests", key...)
	counts := map[api.RequestKind]uint64{}
	for _, row := range decode[api.Requests](t, g).Rows {
		counts[row.RequestKind] = row.Count
	}
	want := []api.RequestKind{
		{Route: "POST /items", Collection: "default", Key: "shop"},
		{Route: "POST /signals", Collection: "films", Key: "shop", Status: 400, Code: api.CodeBadRequest},
		{Route: "POST /search", Collection: "books", Key: "shop", Status: 404, Code: api.CodeUnknownCollection},
		{Route: "GET /users/{id}", Collection: "films", Status: 401, Code: api.CodeUnauthorized},
		{Route: "none", Status: 404, Code: api.CodeNoRoute},
		{Route: "PATCH /collections/{name}", Collection: "maps", Key: "shop", Status: 404, Code: api.CodeUnknownCollection},
		{Route: "GET /cluster/logs", Key: "shop", Status: 403, Code: api.CodeNotAllowed},
	}
	for _, kind := range want {
		if counts[kind] != 1 || len(counts) != len(want) {
			t.Fatalf("want one request %+v among %d kinds, have %+v", kind, len(want), counts)
		}
	}
	if rows := decode[api.Requests](t, leader.get("/cluster/requests", key...)).Rows; len(rows) != 0 {
		t.Errorf("the leader has counted forwarded requests: %+v", rows)
	}
	if kept := string(g.body) + log.String(); strings.Contains(kept, "secret") {
		t.Errorf("data of a user is kept: %s", kept)
	}
}

func TestRequests_LogIsNotFlooded(t *testing.T) {
	t.Parallel()
	var log logBuffer
	n := start(t, options{log: slog.New(slog.NewTextHandler(&log, nil)), slow: time.Nanosecond}, "a")[0]
	n.get("/feed", api.HeaderRequestID, "the-slow-one")
	began := time.Now()
	for range 100 {
		n.get("/nowhere")
	}
	n.settle()
	periods := 2 + int(time.Since(began)/(10*time.Second))
	if lines := strings.Count(log.String(), "request refused"); lines < 10 || lines > 10*periods {
		t.Errorf("%d lines for 100 refused requests", lines)
	}
	if !strings.Contains(log.String(), `level=WARN msg="slow request" request_id=the-slow-one route="GET /feed" collection=default`) {
		t.Errorf("the slow request is missing: %s", log.String())
	}
}

// BenchmarkWrite is the cheapest write that there is: one signal, over loopback, to a single member without a disk.
// BenchmarkCount measures what the table of requests adds to it.
func BenchmarkWrite(b *testing.B) {
	n := start(b, options{}, "a")[0]
	n.do("POST", "/items", `{"id":"1"}`)
	for b.Loop() {
		if g := n.do("POST", "/signals", `{"item":"1","signal":"view"}`); g.status != 204 {
			b.Fatal(string(g.body))
		}
	}
}

func BenchmarkCount(b *testing.B) {
	count := start(b, options{}, "a")[0].server.Counter()
	b.ReportAllocs()
	for b.Loop() {
		count()
	}
}

func TestRequests_OfTidalctlHaveTheirOwnRows(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	for _, agent := range []string{"tidalctl/1.0", "curl/8", "shop"} {
		n.get("/feed", "User-Agent", agent)
	}

	counts := map[bool]uint64{}
	for _, row := range decode[api.Requests](t, n.get("/cluster/requests")).Rows {
		if row.Route == "GET /feed" {
			counts[row.Tool] += row.Count
		}
	}
	if counts[true] != 1 || counts[false] != 2 {
		t.Errorf("counted %d requests of tidalctl and %d others, want 1 and 2", counts[true], counts[false])
	}
}
