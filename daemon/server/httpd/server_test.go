package httpd_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/datadir/space"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/replica"
	"github.com/tidaldb/tidal/daemon/server/data"
	"github.com/tidaldb/tidal/daemon/server/httpd"
	"github.com/tidaldb/tidal/daemon/server/ops/opstest"
	"github.com/tidaldb/tidal/daemon/stream/changefeed"
	"github.com/tidaldb/tidal/daemon/stream/eventhub"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
	"github.com/tidaldb/tidal/testenv/ports"
)

// node is one member with its surface on a real port.
type node struct {
	peerAddr string
	peer     *proxy.Client // has the credential of the members
	t        testing.TB
	member   *opstest.Member
	server   *httpd.Server
	addr     string
	http     *http.Client // not shared: closing idle connections can break a request of a parallel test
	reg      *prometheus.Registry
	faults   *peer.Faults // nil: without options.drills
}

type options struct {
	peerKey    []byte
	keys       map[string]auth.Principal // by secret; nil: there are none
	others     map[string][]string       // the other secrets of the same key, by secret
	leaderWait time.Duration
	quorum     time.Duration
	status     time.Duration // for the status of another member; a test with a silent one sets it
	journal    *journal.Journal
	heartbeat  time.Duration
	ack        string
	idle       time.Duration
	drills     bool
	request    time.Duration // of the client
	recheck    time.Duration
	origins    []string
	rates      map[string]int
	log        *slog.Logger
	slow       time.Duration
	revoked    *atomic.Bool // no key is valid any longer; nil: they are
	narrowed   *atomic.Bool // every key is limited to the collection posts; nil: none is
	grown      *atomic.Bool // every limited key has gained the collection comments; nil: none has
	serves     func() bool
}

// start runs the members called names; the first leads term 2.
func start(t testing.TB, o options, names ...string) []*node {
	t.Helper()
	g := opstest.Genesis(names...)
	listeners := make([]listeners, len(names))
	for i := range names {
		listeners[i] = listen(t, &g.Members[i])
	}
	nodes := make([]*node, len(names))
	for i, name := range names {
		m := opstest.New(t, g, name)
		m.Lead(2, 1)
		nodes[i] = serve(t, o, m, listeners[i])
	}
	return nodes
}

// listeners are the ports of one member.
type listeners struct{ http, grpc net.Listener }

// listen takes ports for m.
func listen(t testing.TB, m *membership.Member) listeners {
	t.Helper()
	var l listeners
	for _, p := range []struct {
		into *net.Listener
		addr *string
	}{{&l.http, &m.HTTPAddr}, {&l.grpc, &m.GRPCAddr}} {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		*p.into, *p.addr = ln, ln.Addr().String()
	}
	return l
}

// serveMembers runs the requests of other members until the test ends.
func serveMembers(t testing.TB, ln net.Listener, o peer.Options, requests proxy.ServerOptions) {
	t.Helper()
	requests.Faults = o.Faults
	server := proxy.NewServer(requests)
	o.Services = server.Register
	o.Self, o.Handler = func() peer.Hello { return peer.Hello{} }, struct{ peer.Handler }{}
	network := peer.New(o)
	served := make(chan error, 1)
	go func() { served <- network.Serve(ln) }()
	t.Cleanup(func() {
		network.Stop()
		server.Wait()
		if err := <-served; err != nil {
			t.Error(err)
		}
	})
}

func serve(t testing.TB, o options, m *opstest.Member, ln listeners) *node {
	t.Helper()
	var faults *peer.Faults
	if o.drills {
		faults = peer.NewFaults(peer.FaultOptions{})
		t.Cleanup(faults.Close)
	}
	var peerKeys *auth.PeerKeys
	if o.peerKey != nil {
		peerKeys = auth.NewPeerKeys(string(o.peerKey))
	}
	client := newProxy(m.Status().Name, peerKeys, faults)
	parts := m.Parts(t, opstest.Options{Remote: client, Faults: faults, Journal: o.journal, QuorumTimeout: o.quorum, StatusTimeout: cmp.Or(o.status, 3*time.Second)})
	reg := prometheus.NewRegistry()
	var key func(string) (auth.Principal, bool)
	if o.keys != nil {
		key = func(secret string) (auth.Principal, bool) {
			p, ok := o.keys[secret]
			if o.narrowed != nil && o.narrowed.Load() {
				p.Collections = []string{"posts"}
			}
			if o.grown != nil && o.grown.Load() && p.Limited() {
				p.Collections = append([]string{"comments"}, p.Collections...)
			}
			return p, ok && (o.revoked == nil || !o.revoked.Load())
		}
	}
	otherSecrets := func(secret string) []string { return o.others[secret] }
	feeds := &changefeed.Source{Cluster: parts.Self.Cluster, Replica: func() (changefeed.Replica, error) {
		_, err := m.Open()
		return m.Replica(), err
	}}
	hub := eventhub.New(eventhub.Options{
		State: func() (eventhub.State, error) {
			r, err := m.Open()
			if err != nil {
				return nil, err
			}
			return eventhub.StateOf(r.View(), parts.Self.Cluster())
		},
		Wait:     func(ctx context.Context, index uint64) error { return m.Replica().WaitApplied(ctx, index) },
		Activate: func(context.Context) error { return nil },
		Write: func(ctx context.Context, write []byte) ([]command.Refusal, error) {
			res, err := parts.Data.Write(ctx, proxy.Write{Data: write})
			return res.Refused, err
		},
		Term: func() uint64 { return 0 },
	})
	audit := journal.NewAudit(cmp.Or(o.journal, journal.New(journal.Options{})))
	t.Cleanup(audit.Close)
	activate := func(_ context.Context, c ident.Capabilities) error {
		m.Activate(t, c)
		return nil
	}
	s := httpd.New(httpd.Options{Serves: o.serves, Audit: audit, Rates: o.rates, Logger: o.log, Slow: o.slow, Activate: activate, Finalize: func(ctx context.Context) error { return activate(ctx, ident.Eager) }, Self: parts.Self, Cluster: parts.Cluster, Data: parts.Data, Ops: parts.Ops, Client: client, Request: o.request, Feeds: feeds, Events: hub, Access: httpd.Access{PeerKeys: peerKeys, Key: key, OtherSecrets: otherSecrets, Origins: o.origins}, LeaderWait: o.leaderWait, Heartbeat: o.heartbeat, Ack: o.ack, StreamIdle: o.idle, Recheck: o.recheck, Metrics: reg})
	served := make(chan error, 1)
	go func() { served <- s.Serve(ln.http) }()
	serveMembers(t, ln.grpc, peer.Options{Keys: peerKeys, Faults: faults}, proxy.ServerOptions{Handler: s.ServeMember, Write: s.WriteForMember})
	web := &http.Client{Transport: &http.Transport{}}
	t.Cleanup(func() {
		if err := errors.Join(s.Stop(context.WithoutCancel(t.Context())), <-served); err != nil {
			t.Error(err)
		}
		client.Close()
		web.CloseIdleConnections()
	})
	return &node{t: t, member: m, server: s, addr: ln.http.Addr().String(), peerAddr: ln.grpc.Addr().String(), peer: client, http: web, reg: reg, faults: faults}
}

// metric returns the value of a counter or a gauge, or how often a histogram was observed.
func (n *node) metric(name string) float64 {
	n.t.Helper()
	families, err := n.reg.Gather()
	if err != nil {
		n.t.Fatal(err)
	}
	sum := 0.0
	for _, f := range families {
		for _, m := range f.Metric {
			if f.GetName() == name {
				sum += m.GetGauge().GetValue() + m.GetCounter().GetValue() + float64(m.GetHistogram().GetSampleCount())
			}
		}
	}
	return sum
}

// newProxy returns what sends the requests of the member called name.
func newProxy(name string, keys *auth.PeerKeys, faults *peer.Faults) *proxy.Client {
	return proxy.New(proxy.Options{
		Dialer: peer.NewDialer(peer.DialOptions{Name: func() string { return name }, Keys: keys, Faults: faults}),
		Web:    proxy.WebOptions{Keys: keys},
	})
}

// serveAs answers for m with h, whatever the other members ask it. Gathered writes are requests, too, whose response says
// nothing that is known.
func serveAs(t *testing.T, m *membership.Member, h http.HandlerFunc) {
	t.Helper()
	l := listen(t, m)
	s := &httptest.Server{Listener: l.http, Config: &http.Server{Handler: h}}
	s.Start()
	t.Cleanup(s.Close)
	serveMembers(t, l.grpc, peer.Options{}, proxy.ServerOptions{
		Handler: func(w http.ResponseWriter, r *http.Request) error {
			h(w, r)
			return nil
		},
		Write: func(ctx context.Context, _ string, _ []proxy.Write) ([]proxy.Result, error) {
			until, _ := ctx.Deadline()
			r := httptest.NewRequestWithContext(ctx, http.MethodPost, "/writes", nil)
			r.Header.Set(api.HeaderTimeout, strconv.FormatInt(time.Until(until).Milliseconds(), 10))
			h(httptest.NewRecorder(), r)
			return nil, nil
		},
	})
}

// moveTo gives m the address addr for everything.
func moveTo(m *membership.Member, addr string) { m.GRPCAddr, m.HTTPAddr = addr, addr }

// got is an answer.
type got struct {
	status int
	header http.Header
	body   []byte
	closes bool // the member closes the connection
}

func (n *node) do(method, path, body string, header ...string) got {
	n.t.Helper()
	req, err := http.NewRequestWithContext(n.t.Context(), method, "http://"+n.addr+path, strings.NewReader(body))
	if err != nil {
		n.t.Fatal(err)
	}
	for i := 0; i < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	resp, err := n.http.Do(req)
	if err != nil {
		n.t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		n.t.Fatal(err)
	}
	return got{resp.StatusCode, resp.Header, b, resp.Close}
}

// forwarded sends a request as another member would.
func (n *node) forwarded(method, path, body string) got {
	n.t.Helper()
	response, err := n.peer.Do(n.t.Context(), n.peerAddr, &proxy.Request{Method: method, URI: path, Body: []byte(body)})
	if err != nil {
		n.t.Fatal(err)
	}
	return got{status: response.Status, header: response.Header, body: response.Body}
}

func (n *node) get(path string, header ...string) got {
	n.t.Helper()
	return n.do(http.MethodGet, path, "", header...)
}

// decode reads the body as a T.
func decode[T any](t *testing.T, g got) T {
	t.Helper()
	var v T
	if err := json.Unmarshal(g.body, &v); err != nil {
		t.Fatalf("%d %s: %v", g.status, g.body, err)
	}
	return v
}

// wantProblem checks an error answer against the table of codes.
func wantProblem(t *testing.T, g got, code api.Code) api.Problem {
	t.Helper()
	p := decode[api.Problem](t, g)
	spec, _ := api.Lookup(code)
	if p.Code != code || g.status != spec.Status || p.Status != spec.Status || p.Effect != spec.Effect || p.Retryable != spec.Retryable || p.Detail == "" {
		t.Errorf("answer %d %s, want problem %s", g.status, g.body, code)
	}
	if ct := g.header.Get("Content-Type"); ct != api.ProblemType {
		t.Errorf("content type %q, want %q", ct, api.ProblemType)
	}
	wantPosition(t, g)
	return p
}

// wantPosition checks that a response has the answering member, its term, and the index that it reflects.
func wantPosition(t *testing.T, g got) {
	t.Helper()
	for _, name := range []string{api.HeaderMember, api.HeaderTerm, api.HeaderIndex} {
		if g.header.Get(name) == "" {
			t.Errorf("answer %d without %s", g.status, name)
		}
	}
}

const view = `{"item":"i","signal":"view"}`

func TestServer_WritesAndReads(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a", "b", "c")[0]
	n.member.Replicated(3)

	g := n.do("POST", "/items", `{"id":"i","title":"<b>&","n":1.50}`)
	w := decode[api.Written](t, g)
	if g.status != 201 || w.Index != 2 || w.Term != 2 || w.Ack != "quorum" || w.ReplicatedTo != 1 || fmt.Sprint(w.Pending) != "[b]" || w.Refused == nil {
		t.Errorf("POST /items = %d %s, want 201 at index 2", g.status, g.body)
	}
	if g := n.do("POST", "/items?ack=quorum", `{"id":"i","title":"<b>&","n":1.50}`); g.status != 200 {
		t.Errorf("POST /items again = %d %s, want 200", g.status, g.body)
	}
	g = n.do("POST", "/items", `[{"id":"j"},{"id":"k","collection":"nope"}]`)
	if w := decode[api.Written](t, g); g.status != 200 || len(w.Refused) != 1 || w.Refused[0].Record != 1 || w.Refused[0].Code != api.CodeUnknownCollection || *w.Accepted != 1 {
		t.Errorf("POST /items of an array = %d %s, want record 1 refused", g.status, g.body)
	}
	g = n.do("POST", "/signals", `{"item":"i","signal":"view","weight":2}`)
	h := g.header
	if g.status != 204 || len(g.body) != 0 || h.Get("Tidal-Member") != "a" || h.Get("Tidal-Term") != "2" || h.Get("Tidal-Index") != "5" ||
		h.Get("Tidal-Ack") != "quorum" || h.Get("Tidal-Replicated-To") != "1" || h.Get("Tidal-Pending") != "b" {
		t.Errorf("POST /signals = %d %v", g.status, h)
	}
	p := wantProblem(t, n.do("POST", "/signals", `{"item":"i","signal":"like"}`), api.CodeUnknownSignal)
	if !strings.Contains(p.Detail, "like") {
		t.Errorf("an unknown signal: %q does not name it", p.Detail)
	}

	g = n.get("/items/i?min_index=5")
	item := decode[api.ItemAnswer](t, g)
	if g.status != 200 || string(item.Attrs) != `{"n":1.50,"title":"<b>&"}` || item.Signals["view"].Count != 1 || item.Signals["view"].Weight != 2 || g.header.Get("Tidal-Index") != "6" {
		t.Errorf("GET /items/i = %d %s %v", g.status, g.body, g.header)
	}
	wantProblem(t, n.get("/items/nope"), api.CodeNotFound)
	wantProblem(t, n.get("/items/i?collection=nope"), api.CodeUnknownCollection)
	g = n.get("/feed?limit=1&user=u&consistency=linearizable")
	if f := decode[api.FeedAnswer](t, g); g.status != 200 || len(f.Results) != 1 || f.Results[0].ID != "i" || f.AppliedIndex != 6 || f.LagEvents == nil || f.UnavailableShards == nil {
		t.Errorf("GET /feed = %d %s", g.status, g.body)
	}
	if f := decode[api.FeedAnswer](t, n.get("/feed")); len(f.Results) != 2 || f.Results[1].ID != "j" {
		t.Errorf("GET /feed = %+v, want i, j", f.Results)
	}
}

// Ids are any text; in a path they are escaped.
func TestServer_IDsInPaths(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	for _, tc := range []struct{ id, path string }{
		{"a/b", "a%2Fb"}, {"..", "%2E%2E"}, {"é ?#", "%C3%A9%20%3F%23"}, {"%41", "%2541"}, {"\x00", "%00"}, {"/", "%2f"},
	} {
		body, err := json.Marshal(map[string]string{"id": tc.id})
		if err != nil {
			t.Fatal(err)
		}
		if g := n.do("POST", "/items", string(body)); g.status != 201 {
			t.Fatalf("POST %s = %d %s", body, g.status, g.body)
		}
		if g := n.get("/items/" + tc.path); g.status != 200 || decode[api.ItemAnswer](t, g).ID != tc.id {
			t.Errorf("GET /items/%s = %d %s, want item %q", tc.path, g.status, g.body, tc.id)
		}
	}
	wantProblem(t, n.get("/items/%ff"), api.CodeBadRequest)
}

func TestServer_RefusesByName(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	for _, tc := range []struct {
		method, path, body string
		code               api.Code
		field              string
	}{
		{"GET", "/no/such", "", api.CodeNoRoute, ""},
		{"GET", "/no/%2F", "", api.CodeNoRoute, ""},
		{"POST", "/items/%2F", "", api.CodeMethodNotAllowed, ""},
		{"GET", "/", "", api.CodeNoRoute, ""},
		{"GET", "/items/", "", api.CodeNoRoute, ""},
		{"GET", "//feed", "", api.CodeNoRoute, ""},
		{"GET", "/x/../feed", "", api.CodeNoRoute, ""},
		{"DELETE", "/feed", "", api.CodeMethodNotAllowed, ""},
		{"POST", "/cluster/status", "", api.CodeMethodNotAllowed, ""},
		{"POST", "/signals", `{`, api.CodeBadRequest, ""},
		{"POST", "/signals", `{"item":"","signal":"view"}`, api.CodeBadRequest, "item"},
		{"POST", "/signals", `{"item":"a","signal":"view","ts":` + fmt.Sprint(opstest.Start.UnixMilli()+501) + `}`, api.CodeBadRequest, "ts"},
		{"POST", "/signals?ack=all", view, api.CodeBadRequest, "ack"},
		{"POST", "/signals", `[` + view + `,{"item":"a"}]`, api.CodeBadRequest, "[1].signal"},
		{"POST", "/signals", `[` + view + `,{"item":"a","signal":"view","ts":` + fmt.Sprint(opstest.Start.UnixMilli()+501) + `}]`, api.CodeBadRequest, "[1].ts"},
		{"POST", "/embeddings", `{"item":"a","vector":[1e39]}`, api.CodeBadRequest, "vector"},
		{"POST", "/hardnegs", `{"item":"a","user":"u","op":"hid"}`, api.CodeBadRequest, "op"},
		{"PUT", "/collections/c", `{"signals":{}}`, api.CodeBadRequest, "half_life"},
		{"PUT", "/collections/%ff", `{"half_life":"1h","signals":{}}`, api.CodeBadRequest, "name"},
		{"GET", "/collections/nope", "", api.CodeUnknownCollection, ""},
		{"DELETE", "/items/%ff", "", api.CodeBadRequest, "id"},
		{"DELETE", "/items/a?collection=nope", "", api.CodeUnknownCollection, ""},
		{"POST", "/embeddings?ack=local", `{"item":"a","vector":[1]}`, api.CodeBadRequest, "ack"},
		{"POST", "/signals?dry=1", view, api.CodeBadRequest, "dry"},
		{"POST", "/items", `{"id":"d","a":` + strings.Repeat("[", 100_000) + strings.Repeat("]", 100_000) + `}`, api.CodeBadRequest, "a"},
		{"POST", "/items", `{"id":"b","pad":"` + strings.Repeat("x", api.MaxItemBytes) + `"}`, api.CodeTooLarge, ""},
		{"POST", "/items", `{"id":"b","pad":"` + strings.Repeat("x", api.MaxBodyBytes) + `"}`, api.CodeTooLarge, ""},
		{"GET", "/feed?limit=1001", "", api.CodeBadRequest, "limit"},
		{"GET", "/healthz?x=1", "", api.CodeBadRequest, "x"},
	} {
		g := n.do(tc.method, tc.path, tc.body)
		if p := wantProblem(t, g, tc.code); p.Field != tc.field {
			t.Errorf("%s %s: field %q, want %q: %s", tc.method, tc.path, p.Field, tc.field, g.body)
		}
	}
	if g := n.do("DELETE", "/items", ""); g.header.Get("Allow") != "POST, GET" {
		t.Errorf("Allow of /items = %q, want POST, GET", g.header.Get("Allow"))
	}
	wantProblem(t, n.do("POST", "/signals", view, "Idempotency-Key", strings.Repeat("k", 257)), api.CodeBadRequest)
	wantProblem(t, n.do("PUT", "/collections/c", `{"half_life":"1h","signals":{}}`, "Idempotency-Key", "k"), api.CodeBadRequest)
	wantProblem(t, n.get("/feed", "Tidal-Cluster", "ff"), api.CodeWrongCluster)
	if g := n.get("/feed", "Tidal-Cluster", n.member.Status().Cluster.String()); g.status != 200 {
		t.Errorf("GET /feed of the right cluster = %d %s", g.status, g.body)
	}
}

// A body without an announced length is cut off at the bound.
func TestServer_BoundsAStreamedBody(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	endless := io.MultiReader(strings.NewReader(`{"id":"a","p":"`), io.LimitReader(xs{}, 3<<20))
	req, err := http.NewRequestWithContext(t.Context(), "POST", "http://"+n.addr+"/items", endless)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := n.http.Do(req)
	if err != nil {
		t.Skipf("the connection was closed before the answer was read: %v", err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusRequestEntityTooLarge {
		t.Errorf("POST of 3 MiB = %d, want 413", resp.StatusCode)
	}
}

type xs struct{}

func (xs) Read(b []byte) (int, error) { return copy(b, bytes.Repeat([]byte("x"), len(b))), nil }

func TestServer_ForwardsToTheLeader(t *testing.T) {
	t.Parallel()
	nodes := start(t, options{}, "a", "b")
	a, b := nodes[0], nodes[1]
	g := b.do("POST", "/items", `{"id":"i"}`)
	if g.status != 201 || g.header.Get("Tidal-Member") != "a" || g.header.Get("Tidal-Index") != "2" || g.header.Get("Content-Type") != "application/json" {
		t.Errorf("POST /items through b = %d %v %s, want a's 201", g.status, g.header, g.body)
	}
	g = b.do("POST", "/signals", view)
	if g.status != 204 || g.header.Get("Tidal-Pending") != "b" {
		t.Errorf("POST /signals through b = %d %v", g.status, g.header)
	}
	p := wantProblem(t, b.do("POST", "/signals", `{"item":"i","signal":"view","weight":0}`), api.CodeBadRequest)
	if p.Field != "weight" {
		t.Errorf("a refusal through b: %+v, want field weight", p)
	}
	if g := a.get("/items/i"); decode[api.ItemAnswer](t, g).Signals["view"].Count != 1 {
		t.Errorf("GET /items/i = %s, want one view", g.body)
	}
	wantProblem(t, b.get("/items/i"), api.CodeNotFound) // a read is local; b of this test applies nothing
	a.member.BeforeWrite(func(context.Context) error {
		return &command.OverloadedError{Queue: replica.QueueWrites, RetryAfter: 1200 * time.Millisecond}
	})
	g = b.do("POST", "/signals", view)
	if p := wantProblem(t, g, api.CodeOverloaded); p.RetryAfterMS != 1200 || g.header.Get("Retry-After") != "2" {
		t.Errorf("an overloaded leader through b: %+v, Retry-After %q", p, g.header.Get("Retry-After"))
	}
	a.member.BeforeWrite(func(context.Context) error { return &space.FullError{FreeBytes: 5, NeedBytes: 8} })
	g = b.do("POST", "/signals", view)
	if p := wantProblem(t, g, api.CodeDiskFull); g.status != 507 || !p.Retryable || p.Effect != api.EffectNone || *p.Measured != 5 || *p.Threshold != 8 {
		t.Errorf("a leader with a full disk through b: %+v", p)
	}
}

func TestServer_MarkerIsNotForwardedAgain(t *testing.T) {
	t.Parallel()
	t.Run("from a member", func(t *testing.T) {
		t.Parallel()
		b := start(t, options{peerKey: []byte("secret")}, "a", "b")[1]
		wantProblem(t, b.forwarded("POST", "/signals", view), api.CodeNotLeader)
	})
	t.Run("two that think the other leads", func(t *testing.T) {
		t.Parallel()
		nodes := start(t, options{leaderWait: 30 * time.Millisecond}, "a", "b")
		nodes[0].member.Lead(3, 2)
		wantProblem(t, nodes[1].do("POST", "/signals", view), api.CodeNoLeader)
	})
}

func TestServer_Keys(t *testing.T) {
	t.Parallel()
	nodes := start(t, options{peerKey: []byte("secret"), keys: map[string]auth.Principal{"good": {Name: "app", Roles: auth.Roles()}}}, "a", "b")
	b := nodes[1]
	for _, h := range []string{"", "Bearer bad", "Basic good", "good"} {
		g := b.do("POST", "/signals", view, "Authorization", h)
		wantProblem(t, g, api.CodeUnauthorized)
		if g.header.Get("WWW-Authenticate") != "Bearer" {
			t.Errorf("401 without WWW-Authenticate")
		}
	}
	if g := b.do("POST", "/signals", view, "Authorization", "Bearer good"); g.status != 204 {
		t.Errorf("POST with the key, through b = %d %s, want 204", g.status, g.body)
	}
	for _, path := range []string{"/healthz", "/readyz", "/readyz/writes"} {
		if g := b.get(path); g.status != 200 {
			t.Errorf("GET %s without a key = %d, want 200", path, g.status)
		}
	}
	// Members ask each other with the peers' key.
	if s := decode[api.Status](t, b.get("/cluster/status", "Authorization", "Bearer good")); !s.Regions[0].Reachable {
		t.Errorf("status row of a = %+v, want reachable", s.Regions[0])
	}
}

func TestServer_NoLeader(t *testing.T) {
	t.Parallel()
	nodes := start(t, options{leaderWait: 50 * time.Millisecond}, "a", "b")
	a, b := nodes[0], nodes[1]
	a.member.Lead(3, 0)
	b.member.Lead(3, 0)
	wantProblem(t, b.do("POST", "/signals", view), api.CodeNoLeader)
	if g := b.get("/feed"); g.status != 200 {
		t.Errorf("GET /feed without a leader = %d %s, want 200", g.status, g.body)
	}

	// A leader that is not there: its name and the error of the connection.
	gone := ports.Addr(t)
	moveTo(&b.member.Genesis.Members[0], gone)
	b.member.Lead(4, 1)
	p := wantProblem(t, b.do("POST", "/signals", view), api.CodeLeaderUnreached)
	if p.Leader != "a" || !strings.Contains(p.Detail, gone) || !strings.HasSuffix(p.Detail, ": no process is listening there") {
		t.Errorf("problem = %+v, want a, its address and why", p)
	}
}

// An election is a slow write: what had no effect is tried again when a leader is known.
func TestServer_WaitsForALeader(t *testing.T) {
	t.Parallel()
	nodes := start(t, options{leaderWait: 10 * time.Second}, "a", "b")
	a, b := nodes[0], nodes[1]
	for _, tc := range []struct {
		name  string
		begin func()
		moved func()
	}{
		{"none known yet", func() { a.member.Lead(3, 0); b.member.Lead(3, 0) }, func() { a.member.Lead(4, 1); b.member.Lead(4, 1) }},
		{"the known one does not lead", func() { a.member.Lead(5, 0) }, func() { b.member.Lead(6, 2) }},
		{"this one led", func() {
			b.member.BeforeWrite(func(context.Context) error {
				b.member.BeforeWrite(nil)
				b.member.Lead(7, 0)
				return &command.NotLeaderError{Term: 7}
			})
		}, func() { a.member.Lead(8, 1); b.member.Lead(8, 1) }},
	} {
		tc.begin()
		done := make(chan got, 1)
		go func() { done <- b.do("POST", "/signals", view) }()
		select {
		case g := <-done:
			t.Errorf("%s: answered %d %s before there was a leader", tc.name, g.status, g.body)
		case <-time.After(40 * time.Millisecond):
		}
		tc.moved()
		if g := <-done; g.status != 204 {
			t.Errorf("%s: POST /signals = %d %s, want 204", tc.name, g.status, g.body)
		}
	}
}

// Once a request was sent and no answer came, only one thing may be said.
func TestServer_LostAnswerIsUnknown(t *testing.T) {
	t.Parallel()
	nodes := start(t, options{}, "a", "b")
	var writes atomic.Int64
	nodes[0].member.BeforeWrite(func(context.Context) error { writes.Add(1); panic(http.ErrAbortHandler) })
	p := wantProblem(t, nodes[1].do("POST", "/signals", view), api.CodeOutcomeUnknown)
	if p.Retryable || p.Effect != api.EffectUnknown || writes.Load() != 1 {
		t.Errorf("problem %+v after %d writes, want one of unknown effect", p, writes.Load())
	}
}

func TestServer_EngineErrorsAreCodes(t *testing.T) {
	t.Parallel()
	n := start(t, options{quorum: 20 * time.Millisecond}, "a")[0]
	for _, tc := range []struct {
		err  error
		code api.Code
	}{
		{&command.UnknownOutcomeError{Cause: data.ErrQuorumTimeout}, api.CodeOutcomeUnknown},
		{&command.UnknownOutcomeError{Cause: replica.ErrClosed}, api.CodeOutcomeUnknown},
		{&replica.NotProposedError{Cause: data.ErrQuorumTimeout}, api.CodeNoQuorum},
		{&replica.TooLargeError{Bytes: 2, Limit: 1}, api.CodeTooLarge},
		{&replica.FailedError{Stage: replica.StageLog, Err: io.ErrShortWrite}, api.CodeQuarantined},
		{fmt.Errorf("wrapped: %w", replica.ErrLost), api.CodeWriteLost},
		{replica.ErrClosed, api.CodeNotReady},
		{errors.New("a secret of the engine"), api.CodeInternal},
	} {
		n.member.BeforeWrite(func(context.Context) error { return tc.err })
		g := n.do("POST", "/signals", view)
		wantProblem(t, g, tc.code)
		if bytes.Contains(g.body, []byte("secret")) {
			t.Errorf("%s contains internal details", g.body)
		}
	}
	p := wantProblem(t, n.get("/items/i?min_index=99"), api.CodeIndexTimeout)
	if *p.Measured != 1 || *p.Threshold != 99 {
		t.Errorf("index_timeout = %+v, want 1 of 99", p)
	}
	n.member.Lead(3, 0)
	wantProblem(t, n.get("/feed?consistency=linearizable"), api.CodeReadTimeout)
	n.member.Quarantine(lifecycle.Quarantine{Cause: "log_write", Detail: "EIO"})
	wantProblem(t, n.get("/feed"), api.CodeQuarantined)
	wantProblem(t, n.do("POST", "/signals", view), api.CodeQuarantined)
	if g := n.get("/readyz"); g.status != 503 || decode[api.Ready](t, g).Checks[0].OK {
		t.Errorf("GET /readyz of a quarantined member = %d %s", g.status, g.body)
	}
	if g := n.get("/healthz"); g.status != 200 || !decode[api.Alive](t, g).Alive {
		t.Errorf("GET /healthz of a quarantined member = %d %s", g.status, g.body)
	}
}

func TestServer_PanicCostsOneAnswer(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	n.member.BeforeWrite(func(context.Context) error { panic("a bug") })
	wantProblem(t, n.do("POST", "/signals", view), api.CodeInternal)
	n.member.BeforeWrite(nil)
	if g := n.do("POST", "/signals", view); g.status != 204 {
		t.Errorf("POST /signals after a panic = %d %s", g.status, g.body)
	}
	families, err := n.reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() == "tidal_httpd_panics_total" && f.Metric[0].Counter.GetValue() == 1 {
			return
		}
	}
	t.Error("the panic was not counted")
}

func TestServer_ClusterRoutes(t *testing.T) {
	t.Parallel()
	nodes := start(t, options{}, "a", "b", "c")
	s := decode[api.Status](t, nodes[1].get("/cluster/status"))
	if s.Leader == nil || *s.Leader != "a" || s.Observer != "b" || s.Health.Level != api.HealthOK || len(s.Regions) != 3 || s.Quorum.Spare != 1 {
		t.Errorf("status of three = %+v", s)
	}
	if err := nodes[2].server.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	s = decode[api.Status](t, nodes[1].get("/cluster/status"))
	c := s.Regions[2]
	if c.Reachable || !c.Partitioned || c.AppliedEvents != 0 || *c.LagEvents != *s.RelayLogLen || c.Error.Code != "refused" || s.Health.Level != api.HealthDegraded || s.Quorum.Spare != 0 {
		t.Errorf("status with c stopped = %+v", s)
	}
	if l := decode[api.LocalStatus](t, nodes[0].get("/cluster/status/local")); l.Name != "a" || l.Groups[0].State != "leader" || l.Roster == nil {
		t.Errorf("local status of a = %+v", l)
	}
	if m := decode[api.Members](t, nodes[0].get("/cluster/members")); len(m.Members) != 3 || m.Members[2].Name != "c" {
		t.Errorf("members = %+v", m)
	}
}

func TestServer_BeforeBirth(t *testing.T) {
	t.Parallel()
	nodes := start(t, options{}, "a", "b")
	n := nodes[0]
	for _, x := range nodes {
		x.member.Uninitialized(membership.Waiting{Name: "b", Reason: "makes the genesis"})
	}
	wantProblem(t, n.do("POST", "/signals", view), api.CodeNotReady)
	wantProblem(t, n.get("/feed"), api.CodeNotReady)
	if s := decode[api.Status](t, n.get("/cluster/status")); len(s.Regions) != 2 || s.Leader != nil || s.ClusterID != "" {
		t.Errorf("status before birth = %+v", s)
	}
	if g := n.get("/readyz"); g.status != 503 {
		t.Errorf("GET /readyz before birth = %d", g.status)
	}
}

// Stop waits for what runs, and ends it when it may wait no longer.
func TestServer_Stop(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	entered, ended := make(chan struct{}), make(chan struct{})
	n.member.BeforeWrite(func(ctx context.Context) error {
		close(entered)
		<-ctx.Done()
		close(ended)
		return &command.UnknownOutcomeError{Cause: context.Cause(ctx)}
	})
	go n.http.Post("http://"+n.addr+"/signals", "application/json", strings.NewReader(view))
	<-entered
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if err := n.server.Stop(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Stop with a request that runs = %v, want DeadlineExceeded", err)
	}
	select {
	case <-ended:
	default:
		t.Error("Stop returned while a request was running")
	}
	n.member.BeforeWrite(nil)
}

func TestMetricsHandler(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	n.get("/feed")
	n.get("/nope")
	srv := &http.Server{Handler: httpd.MetricsHandler(n.reg), ReadHeaderTimeout: time.Second}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() { srv.Serve(ln); close(done) }()
	defer func() { srv.Close(); <-done }()
	g := (&node{t: t, addr: ln.Addr().String(), http: &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}}).get("/metrics")
	for _, line := range []string{
		`tidal_httpd_requests_total{route="GET /feed",status="200"} 1`,
		`tidal_httpd_requests_total{route="none",status="404"} 1`,
		`tidal_httpd_request_seconds_count{route="GET /feed"} 1`,
	} {
		if !strings.Contains(string(g.body), line) {
			t.Errorf("metrics have no line %s", line)
		}
	}
}
