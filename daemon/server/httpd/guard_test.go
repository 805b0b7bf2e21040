package httpd

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/server/ops/opstest"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
	"github.com/tidaldb/tidal/testenv"
)

// A request over HTTP never counts as forwarded, and the peer key does not replace an API key.
func TestAuthorize_ThePeerKeyIsNoAPIKey(t *testing.T) {
	t.Parallel()
	access := Access{
		PeerKeys: auth.NewPeerKeys("the-peer-key"),
		Key:      func(string) (auth.Principal, bool) { return auth.Principal{}, false },
	}
	r := httptest.NewRequest(http.MethodPost, "/signals", nil)
	r.Header.Set(api.HeaderPeerKey, "the-peer-key")

	marked := access.fromPeer(r)
	if _, err := access.authorize(&request{Request: r, marked: marked}, route{path: "/signals", role: auth.Write}); marked || err == nil {
		t.Errorf("the request counts as forwarded: %t, and gets the error %v", marked, err)
	}
}

// Writes that members gather for their clients come without API keys, so the caller must be a member.
func TestWriteForMember_NeedsTheCredential(t *testing.T) {
	t.Parallel()
	m := opstest.New(t, opstest.Genesis("a"), "a")
	client := proxy.New(proxy.Options{})
	defer client.Close()
	parts := m.Parts(t, opstest.Options{Remote: client})
	key := func(string) (auth.Principal, bool) { return auth.Principal{}, false }
	cert := func(ofMember bool) func(*tls.ConnectionState) bool {
		return func(*tls.ConnectionState) bool { return ofMember }
	}
	for _, tc := range []struct {
		name   string
		access Access
		want   api.Code
	}{
		{"a certificate for another host", Access{Key: key, MemberCert: cert(false)}, api.CodeUnauthorized},
		{"the certificate of a member", Access{Key: key, MemberCert: cert(true)}, api.CodeWrongCluster},
		{"the peer key", Access{Key: key, PeerKeys: auth.NewPeerKeys("key"), MemberCert: cert(false)}, api.CodeWrongCluster},
		{"no credential, where clients need keys", Access{Key: key}, api.CodeUnauthorized},
		{"no credential, where clients need none", Access{}, api.CodeWrongCluster},
	} {
		s := New(Options{Self: parts.Self, Cluster: parts.Cluster, Data: parts.Data, Ops: parts.Ops, Client: client, Access: tc.access})
		results, err := s.WriteForMember(t.Context(), "another cluster", make([]proxy.Write, 1))
		if tc.want == api.CodeWrongCluster { // The whole call fails, so that the sender retries it.
			if err == nil || len(results) != 0 || api.ProblemOf(err).Code != tc.want {
				t.Errorf("with %s: %+v, %v; want the error %s", tc.name, results, err, tc.want)
			}
		} else if err != nil || len(results) != 1 || api.ProblemOf(results[0].Err).Code != tc.want {
			t.Errorf("with %s: %+v, %v; want %s", tc.name, results, err, tc.want)
		}
		if _, err := s.WriteForMember(t.Context(), "another cluster", nil); err == nil || api.ProblemOf(err).Code != tc.want {
			t.Errorf("a probe with %s: %v; want %s", tc.name, err, tc.want)
		}
	}
}

func TestCheckHost(t *testing.T) {
	t.Parallel()
	keyless := Access{Hosts: func() []string { return []string{"db1.example", "10.0.0.7"} }}
	certified := Access{} // clients need a certificate, which a browser shows for every page
	open := Access{Key: func(string) (auth.Principal, bool) { return auth.Principal{}, false }}
	for _, tc := range []struct {
		host string
		ok   bool
	}{
		{"127.0.0.1:9501", true}, {"localhost:9501", true}, {"LOCALHOST", true}, {"localhost.", true}, {"[::1]:9501", true}, {"127.8.9.1", true},
		{"tidal-1", true}, {"tidal-1:9501", true}, {"tidal-1.", false},
		{"db1.example:9501", true}, {"DB1.example", true}, {"10.0.0.7:9501", true},
		{"evil.example:9501", false}, {"", false}, {"10.0.0.8", false}, {"localhost.evil.example", false}, {"127.0.0.1.evil.example", false}, {"2130706433", false},
	} {
		r := httptest.NewRequest(http.MethodGet, "/feed", nil)
		r.Host = tc.host
		if err := keyless.checkHost(r); (err == nil) != tc.ok || err != nil && api.ProblemOf(err).Code != api.CodeForeignHost {
			t.Errorf("host %q: %v, want ok %t", tc.host, err, tc.ok)
		}
		if err := open.checkHost(r); err != nil {
			t.Errorf("host %q where keys are asked for: %v", tc.host, err)
		}
	}
	for _, tc := range []struct {
		method, header, value string
		ok                    bool
	}{
		{"POST", "Origin", "http://127.0.0.1:9501", true},
		{"POST", "Origin", "http://evil.example", false},
		{"POST", "Sec-Fetch-Site", "cross-site", false},
		{"POST", "Sec-Fetch-Site", "same-origin", true},
		{"DELETE", "Origin", "null", false},
		{"GET", "Origin", "http://evil.example", true}, // the browser shows the page nothing of it
	} {
		r := httptest.NewRequest(tc.method, "/signals", nil)
		r.Host = "127.0.0.1:9501"
		r.Header.Set(tc.header, tc.value)
		for _, a := range []Access{keyless, certified} {
			if err := a.checkHost(r); (err == nil) != tc.ok {
				t.Errorf("%s with %s %s: %v, want ok %t", tc.method, tc.header, tc.value, err, tc.ok)
			}
		}
		if err := open.checkHost(r); err != nil {
			t.Errorf("%s with %s %s where keys are asked for: %v", tc.method, tc.header, tc.value, err)
		}
	}
}

// piped is a listener whose connections are made by dial, in memory: their deadlines follow fake time.
type piped struct{ conns chan net.Conn }

func (p *piped) Accept() (net.Conn, error) {
	c, ok := <-p.conns
	if !ok {
		return nil, net.ErrClosed
	}
	return c, nil
}

func (p *piped) Close() error {
	close(p.conns)
	return nil
}

func (p *piped) Addr() net.Addr { return &net.TCPAddr{} }

func (p *piped) dial() net.Conn {
	here, there := net.Pipe()
	p.conns <- there
	return here
}

// serveOne serves a member that is alone; the returned function ends it.
func serveOne(t *testing.T, o Options, ln net.Listener) (stop func()) {
	t.Helper()
	m := opstest.New(t, opstest.Genesis("a"), "a")
	client := proxy.New(proxy.Options{})
	parts := m.Parts(t, opstest.Options{Remote: client})
	o.Self, o.Cluster, o.Data, o.Ops, o.Client = parts.Self, parts.Cluster, parts.Data, parts.Ops, client
	s := New(o)
	served := make(chan error, 1)
	go func() { served <- s.Serve(ln) }()
	return func() {
		t.Helper()
		if err := errors.Join(s.Stop(context.Background()), <-served); err != nil {
			t.Error(err)
		}
		client.Close()
	}
}

// No client can keep a connection by doing nothing: every wait for a client has a limit.
func TestServer_CutsOffTheSlow(t *testing.T) {
	for _, tc := range []struct {
		name   string
		sends  string
		within time.Duration
		says   string
	}{
		{"says nothing", "", readHeaderTimeout, ""},
		{"half a header", "GET /feed HTTP/1.1\r\nHost: x\r\nX-", readHeaderTimeout, ""},
		{"half a body", "POST /signals HTTP/1.1\r\nHost: x\r\nContent-Length: 100\r\n\r\n{", readTimeout, "400 Bad Request"},
		{"half a chunk", "POST /signals HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n64\r\n{", readTimeout, "400 Bad Request"},
		{"stops after a line of a stream", "POST /ingest HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n19\r\n{\"kind\":\"item\",\"id\":\"a\"}\n\r\n", 2 * time.Minute, `"done":false,"acked":1,`},
		{"goes idle", "GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n", idleTimeout, "200 OK"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ln := &piped{make(chan net.Conn)}
				stop := serveOne(t, Options{}, ln)
				defer stop()
				c := ln.dial()
				defer c.Close()
				start := time.Now()
				go func() { _, _ = io.WriteString(c, tc.sends) }()
				answer, err := io.ReadAll(c)
				if took := time.Since(start); err != nil || took < tc.within || took > tc.within+2*time.Second {
					t.Errorf("cut off after %s, want %s; %v", took, tc.within, err)
				}
				if !strings.Contains(string(answer), tc.says) {
					t.Errorf("answer %q, want %q", answer, tc.says)
				}
			})
		})
	}
}

// A client that asks and does not read is cut off when an answer may no longer take.
func TestServer_CutsOffWhoDoesNotRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ln := &piped{make(chan net.Conn)}
		stop := serveOne(t, Options{}, ln)
		defer stop()
		c := ln.dial()
		defer c.Close()
		start := time.Now()
		for { // a pipe holds nothing: the first answer waits for a reader
			if _, err := io.WriteString(c, "GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n"); err != nil {
				break
			}
		}
		if took := time.Since(start); took < writeTimeout || took > writeTimeout+10*time.Second {
			t.Errorf("cut off after %s, want %s", took, writeTimeout)
		}
	})
}

// A client that reads a stream slowly receives all of it, however much is written at once.
func TestLines_ReachASlowReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 1 << 20
		ln := &piped{make(chan net.Conn)}
		s := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			batch := []line{{text: make([]byte, size)}}
			if err := (lines{w: w}).follow(func() ([]line, bool) { return batch, false }); err != nil {
				t.Error(err)
			}
		})}
		served := make(chan error, 1)
		go func() { served <- s.Serve(ln) }()
		c := ln.dial()
		defer c.Close()
		if _, err := io.WriteString(c, "GET / HTTP/1.0\r\n\r\n"); err != nil {
			t.Fatal(err)
		}
		received, start := 0, time.Now()
		for buf := make([]byte, 4<<10); ; time.Sleep(time.Second) {
			n, err := c.Read(buf)
			received += n
			if err != nil {
				break
			}
		}
		if received < size || time.Since(start) < 2*streamWriteTimeout {
			t.Errorf("received %d bytes in %s, want more than %d", received, time.Since(start), size)
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
		<-served
	})
}

func TestServer_BoundsHeaders(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer serveOne(t, Options{}, ln)()
	c, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	go func() {
		fmt.Fprintf(c, "GET /feed HTTP/1.1\r\nHost: x\r\nX-Big: %s\r\n\r\n", strings.Repeat("x", 2*maxHeaderBytes))
	}()
	resp, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	if resp.StatusCode != http.StatusRequestHeaderFieldsTooLarge {
		t.Errorf("status %d, want 431", resp.StatusCode)
	}
}

// Connections that do nothing cost the others nothing, and one too many is closed at once. Both ends are
// in this process: TIDAL_TEST_CONNECTIONS=10000 needs 20,000 descriptors.
func TestServer_IdleConnections(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	idle := 500
	if n, err := strconv.Atoi(os.Getenv("TIDAL_TEST_CONNECTIONS")); err == nil && n > 0 {
		idle = n
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	reg := prometheus.NewRegistry()
	defer serveOne(t, Options{MaxConnections: idle + 1, Metrics: reg}, ln)()
	open := make([]net.Conn, idle)
	for i := range open {
		if open[i], err = net.Dial("tcp", ln.Addr().String()); err != nil {
			t.Fatal(err)
		}
		defer open[i].Close()
	}
	// The last connection has sent no request yet, so it cannot make room.
	last, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	extra, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer extra.Close()
	if _, err := extra.Read(make([]byte, 1)); err == nil {
		t.Error("one connection too many is served")
	}
	if got := counterValue(t, reg, "tidal_httpd_connections_refused_total"); got != 1 {
		t.Errorf("%v connections were refused, want 1", got)
	}
	last.Close()

	transport, newcomer := &http.Transport{}, &http.Transport{}
	defer transport.CloseIdleConnections()
	defer newcomer.CloseIdleConnections()
	get := func(transport *http.Transport) error { // on one connection, the last that there is room for
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+ln.Addr().String()+"/healthz", nil)
		if err != nil {
			return err
		}
		resp, err := transport.RoundTrip(req)
		if err != nil {
			return err
		}
		_, err = io.Copy(io.Discard, resp.Body)
		return errors.Join(err, resp.Body.Close())
	}
	for get(transport) != nil { // until the server noticed
	}
	start := time.Now()
	for range 20 {
		if err := get(transport); err != nil {
			t.Fatal(err)
		}
	}
	if took := time.Since(start); took > 5*time.Second {
		t.Errorf("20 requests beside %d idle connections took %s", idle, took)
	}

	// A connection that waits for a further request makes room for another client.
	for get(newcomer) != nil {
		beat.Sleep(t.Context(), 50*time.Millisecond)
	}
	if got := counterValue(t, reg, "tidal_httpd_connections_evicted_total"); got != 1 {
		t.Errorf("%v idle connections were closed, want 1", got)
	}
}

// counterValue returns the value of the one counter called name.
func counterValue(t *testing.T, reg *prometheus.Registry, name string) float64 {
	t.Helper()
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() == name {
			return f.GetMetric()[0].GetCounter().GetValue()
		}
	}
	t.Fatalf("no metric %s", name)
	return 0
}
