package peer

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/base/reach"
)

const (
	// tcpTimeout bounds one TCP connection attempt. A SYN that is lost costs a new attempt, which
	// resolves the name again.
	tcpTimeout = time.Second
	// resolveTimeout bounds one look-up; a resolver that asks its second server first waits 5 s for
	// the first one.
	resolveTimeout = 12 * time.Second
	// openTimeout bounds what follows on a TCP connection: TLS, HTTP/2, handshake or probe.
	openTimeout = 3 * time.Second
	// OpenTimeout is openTimeout for a caller of DialTCP, which makes the handshakes itself.
	OpenTimeout = openTimeout

	// keepaliveTime and keepaliveTimeout find a peer that is gone without a word. The timeout is
	// also TCP's for data that is not acknowledged, so a link in use is found dead sooner.
	keepaliveTime    = 10 * time.Second
	keepaliveTimeout = 2 * time.Second

	// windowBytes is how much one stream may have under way: 16 MiB at 100 ms are 160 MB/s. Fixed
	// windows also spare the probing pings of gRPC.
	windowBytes = 16 << 20
	bufferBytes = 128 << 10 // socket reads and writes

	// MaxMessageBytes is the largest gRPC message that a member receives, as a caller and as a callee, in every service. A
	// larger raft message is never sent.
	MaxMessageBytes = 64 << 20
)

// Failure says why a peer is not reached.
type Failure string

// The failures.
const (
	FailureNone            Failure = ""
	FailureRefused         Failure = "refused"         // its port refuses the connection: no process listens
	FailureTimeout         Failure = "timeout"         // no answer in time
	FailureUnresolved      Failure = "unresolved"      // its name has no address
	FailureUnauthenticated Failure = "unauthenticated" // it does not accept our key, or our certificate for our address
	FailureTLS             Failure = "tls"             // one side refuses the other's certificate, or does not use TLS
	FailureRefusal         Failure = "refusal"         // it refused the handshake: ConnectError.Refusal
	FailureWrongMember     Failure = "wrong_member"    // another member, or another cluster, answers there
	FailureTooOld          Failure = "too_old"         // its version cannot run beside this one: ConnectError.Err is an *ident.TooOldError
	FailureBroken          Failure = "broken"          // the stream was open and ended
	FailureFault           Failure = "fault"           // a fault of a drill cuts the way: ConnectError.Err is a *CutError
	FailureError           Failure = "error"           // anything else
)

// ConnectError says why a peer was not reached.
type ConnectError struct {
	Addr    string
	Failure Failure
	Refusal *Refusal // FailureRefusal only
	// Answered is the member that responds at this address instead; nil unless it is another member of the same
	// cluster.
	Answered *Hello
	Err      error

	tried []string // the IP addresses that have not accepted the connection
}

func (e *ConnectError) Error() string {
	return fmt.Sprintf("peer at %s: %s: %v", e.Addr, e.Failure, e.Err)
}

func (e *ConnectError) Unwrap() error { return e.Err }

// DialOptions configures NewDialer.
type DialOptions struct {
	Name   func() string      // of this member; the faults of the callee go by it. Required
	Keys   *auth.PeerKeys     // as in Options
	TLS    func() *tls.Config // asked at every dial; nil: plain text
	Faults *Faults            // nil: there are no drills
	// Idle is how long a connection stays open without a call. 0: forever.
	Idle time.Duration
	// Paths is shared by the dialers of a member. nil: this one has its own.
	Paths *Paths

	Resolve func(ctx context.Context, host string) ([]string, error)          // as in Options
	Dial    func(ctx context.Context, network, addr string) (net.Conn, error) // as in Options
}

// Dialer connects to other members, with the credentials of this one and under its faults.
type Dialer struct{ opts DialOptions }

// NewDialer returns a dialer.
func NewDialer(opts DialOptions) *Dialer {
	if opts.Resolve == nil {
		opts.Resolve = net.DefaultResolver.LookupHost
	}
	if opts.Dial == nil {
		opts.Dial = new(net.Dialer).DialContext
	}
	if opts.Paths == nil {
		opts.Paths = &Paths{}
	}
	return &Dialer{opts: opts}
}

// at returns a dialer that finds ip for every name, or d if ip is empty.
func (d *Dialer) at(ip string) *Dialer {
	if ip == "" {
		return d
	}
	opts := d.opts
	opts.Resolve = func(context.Context, string) ([]string, error) { return []string{ip}, nil }
	return &Dialer{opts: opts}
}

// Conn is a gRPC connection to a member over one TCP connection. Once that is lost, every call fails.
type Conn struct {
	*grpc.ClientConn
	tcp    net.Conn
	addr   string
	secure *secured // nil: plain text
	dialer *Dialer
}

// connect is Dial, unless a fault cuts the connection to addr.
func (d *Dialer) connect(ctx context.Context, addr string) (*Conn, *ConnectError) {
	if failed := d.Pass(ctx, Party{Addr: addr}); failed != nil {
		return nil, failed
	}
	return d.Dial(ctx, addr)
}

// Dial resolves addr and connects to it. Close what it returns. Resolving and dialling here, not inside gRPC, keeps
// one place that waits between attempts and says exactly why one failed.
func (d *Dialer) Dial(ctx context.Context, addr string) (*Conn, *ConnectError) {
	tcp, failed := d.dial(ctx, addr)
	if failed != nil {
		return nil, failed
	}
	creds := insecure.NewCredentials()
	secure := d.secure()
	if secure != nil {
		creds = secure
	}
	unused := make(chan net.Conn, 1)
	unused <- tcp
	client, err := grpc.NewClient("passthrough:///"+addr,
		grpc.WithTransportCredentials(creds),
		grpc.WithContextDialer(func(context.Context, string) (net.Conn, error) {
			select {
			case tcp := <-unused:
				return tcp, nil
			default:
				return nil, net.ErrClosed // the attempt is over; its owner makes a new one
			}
		}),
		grpc.WithNoProxy(),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(MaxMessageBytes)),
		grpc.WithDisableRetry(),
		grpc.WithDisableServiceConfig(),
		grpc.WithIdleTimeout(d.opts.Idle),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: backoff.DefaultConfig, MinConnectTimeout: openTimeout}),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: keepaliveTime, Timeout: keepaliveTimeout, PermitWithoutStream: true}),
		grpc.WithInitialWindowSize(windowBytes),
		grpc.WithInitialConnWindowSize(windowBytes),
		grpc.WithReadBufferSize(bufferBytes),
		grpc.WithWriteBufferSize(bufferBytes),
	)
	if err != nil {
		tcp.Close()
		return nil, &ConnectError{Addr: addr, Failure: FailureError, Err: err}
	}
	return &Conn{ClientConn: client, tcp: tcp, addr: addr, secure: secure, dialer: d}, nil
}

// Open is Dial, and returns once calls can be made. It has the same patience as the streams of Raft for the look-up, for TCP and for
// the handshakes.
func (d *Dialer) Open(ctx context.Context, addr string) (*Conn, *ConnectError) {
	conn, failed := d.Dial(ctx, addr)
	if failed != nil {
		return nil, failed
	}

	ctx, cancel := context.WithTimeout(ctx, openTimeout)
	defer cancel()
	if failed := conn.Ready(ctx); failed != nil {
		conn.Close()
		return nil, failed
	}
	return conn, nil
}

// DialTCP connects to addr as Dial does, for a caller that speaks another protocol than gRPC.
func (d *Dialer) DialTCP(ctx context.Context, _, addr string) (net.Conn, error) {
	tcp, failed := d.dial(ctx, addr)
	if failed != nil {
		return nil, failed.Err
	}
	return tcp, nil
}

// Pass waits until the faults let something be asked of p.
func (d *Dialer) Pass(ctx context.Context, p Party) *ConnectError {
	err := d.opts.Faults.Pass(ctx, p)
	if err == nil {
		return nil
	}
	failure := FailureTimeout
	if _, cut := errors.AsType[*CutError](err); cut {
		failure = FailureFault
	}
	return &ConnectError{Addr: p.Addr, Failure: failure, Err: err}
}

// Cut returns a *CutError if a fault drops what goes between this member and p.
func (d *Dialer) Cut(p Party) error { return d.opts.Faults.Cut(p) }

// Close ends the connection, whether or not gRPC ever took it over.
func (c *Conn) Close() {
	c.ClientConn.Close()
	c.tcp.Close()
}

// Ready returns once calls can be made. Otherwise the connection failed, or ctx is over.
func (c *Conn) Ready(ctx context.Context) *ConnectError {
	c.Connect()
	for {
		switch state := c.GetState(); state {
		case connectivity.Ready:
			return nil
		case connectivity.TransientFailure, connectivity.Shutdown:
			if c.secure == nil && c.dialer.usesTLS(ctx, c.addr) {
				return &ConnectError{Addr: c.addr, Failure: FailureTLS, Err: reach.As(reach.TLS, "it uses TLS, and "+c.dialer.opts.Name()+" does not", nil)}
			}
			return c.Explain(ctx, io.ErrUnexpectedEOF, nil)
		default:
			if !c.WaitForStateChange(ctx, state) {
				return c.Explain(ctx, context.Cause(ctx), nil)
			}
		}
	}
}

// Explain turns the error of a call on c into one that says why. trailer is the call's.
func (c *Conn) Explain(ctx context.Context, err error, trailer metadata.MD) *ConnectError {
	e := &ConnectError{Addr: c.addr, Failure: FailureError, Err: worded(err)}
	s := status.Convert(err)
	if reason := trailer.Get(refusalTrailer); len(reason) > 0 {
		e.Failure, e.Refusal = FailureRefusal, parseRefusal(reason[0], s.Message())
		e.Err = e.Refusal
		return e
	}
	switch failed := c.secure.failed(); {
	case failed != nil:
		e.Failure, e.Err = FailureTLS, c.dialer.wordedTLS(failed)
	case s.Code() == codes.Unauthenticated:
		e.Failure = FailureUnauthenticated
	case errors.Is(context.Cause(ctx), context.DeadlineExceeded) || s.Code() == codes.DeadlineExceeded:
		e.Failure = FailureTimeout
	}
	return e
}

// worded returns an error of a call in words for an operator: it replaces gRPC's description of its own transport,
// and keeps what the other side has sent.
func worded(err error) error {
	s, ok := status.FromError(err)
	if !ok || s.Code() == codes.OK {
		return reach.Worded(err)
	}
	said := s.Message()
	switch {
	case s.Code() == codes.DeadlineExceeded:
		return reach.As(reach.Timeout, "no response in time", err)
	case s.Code() == codes.Unauthenticated:
		return reach.As(reach.Unauthenticated, said, err)
	case s.Code() == codes.Unavailable && strings.HasPrefix(said, "keepalive ping failed"):
		return reach.As(reach.Timeout, "no response to a ping", err)
	case s.Code() == codes.Unavailable && slices.ContainsFunc(transportSays(), func(prefix string) bool { return strings.HasPrefix(said, prefix) }):
		return reach.As(reach.Lost, "the connection was lost", err)
	}
	return reach.As(reach.Other, said, err)
}

// transportSays are the beginnings of what gRPC says of a connection that ended.
func transportSays() []string {
	return []string{"error reading from server", "connection error", "transport is closing", "the connection is draining", "closing transport", "unexpected EOF", "stream terminated", "last connection error"}
}

// Outgoing adds the caller's identity and the peer key to a call.
func (d *Dialer) Outgoing(ctx context.Context) context.Context {
	pairs := make([]string, 0, 4)
	if name := d.opts.Name(); name != "" {
		pairs = append(pairs, callerName, name)
	}
	if key := d.opts.Keys.Shown(); key != "" {
		pairs = append(pairs, authorization, bearer+key)
	}
	return metadata.AppendToOutgoingContext(ctx, pairs...)
}
