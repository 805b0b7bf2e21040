// Package accept accepts the connections of HTTP clients: as many as the process can afford, with or without TLS, and with
// an eye on requests that a proxy could cut at another place than this server (framing).
//
// Callers: httpd; peer, for the limit alone.
package accept

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// handshakeTimeout is how long a TLS handshake may take.
const handshakeTimeout = 5 * time.Second

// Metrics counts connections.
type Metrics struct {
	Open    prometheus.Gauge
	Refused prometheus.Counter // because too many were open
	Evicted prometheus.Counter // idle ones that made room for a new one; may be nil without TrackIdle
}

// Options configures Listen.
type Options struct {
	TLS     *tls.Config // nil: plain text
	Most    int         // connections at a time; 0: half of the files that the process may open
	Log     *log.Logger // for handshakes that fail
	Metrics Metrics
}

// Listen returns a listener for a server whose ConnContext is Context, and whose ConnState is TrackIdle.
func Listen(ln net.Listener, o Options) *Listener {
	bounded := newLimited(ln, cmp.Or(o.Most, HalfOfFiles()), o.Metrics)
	return &Listener{Listener: bounded, bounded: bounded, tls: o.TLS, log: o.Log}
}

// Listener accepts connections whose requests are followed.
type Listener struct {
	net.Listener
	bounded *limited
	tls     *tls.Config
	log     *log.Logger
}

// Full reports whether a new client would be refused now, because all connections are open and none of them is idle.
func (l *Listener) Full() bool { return l.bounded.full() }

// HasIdle reports whether a connection waits for its next request.
func (l *Listener) HasIdle() bool {
	l.bounded.mu.Lock()
	defer l.bounded.mu.Unlock()
	return l.bounded.idle.Len() > 0
}

// Accept implements net.Listener.
func (l *Listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	switch {
	case err != nil:
		return nil, err
	case l.tls != nil:
		secure := tls.Server(c, l.tls)
		return &secureConn{Conn: secure, tls: secure, log: l.log}, nil
	}
	return &plainConn{Conn: c}, nil
}

// connState is what the handlers of a connection's requests share with it.
type connState struct {
	framing   framing
	coalescer coalescer
}

func (s *connState) state() *connState { return s }

type stateKey struct{}

// Context is the ConnContext of a server, for CheckFraming and ExpectBody.
func Context(ctx context.Context, c net.Conn) context.Context {
	if c, ok := c.(interface{ state() *connState }); ok {
		ctx = context.WithValue(ctx, stateKey{}, c.state())
	}
	return ctx
}

// stateOf returns the state of r's connection, or nil if it was not accepted by a Listener.
func stateOf(r *http.Request) *connState {
	s, _ := r.Context().Value(stateKey{}).(*connState)
	return s
}

type plainConn struct {
	net.Conn
	connState
}

func (c *plainConn) Write(b []byte) (int, error) { return c.coalescer.write(c.Conn, b) }

func (c *plainConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.framing.read(b[:n])
	return n, err
}

// secureConn is a TLS connection that performs its own handshake. It embeds only net.Conn, because net/http probes for
// optional methods: since Go 1.27, it takes over the handshake of any connection that has HandshakeContext.
type secureConn struct {
	net.Conn
	tls *tls.Conn // the same connection as Conn
	log *log.Logger
	connState
}

func (c *secureConn) Write(b []byte) (int, error) { return c.coalescer.write(c.Conn, b) }

func (c *secureConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.framing.read(b[:n])
	return n, err
}

// ConnectionState completes the handshake first: net/http calls it before it reads from a connection that is not a
// *tls.Conn, and gives the result to the handlers. Every Read after a failed handshake fails.
func (c *secureConn) ConnectionState() tls.ConnectionState {
	_ = c.SetDeadline(time.Now().Add(handshakeTimeout))
	if err := c.tls.Handshake(); err != nil {
		c.log.Printf("TLS handshake with %s: %v", c.RemoteAddr(), err)
		if e, ok := errors.AsType[tls.RecordHeaderError](err); ok && e.Conn != nil && looksLikeHTTP(e.RecordHeader) {
			_, _ = io.WriteString(e.Conn, "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain\r\nConnection: close\r\n\r\n"+
				"This port expects TLS (HTTPS): use https:// instead of http://\n")
		}
	}
	_ = c.SetDeadline(time.Time{})
	return c.tls.ConnectionState()
}

// CloseWrite lets net/http half-close the connection after an early response.
func (c *secureConn) CloseWrite() error { return c.tls.CloseWrite() }

// looksLikeHTTP reports whether the first bytes of a connection are those of a request without TLS.
func looksLikeHTTP(first [5]byte) bool {
	for _, method := range []string{"GET /", "HEAD ", "POST ", "PUT /", "DELET", "OPTIO", "PATCH"} {
		if string(first[:]) == method {
			return true
		}
	}
	return false
}

// HalfOfFiles is half of what the process may have open; the Go runtime has raised that to the most that
// it may.
func HalfOfFiles() int {
	const fallback = 4096
	var l syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &l); err != nil || l.Cur < 2 {
		return fallback
	}
	return int(min(l.Cur/2, 1<<20))
}
