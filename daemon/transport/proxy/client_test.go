package proxy_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/ports"
)

var aWrite = &proxy.Request{Method: http.MethodPost, URI: "/signals?ack=quorum", Body: []byte(`{"item":"a"}`)}

// A request arrives as the client sent it, with the identity of the sender, and the response comes back unchanged.
func TestClient_CarriesRequestAndResponse(t *testing.T) {
	t.Parallel()
	large := bytes.Repeat([]byte("0123456789"), 100_000)
	p := serve(t, peer.Options{}, always(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		caller, ok := proxy.CallerOf(r.Context())
		if err != nil || r.Method != "PUT" || r.URL.EscapedPath() != "/items/a%2Fb" || r.URL.Query().Get("x") != "1 2" || string(body) != "body" ||
			r.Header.Get("Authorization") != "Bearer k" || !ok || caller != (proxy.Caller{Name: "a", KeyName: "app", First: true}) {
			t.Errorf("%s %s %v %q from %+v, %v", r.Method, r.URL, r.Header, body, caller, err)
		}
		if left := r.Header.Get(api.HeaderTimeout); left == "" {
			t.Error("the deadline does not travel")
		}
		w.Header().Set(api.HeaderMember, "b")
		w.WriteHeader(http.StatusTeapot)
		if _, err := w.Write(large); err != nil {
			t.Error(err)
		}
	}))
	ctx, cancel := context.WithTimeout(auth.WithKeyName(t.Context(), "app"), time.Minute)
	defer cancel()
	got, err := newClient(t).Do(ctx, p.addr(), &proxy.Request{
		Method: "PUT", URI: "/items/a%2Fb?x=1+2", Header: http.Header{"Authorization": {"Bearer k"}}, Body: []byte("body"), First: true,
	})
	if err != nil || got.Status != http.StatusTeapot || got.Header.Get(api.HeaderMember) != "b" || !bytes.Equal(got.Body, large) {
		t.Errorf("response %+v, %v", got, err)
	}
}

// lateTimer is a context that ends some time after its deadline, as on a busy machine. The other member then ends the call first.
type lateTimer struct {
	context.Context
	by time.Duration
}

func (c lateTimer) Deadline() (time.Time, bool) {
	at, ok := c.Context.Deadline()
	return at.Add(-c.by), ok
}

// An error says whether the request may have run.
func TestClient_SaysWhetherItMayHaveRun(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	closed := ports.Addr(t)
	silent, err := net.Listen("tcp", "127.0.0.1:0") // connects, and never reads
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { silent.Close() })
	endless := func(w http.ResponseWriter, _ *http.Request) {
		for pad := make([]byte, 1<<20); ; {
			if _, err := w.Write(pad); err != nil {
				return
			}
		}
	}
	wait := func(_ http.ResponseWriter, r *http.Request) {
		if r.Method == aWrite.Method {
			<-r.Context().Done()
		}
	}
	for _, tc := range []struct {
		name string
		addr string
		ran  bool
		is   error
	}{
		{"a closed port", closed, false, syscall.ECONNREFUSED},
		{"a port that is silent", silent.Addr().String(), false, context.DeadlineExceeded},
		{"one that is stopping", serve(t, peer.Options{}, func(http.ResponseWriter, *http.Request) error { return errors.New("stopping") }).addr(), false, nil},
		{"no response in time", serve(t, peer.Options{}, always(wait)).addr(), true, context.DeadlineExceeded},
		{"one that breaks off", serve(t, peer.Options{}, always(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })).addr(), true, nil},
		{"a response without end", serve(t, peer.Options{}, always(endless)).addr(), true, nil},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			ctx, c := t.Context(), newClient(t)
			if errors.Is(tc.is, context.DeadlineExceeded) {
				if tc.ran { // the time is for the response, so the connection is made before
					if _, err := c.Do(ctx, tc.addr, proxy.Get("/healthz")); err != nil {
						t.Fatal(err)
					}
				}
				ending, cancel := context.WithTimeout(ctx, 600*time.Millisecond)
				defer cancel()
				ctx = lateTimer{ending, 100 * time.Millisecond}
			}
			got, err := c.Do(ctx, tc.addr, aWrite)
			_, lost := errors.AsType[*proxy.LostError](err)
			_, unreached := errors.AsType[*proxy.UnreachedError](err)
			if lost != tc.ran || unreached == tc.ran || tc.is != nil && !errors.Is(err, tc.is) {
				t.Errorf("Do = %+v, %v; want an error that says ran %t, of %v", got, err, tc.ran, tc.is)
			}
		})
	}
}

// A client that is closed makes no connection, so that none is left open.
func TestClient_ClosedReachesNobody(t *testing.T) {
	t.Parallel()
	ran := make(chan struct{}, 1)
	to := serve(t, peer.Options{}, always(func(http.ResponseWriter, *http.Request) { ran <- struct{}{} })).addr()
	c := newClient(t)
	c.Close()
	if got, err := c.Do(t.Context(), to, aWrite); err == nil || len(ran) > 0 {
		t.Errorf("Do = %+v, want an error", got)
	}
	if got, err := c.Locate(t.Context(), to); err == nil || !strings.Contains(err.Error(), "stopping") {
		t.Errorf("Locate = %+v, %v, want an error that this member is stopping", got, err)
	}
}

// given is a listener for connections that a test passes on.
type given struct {
	net.Listener
	conns chan net.Conn
	close func()
}

func give(from net.Listener) *given {
	g := &given{Listener: from, conns: make(chan net.Conn, 1)}
	g.close = sync.OnceFunc(func() { close(g.conns) })
	return g
}

func (g *given) Accept() (net.Conn, error) {
	if c, ok := <-g.conns; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (g *given) Close() error {
	g.close()
	return nil
}

// A connection that the other side gives up gently is replaced for new calls. Those that it carries end as if nothing had
// happened.
func TestClient_LetsCallsEndOnAReplacedConnection(t *testing.T) {
	t.Parallel()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	running, finish, replaced := make(chan struct{}), make(chan struct{}), make(chan struct{})
	var servers [2]*grpc.Server
	var listeners [2]*given
	var served sync.WaitGroup
	for i := range servers {
		servers[i], listeners[i] = grpc.NewServer(grpc.WaitForHandlers(true)), give(ln)
		proxy.NewServer(proxy.ServerOptions{Handler: always(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/slow" {
				close(running)
				<-finish
			}
			w.WriteHeader(http.StatusNoContent)
		})}).Register(servers[i])
		served.Go(func() { _ = servers[i].Serve(listeners[i]) })
	}
	served.Go(func() {
		for i := range listeners {
			c, err := ln.Accept()
			if err != nil {
				t.Error(err)
				return
			}
			listeners[i].conns <- c
		}
		close(replaced)
	})
	c := newClient(t)
	slow := make(chan error, 1)
	go func() {
		_, err := c.Do(t.Context(), ln.Addr().String(), proxy.Get("/slow"))
		slow <- err
	}()
	<-running
	served.Go(servers[0].GracefulStop)
	for more := true; more; {
		_, _ = c.Do(t.Context(), ln.Addr().String(), proxy.Get("/")) // one may meet the end of the connection
		select {
		case <-replaced:
			more = false
		default:
		}
	}
	close(finish)
	if err := <-slow; err != nil {
		t.Errorf("the call on the replaced connection: %v", err)
	}
	servers[1].Stop()
	served.Wait()
	ln.Close()
}

// A wrong key is refused before anything runs.
func TestClient_NeedsTheKey(t *testing.T) {
	t.Parallel()
	p := serve(t, peer.Options{}, always(func(http.ResponseWriter, *http.Request) { t.Error("it ran") }))
	for _, wrong := range []*auth.PeerKeys{nil, auth.NewPeerKeys("another key that is long enough.")} {
		_, err := newClient(t, func(o *peer.DialOptions) { o.Keys = wrong }).Do(t.Context(), p.addr(), aWrite)
		if e, ok := errors.AsType[*proxy.UnreachedError](err); !ok || !strings.Contains(e.Error(), "the peer key is missing or wrong") {
			t.Errorf("with the key %q: %v", wrong.Shown(), err)
		}
	}
}

// A request whose connection breaks is not sent again; the next one has a new connection, and so has one whose
// connection broke before.
func TestClient_SendsOnce(t *testing.T) {
	t.Parallel()
	var ran atomic.Int32
	running := make(chan struct{}, 1)
	p := serve(t, peer.Options{}, always(func(_ http.ResponseWriter, r *http.Request) {
		if ran.Add(1) == 2 {
			running <- struct{}{}
			<-r.Context().Done()
		}
	}))
	c := newClient(t)
	if _, err := c.Do(t.Context(), p.addr(), aWrite); err != nil {
		t.Fatal(err)
	}
	go func() {
		<-running
		p.breakAll()
	}()
	if _, err := c.Do(t.Context(), p.addr(), aWrite); err == nil {
		t.Error("a request is answered whose connection broke")
	} else if _, lost := errors.AsType[*proxy.LostError](err); !lost {
		t.Errorf("a request whose connection broke: %v, want lost", err)
	}
	if _, err := c.Do(t.Context(), p.addr(), aWrite); err != nil {
		t.Errorf("after a broken connection: %v", err)
	}
	p.breakAll()
	_, err := c.Do(t.Context(), p.addr(), aWrite)
	if _, lost := errors.AsType[*proxy.LostError](err); err != nil && !lost { // whether the client sees the end in time is a race
		t.Errorf("on a connection that broke while it was not used: %v", err)
	}
	if n := ran.Load(); n > 4 || err == nil && n != 4 {
		t.Errorf("4 requests ran %d times", n)
	}
}

// If TLS fails while a request runs, its outcome is unknown.
func TestClient_LosesARequestWhenTLSFails(t *testing.T) {
	t.Parallel()
	certified := httptest.NewTLSServer(nil)
	defer certified.Close()
	trusted := x509.NewCertPool()
	trusted.AddCert(certified.Certificate())
	var p *port
	p = serve(t, peer.Options{TLS: &tls.Config{Certificates: certified.TLS.Certificates}}, always(func(_ http.ResponseWriter, r *http.Request) {
		p.garble()
		<-r.Context().Done()
	}))
	c := newClient(t, func(o *peer.DialOptions) { o.TLS = func() *tls.Config { return &tls.Config{RootCAs: trusted} } })
	_, err := c.Do(t.Context(), p.addr(), aWrite)
	if lost, ok := errors.AsType[*proxy.LostError](err); !ok || !strings.Contains(lost.Error(), "bad record MAC") {
		t.Errorf("a request whose response cannot be decrypted: %v, want lost", err)
	}
}

// A fault on either side cuts requests, except those that describe the cluster or end a fault.
func TestClient_IsUnderFaults(t *testing.T) {
	t.Parallel()
	for _, side := range []string{"caller", "callee"} {
		t.Run(side, func(t *testing.T) {
			t.Parallel()
			faults := peer.NewFaults(peer.FaultOptions{})
			defer faults.Close()
			o, d := peer.Options{}, func(*peer.DialOptions) {}
			if side == "callee" {
				o.Faults = faults
			} else {
				d = func(d *peer.DialOptions) { d.Faults = faults }
			}
			p := serve(t, o, always(func(http.ResponseWriter, *http.Request) {}))
			target := peer.Target{Name: "a", GRPCAddr: p.addr()}
			if err := faults.Grant(peer.Lease{ID: "cut", Faults: []peer.Fault{{Target: target, Direction: peer.Both}}, Until: time.Now().Add(time.Minute)}); err != nil {
				t.Fatal(err)
			}
			c := newClient(t, d)
			ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
			defer cancel()
			if _, err := c.Do(ctx, p.addr(), aWrite); err == nil {
				t.Error("a write passes a fault that cuts")
			}
			for _, r := range []*proxy.Request{{Method: "GET", URI: "/cluster/status/local"}, {Method: "POST", URI: "/cluster/heal"}} {
				if _, err := c.Do(t.Context(), p.addr(), r); err != nil {
					t.Errorf("%s %s does not pass a fault: %v", r.Method, r.URI, err)
				}
			}
			faults.Revoke("")
			if _, err := c.Do(t.Context(), p.addr(), aWrite); err != nil {
				t.Errorf("after the fault: %v", err)
			}
		})
	}
}
