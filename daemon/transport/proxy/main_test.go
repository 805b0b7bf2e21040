package proxy_test

import (
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var keys = auth.NewPeerKeys("0123456789abcdef0123456789abcdef")

// port is a listener that can break the connections which it accepted.
type port struct {
	net.Listener
	mu    sync.Mutex
	conns []net.Conn
}

func (p *port) Accept() (net.Conn, error) {
	c, err := p.Listener.Accept()
	if err == nil {
		p.mu.Lock()
		p.conns = append(p.conns, c)
		p.mu.Unlock()
	}
	return c, err
}

func (p *port) breakAll() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.conns {
		c.Close()
	}
	p.conns = nil
}

// garble sends a record on every connection that TLS cannot decrypt.
func (p *port) garble() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.conns {
		_, _ = c.Write(append([]byte{23, 3, 3, 0, 32}, make([]byte, 32)...)) // an error shows in the test
	}
}

func (p *port) addr() string { return p.Addr().String() }

// serve runs requests with handle until the test ends; nil: the member does not know package proxy.
func serve(t *testing.T, o peer.Options, handle func(http.ResponseWriter, *http.Request) error) *port {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := &port{Listener: ln}
	o.Keys, o.Self, o.Handler = keys, func() peer.Hello { return peer.Hello{} }, struct{ peer.Handler }{}
	o.Services = proxy.NewServer(proxy.ServerOptions{Handler: handle, Faults: o.Faults}).Register
	network := peer.New(o)
	served := make(chan error, 1)
	go func() { served <- network.Serve(p) }()
	t.Cleanup(func() {
		network.Stop()
		if err := <-served; err != nil {
			t.Error(err)
		}
	})
	return p
}

// always runs every request with h.
func always(h http.HandlerFunc) func(http.ResponseWriter, *http.Request) error {
	return func(w http.ResponseWriter, r *http.Request) error {
		h(w, r)
		return nil
	}
}

// newClient returns the client of the member called a.
func newClient(t *testing.T, change ...func(*peer.DialOptions)) *proxy.Client {
	t.Helper()
	o := peer.DialOptions{Name: func() string { return "a" }, Keys: keys, Idle: time.Minute}
	for _, c := range change {
		c(&o)
	}
	c := proxy.New(proxy.Options{Dialer: peer.NewDialer(o)})
	t.Cleanup(c.Close)
	return c
}
