package peer

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/reach"
)

// mutualTLS makes a certificate authority and one certificate for the given host.
func mutualTLS(t *testing.T, host string) *tls.Config {
	t.Helper()
	make := func(template, parent *x509.Certificate, signer *ecdsa.PrivateKey) (*x509.Certificate, *ecdsa.PrivateKey) {
		key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		template.NotBefore, template.NotAfter = time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
		if parent == nil {
			parent, signer = template, key
		}
		der, err := x509.CreateCertificate(rand.Reader, template, parent, &key.PublicKey, signer)
		if err != nil {
			t.Fatal(err)
		}
		cert, err := x509.ParseCertificate(der)
		if err != nil {
			t.Fatal(err)
		}
		return cert, key
	}
	ca, caKey := make(&x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "ca"}, IsCA: true,
		BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}, nil, nil)
	cert, key := make(&x509.Certificate{SerialNumber: big.NewInt(2), DNSNames: []string{host}, KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}}, ca, caKey)
	pool := x509.NewCertPool()
	pool.AddCert(ca)
	return &tls.Config{
		Certificates: []tls.Certificate{{Certificate: [][]byte{cert.Raw}, PrivateKey: key}},
		RootCAs:      pool, ClientCAs: pool, ClientAuth: tls.RequireAndVerifyClientCert,
	}
}

func TestNetwork_TLSFollowsTheHostOfTheAddress(t *testing.T) {
	config := mutualTLS(t, "two.example")
	secure := func(o *Options) {
		o.TLS, o.Keys = config, nil
		o.Self = advertising(o.Self, "two.example:9600")
		o.Resolve = func(context.Context, string) ([]string, error) { return []string{"127.0.0.1"}, nil }
	}
	a, b := startMember(t, 1, anyPort, secure), startMember(t, 2, anyPort, secure)
	_, port, _ := net.SplitHostPort(b.addr)
	a.SetPeers([]Peer{{ID: 2, Addr: "two.example:" + port}})
	a.awaitConnected(t, 2)
	a.Send(0, []*pb.Message{message(1, 2, 1, 0)})
	receive(t, b.delivered, "a message over TLS")

	plain := startMember(t, 3, anyPort)
	plain.SetPeers([]Peer{{ID: 2, Addr: b.addr}})
	plain.awaitStatus(t, "a failure", func(s PeerStatus) bool { return s.Failure != FailureNone })
}

// advertising is self with another address.
func advertising(self func() Hello, addr string) func() Hello {
	return func() Hello {
		h := self()
		h.GRPCAddr = addr
		return h
	}
}

// A certificate of the members' authority is not enough to be accepted as a member: it must be for the host that the
// member advertises. Every call that names its sender requires that.
func TestNetwork_RefusesTheCertificateOfAnotherHost(t *testing.T) {
	config := mutualTLS(t, "two.example")
	secure := func(addr string) func(*Options) {
		return func(o *Options) {
			o.TLS = config // with the peer key, too
			o.Self = advertising(o.Self, addr)
			o.Resolve = func(context.Context, string) ([]string, error) { return []string{"127.0.0.1"}, nil }
		}
	}
	b := startMember(t, 2, anyPort, secure("two.example:9600"))
	_, port, _ := net.SplitHostPort(b.addr)
	addr := "two.example:" + port
	for _, advertised := range []string{"one.example:9600", "127.0.0.1:9600", ""} {
		a := startMember(t, 1, anyPort, secure(advertised))
		hello := a.opts.Self()
		_, barrier := a.Barrier(t.Context(), addr, BarrierRequest{Hello: hello})
		_, permit := a.Permit(t.Context(), addr, PermitRequest{Hello: hello})
		_, _, fetch := a.FetchSnapshot(t.Context(), addr, SnapshotRequest{Hello: hello})
		for call, err := range map[string]error{
			"Barrier": barrier, "Permit": permit, "FetchSnapshot": fetch,
			"TakeOutbox": a.SendOutbox(t.Context(), addr, OutboxRequest{Hello: hello}),
		} {
			e, ok := errors.AsType[*ConnectError](err)
			if !ok || e.Failure != FailureUnauthenticated || !strings.Contains(err.Error(), "two.example") && advertised != "" {
				t.Errorf("%s as %q: %v, want that the certificate is for two.example", call, advertised, err)
			}
		}
		a.SetPeers([]Peer{{ID: 2, Addr: addr}})
		if s := a.awaitFailure(t, FailureUnauthenticated); !strings.Contains(s.Detail, "advertises, \""+advertised+"\"") {
			t.Errorf("a stream as %q: %q", advertised, s.Detail)
		}
		a.stop()
	}
	if len(b.hellos) != 0 {
		t.Error("the handler was asked about a member with the certificate of another host")
	}
}

// If certificates prevent a connection, the failure says so, whichever side refuses the other's, and differs from
// that of an unreachable peer.
func TestNetwork_SaysThatTLSFails(t *testing.T) {
	ours, theirs := mutualTLS(t, "two.example"), mutualTLS(t, "two.example")
	for _, tc := range []struct {
		name, host   string
		here, there  *tls.Config
		wantInDetail string
	}{
		{"its certificate is of another host", "other.example", ours, ours, "other.example"},
		{"its authority is unknown here", "two.example", ours, theirs, "unknown authority"},
		{"ours is unknown there", "two.example", &tls.Config{Certificates: theirs.Certificates, RootCAs: ours.RootCAs}, ours, "remote error"},
		{"it speaks plain text", "two.example", ours, nil, "TLS handshake"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			b := startMember(t, 2, anyPort, func(o *Options) { o.TLS = tc.there })
			a := startMember(t, 1, anyPort, func(o *Options) {
				o.TLS = tc.here
				o.Resolve = func(context.Context, string) ([]string, error) { return []string{"127.0.0.1"}, nil }
			})
			_, port, _ := net.SplitHostPort(b.addr)
			a.SetPeers([]Peer{{ID: 2, Addr: tc.host + ":" + port}})
			if s := a.awaitFailure(t, FailureTLS); !strings.Contains(s.Detail, tc.wantInDetail) {
				t.Errorf("detail %q, want %q in it", s.Detail, tc.wantInDetail)
			}
		})
	}
}

// Errors of the connection below TLS, or of a caller that gave up, are not reported as a problem of certificates.
func TestOfTLS(t *testing.T) {
	alert := &net.OpError{Op: "remote error", Err: errors.New("tls: bad certificate")}
	for err, want := range map[error]bool{
		alert:                              true,
		fmt.Errorf("handshake: %w", alert): true,
		&tls.CertificateVerificationError{Err: x509.UnknownAuthorityError{}}:          true,
		tls.RecordHeaderError{Msg: "first record does not look like a TLS handshake"}: true,
		&net.OpError{Op: "read", Err: syscall.ECONNRESET}:                             false,
		io.EOF:                   false,
		io.ErrUnexpectedEOF:      false,
		net.ErrClosed:            false,
		context.Canceled:         false,
		context.DeadlineExceeded: false,
	} {
		if got := ofTLS(err); got != want {
			t.Errorf("ofTLS(%v) = %t", err, got)
		}
	}
}

// The status shows what Ready returns, so each way in which two members can differ has the code reach.TLS and its own words.
func TestConn_ReadyNamesTheCauseOfTLS(t *testing.T) {
	ours, theirs := mutualTLS(t, "two.example"), mutualTLS(t, "two.example")
	later := ours.Clone()
	later.Time = func() time.Time { return time.Now().Add(2 * time.Hour) }
	for want, tc := range map[string]struct {
		host        string
		here, there *tls.Config
	}{
		"it uses TLS":                {"two.example", nil, ours},
		"does not use TLS":           {"two.example", ours, nil},
		"unknown authority":          {"two.example", ours, theirs},
		"has expired":                {"two.example", later, ours},
		"not other.example":          {"other.example", ours, ours},
		"certificate of one: remote": {"two.example", &tls.Config{RootCAs: ours.RootCAs}, ours},
	} {
		b := startMember(t, 2, anyPort, func(o *Options) { o.TLS = tc.there })
		opts := DialOptions{Name: func() string { return "one" }, Resolve: func(context.Context, string) ([]string, error) { return []string{"127.0.0.1"}, nil }}
		if tc.here != nil {
			opts.TLS = func() *tls.Config { return tc.here }
		}
		_, port, _ := net.SplitHostPort(b.addr)
		conn, failed := NewDialer(opts).Dial(t.Context(), tc.host+":"+port)
		if failed != nil {
			t.Fatal(failed)
		}
		failed = conn.Ready(t.Context())
		conn.Close()
		if failed == nil {
			t.Fatalf("the connection is ready, want %q", want)
		}
		if code, words := reach.Why(failed.Err); code != reach.TLS || !strings.Contains(words, want) {
			t.Errorf("%s: %s, want tls with %q", code, words, want)
		}
	}
}

// A server closes the connection behind its alert. If a write notices that first, gRPC gives up without reading.
func TestSecured_AFailedWriteFindsTheAlert(t *testing.T) {
	config := mutualTLS(t, "two.example")
	b := startMember(t, 2, anyPort, func(o *Options) { o.TLS = config })
	dialer := NewDialer(DialOptions{TLS: func() *tls.Config { return &tls.Config{RootCAs: config.RootCAs} }})
	tcp, failed := dialer.dial(t.Context(), b.addr)
	if failed != nil {
		t.Fatal(failed)
	}
	defer func() { _ = tcp.Close() }()
	secure := dialer.secure()
	conn, _, err := secure.ClientHandshake(t.Context(), "two.example", tcp)
	if err != nil {
		t.Fatal(err)
	}
	for err == nil {
		_, err = conn.Write([]byte("preface"))
	}
	if op, ok := errors.AsType[*net.OpError](secure.failed()); !ok || op.Op != "remote error" {
		t.Errorf("after the write failed with %q, the cause is %v, want the alert of the server", err, secure.failed())
	}
}
