package peer

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"sync/atomic"

	"google.golang.org/grpc/credentials"

	"github.com/tidaldb/tidal/daemon/base/reach"
)

// secured is TLS for connections to a peer. It keeps the typed error, of which gRPC only passes on the text: callers
// must know that waiting does not help.
type secured struct {
	credentials.TransportCredentials
	first *atomic.Pointer[error] // that TLS itself found, here or there
}

// secure returns TLS for one connection; nil: members do not use TLS.
func (d *Dialer) secure() *secured {
	if d.opts.TLS == nil {
		return nil
	}
	return &secured{credentials.NewTLS(d.opts.TLS()), &atomic.Pointer[error]{}}
}

// failed returns what TLS has against the connection; nil: nothing, or there is no TLS.
func (s *secured) failed() error {
	if s == nil {
		return nil
	}
	if err := s.first.Load(); err != nil {
		return *err
	}
	return nil
}

func (s *secured) note(err error) {
	if ofTLS(err) {
		s.first.CompareAndSwap(nil, &err)
	}
}

// ClientHandshake implements credentials.TransportCredentials.
func (s *secured) ClientHandshake(ctx context.Context, authority string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	c, info, err := s.TransportCredentials.ClientHandshake(ctx, authority, raw)
	if err != nil {
		s.note(err)
		return nil, nil, err
	}
	return &securedConn{Conn: c, s: s}, info, nil
}

// Clone implements credentials.TransportCredentials.
func (s *secured) Clone() credentials.TransportCredentials {
	return &secured{s.TransportCredentials.Clone(), s.first}
}

// securedConn is a connection whose handshake is complete on this side. Since TLS 1.3, the other side only refuses a
// certificate after that.
type securedConn struct {
	net.Conn
	s        *secured
	accepted atomic.Bool // The other side has sent data.
}

func (c *securedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if err != nil {
		c.s.note(err)
	} else {
		c.accepted.Store(true)
	}
	return n, err
}

// Write looks for an alert if it fails early, because gRPC then closes the connection without reading the reason.
func (c *securedConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	if err != nil && !c.accepted.Load() {
		_, _ = c.Read(make([]byte, 1))
	}
	return n, err
}

// ofTLS reports whether err comes from TLS itself, not from the connection below it or from a caller that gave up.
func ofTLS(err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Op == "remote error" || op.Op == "local error" // an alert
	}
	_, network := errors.AsType[net.Error](err)
	for _, other := range []error{io.EOF, io.ErrUnexpectedEOF, net.ErrClosed, context.Canceled} {
		network = network || errors.Is(err, other)
	}
	return !network
}

// wordedTLS returns an error of TLS with the code reach.TLS.
func (d *Dialer) wordedTLS(err error) error {
	_, words := reach.Why(err)
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" {
		words = "it refuses the certificate of " + d.opts.Name() + ": " + err.Error()
	}
	return reach.As(reach.TLS, words, err)
}

// usesTLS reports whether the server at addr shows a certificate. Such a server closes a plain connection without a reason.
func (d *Dialer) usesTLS(ctx context.Context, addr string) bool {
	tcp, failed := d.dial(ctx, addr)
	if failed != nil {
		return false
	}
	defer func() { _ = tcp.Close() }()
	err := tls.Client(tcp, &tls.Config{ServerName: "tidal", RootCAs: x509.NewCertPool()}).HandshakeContext(ctx)
	_, shown := errors.AsType[*tls.CertificateVerificationError](err)
	return shown
}
