package httpd_test

import (
	"bufio"
	"bytes"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/server/ops"
	"github.com/tidaldb/tidal/daemon/server/ops/opstest"
)

func TestRelay_RunsOnTheNamedMember(t *testing.T) {
	t.Parallel()
	for _, through := range start(t, options{peerKey: []byte("secret")}, "a", "b", "c") {
		for _, name := range []string{"a", "b", "c"} {
			g := through.get("/relay/" + name + "/cluster/status/local")
			relay := through.member.Status().Name
			if got := decode[api.LocalStatus](t, g).Name; got != name || g.header.Get(api.HeaderMember) != name || g.header.Get(api.HeaderRelay) != relay {
				t.Errorf("%s through %s: the status of %s, with the header %v", name, relay, got, g.header)
			}
			// The named member forwards a write to the leader, as it does for its own clients.
			if g := through.do("POST", "/relay/"+name+"/items", `{"id":"a/b"}`); g.status/100 != 2 {
				t.Errorf("a write at %s through %s = %d %s", name, relay, g.status, g.body)
			}
		}
		if g := through.get("/relay/a/items/a%2Fb"); g.status != http.StatusOK {
			t.Errorf("an escaped id = %d %s", g.status, g.body)
		}
	}
}

func TestRelay_ReachesOnlyTheRosterAndOnlyOnce(t *testing.T) {
	t.Parallel()
	nodes := start(t, options{peerKey: []byte("secret")}, "a", "b")
	a := nodes[0]
	for path, code := range map[string]api.Code{
		"/relay/nobody/healthz":                api.CodeNotFound,
		"/relay/" + nodes[1].addr + "/healthz": api.CodeNotFound,
		"/relay/b/relay/a/healthz":             api.CodeNoRoute,
		"/relay/b":                             api.CodeNoRoute,
	} {
		g := a.get(path)
		if wantProblem(t, g, code); g.header.Get(api.HeaderMember) != "a" || g.header.Get(api.HeaderRelay) != "" {
			t.Errorf("%s has the header %v, want a's own refusal", path, g.header)
		}
	}
	wantProblem(t, a.do("POST", "/relay/b/ingest", ""), api.CodeBadRequest)
	wantProblem(t, a.do("POST", "/relay/b"+ops.PathSeal, "x"), api.CodeBadRequest)
	wantProblem(t, a.forwarded("GET", "/relay/b/healthz", ""), api.CodeNoRoute)
}

func TestRelay_KeepsTheRoleAndIdentityOfTheClient(t *testing.T) {
	t.Parallel()
	events := journal.New(journal.Options{})
	a := start(t, options{peerKey: []byte("secret"), keys: keysByRole(), journal: events}, "a", "b")[0]
	wantProblem(t, a.get("/relay/b/cluster/snapshot", "Authorization", "Bearer read"), api.CodeNotAllowed)
	lastLine(t, a.get("/relay/b/feeds/default/events?after=snapshot", "Authorization", "Bearer read"))
	all, err := events.After(journal.ID{}, 100)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, e := range all {
		got = append(got, e.Fact.Text())
	}
	want := []string{
		`refused GET /cluster/snapshot with not_allowed: 1 request with the key "the-read-key" from 127.0.0.1`,
		`is serving data for the feed "default": 1 request with the key "the-read-key" from 127.0.0.1`,
	}
	if !slices.Equal(got, want) {
		t.Errorf("events:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	wantProblem(t, a.get("/relay/b/cluster/status/local"), api.CodeUnauthorized)
}

// A fault cuts members off from each other, and not from their clients.
func TestRelay_PassesFaults(t *testing.T) {
	t.Parallel()
	nodes := start(t, options{drills: true}, "a", "b", "c")
	if g := nodes[0].do("POST", "/cluster/partition", `{"region":"b","duration_ms":30000}`); !decode[api.Partitioned](t, g).OK {
		t.Fatalf("partition = %d %s", g.status, g.body)
	}
	if g := nodes[1].do("POST", "/relay/a/items", `{"id":"x"}`); g.status != http.StatusCreated {
		t.Errorf("from the member that is cut off = %d %s", g.status, g.body)
	}
	if g := nodes[0].get("/relay/b/healthz"); g.status != http.StatusOK {
		t.Errorf("to the member that is cut off = %d %s", g.status, g.body)
	}
}

// openRelayed sends a GET to n, and returns the body of a response with the status 200.
func (n *node) openRelayed(path string, key string) io.Reader {
	n.t.Helper()
	req, err := http.NewRequestWithContext(n.t.Context(), http.MethodGet, "http://"+n.addr+path, nil)
	if err != nil {
		n.t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+key)
	resp, err := n.http.Do(req)
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { _ = resp.Body.Close() })
	if resp.StatusCode != http.StatusOK {
		n.t.Fatalf("GET %s = %s", path, resp.Status)
	}
	return resp.Body
}

func TestRelay_StreamsUntilTheKeyIsRemoved(t *testing.T) {
	t.Parallel()
	var revoked atomic.Bool
	a := start(t, options{
		peerKey: []byte("secret"), keys: keysByRole(), revoked: &revoked, recheck: time.Millisecond, heartbeat: time.Millisecond, journal: journal.New(journal.Options{}),
	}, "a", "b")[0]
	lines := bufio.NewScanner(a.openRelayed("/relay/b/cluster/events?follow=true", "read"))
	if !lines.Scan() || !strings.Contains(lines.Text(), `"member":"b"`) {
		t.Fatalf("first line %q, %v", lines.Text(), lines.Err())
	}
	revoked.Store(true)
	for lines.Scan() { // the test times out if the stream continues
	}
}

func TestRelay_AResponseThatBreaksOffDoesNotLookComplete(t *testing.T) {
	t.Parallel()
	members := opstest.Genesis("a", "b")
	ln := listen(t, &members.Members[0])
	sent := bytes.Repeat([]byte("x"), 1<<20)
	serveAs(t, &members.Members[1], func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write(sent)
		panic(http.ErrAbortHandler)
	})
	a := serve(t, options{}, opstest.New(t, members, "a"), ln)
	if got, err := io.ReadAll(a.openRelayed("/relay/b/cluster/snapshot/1/file", "")); err == nil {
		t.Errorf("%d bytes and no error", len(got))
	}
}
