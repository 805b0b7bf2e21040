package proxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"

	"github.com/tidaldb/tidal/daemon/base/reach"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/daemon/transport/proxy/proxypb"
)

var errClosed = errors.New("this member is stopping")

// Options configures New.
type Options struct {
	Dialer *peer.Dialer // required
	// ConnectTimeout is how long a call waits for a new connection. The attempt goes on, so that later calls find it open. 0: 1 s.
	ConnectTimeout time.Duration
	// Distance returns that of the member at addr. A call waits longer than ConnectTimeout if that needs it. nil: all are near.
	Distance func(addr string) peer.Distance
	Web      WebOptions
}

// Client sends requests to other members. It is safe for concurrent use. Its owner closes it; then no call reaches
// another member.
type Client struct {
	opts Options
	web  *http.Transport

	life context.Context // of the attempts to connect
	stop context.CancelFunc

	mu struct {
		sync.Mutex
		closed   bool
		conns    map[string]*shared // by address
		replaced map[*shared]bool   // those of earlier that calls still use
		dialling sync.WaitGroup
	}
}

// New returns a client without connections.
func New(opts Options) *Client {
	opts.ConnectTimeout = cmp.Or(opts.ConnectTimeout, time.Second)
	if opts.Distance == nil {
		opts.Distance = func(string) peer.Distance { return peer.Distance{} }
	}

	c := &Client{opts: opts}
	c.web = newTransport(opts)
	c.life, c.stop = context.WithCancel(context.Background())
	c.mu.conns, c.mu.replaced = map[string]*shared{}, map[*shared]bool{}
	return c
}

// Close ends the connections, and with them the calls that use them.
func (c *Client) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.closed = true
	c.stop()
	c.mu.dialling.Wait()
	for _, s := range c.mu.conns {
		s.close()
	}
	for s := range c.mu.replaced {
		s.close()
	}
	clear(c.mu.conns)
	clear(c.mu.replaced)
	c.web.CloseIdleConnections()
}

// shared is the connection to one address, for all calls.
type shared struct {
	made   chan struct{} // closed once one of the others is set
	conn   *peer.Conn
	failed *peer.ConnectError
	calls  int // that use it, or wait for it; guarded by Client.mu
}

// over reports whether it takes another connection to make a call. Calls that began before may continue: a server, and
// gRPC itself after some 800 million calls, give a connection up in a way that lets them end.
func (s *shared) over() bool {
	select {
	case <-s.made:
		return s.failed != nil || s.conn.GetState() != connectivity.Ready
	default:
		return false
	}
}

// close ends the connection. REQUIRES: made is closed.
func (s *shared) close() {
	if s.conn != nil {
		s.conn.Close()
	}
}

// use returns a connection to addr for one call, whose owner calls end.
func (c *Client) use(ctx context.Context, addr string) (*shared, *peer.ConnectError) {
	c.mu.Lock()
	if c.mu.closed {
		c.mu.Unlock()
		return nil, &peer.ConnectError{Addr: addr, Failure: peer.FailureError, Err: errClosed}
	}
	s := c.mu.conns[addr]
	if s == nil || s.over() {
		switch {
		case s == nil:
		case s.calls > 0:
			c.mu.replaced[s] = true
		default:
			s.close()
		}
		s = &shared{made: make(chan struct{})}
		c.mu.conns[addr] = s
		c.mu.dialling.Go(func() { c.dial(s, addr) })
	}
	s.calls++
	c.mu.Unlock()

	if failed := c.await(ctx, s, addr); failed != nil {
		c.end(s)
		return nil, failed
	}
	return s, nil
}

// await returns nil once a connection is open.
func (c *Client) await(ctx context.Context, s *shared, addr string) *peer.ConnectError {
	select {
	case <-s.made: // Nearly every call finds it open, and needs no timer.
		return s.failed
	default:
	}

	patience, cancel := reach.WithLimit(context.Background(), c.opts.ConnectTimeout, func() time.Duration { return c.opts.Distance(addr).Patience() })
	defer cancel()
	select {
	case <-s.made:
		return s.failed
	case <-patience.Done():
		return &peer.ConnectError{Addr: addr, Failure: peer.FailureTimeout, Err: reach.Worded(context.DeadlineExceeded)}
	case <-ctx.Done():
		return &peer.ConnectError{Addr: addr, Failure: peer.FailureTimeout, Err: context.Cause(ctx)}
	}
}

// end ends the use of a connection by one call. After the last one, a connection that was replaced is closed.
func (c *Client) end(s *shared) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s.calls--; s.calls == 0 && c.mu.replaced[s] {
		delete(c.mu.replaced, s)
		s.close()
	}
}

// dial sets what s is made of. It does not end with the call that needed it first: others wait for it, too.
func (c *Client) dial(s *shared, addr string) {
	defer close(s.made)
	s.conn, s.failed = c.opts.Dialer.Open(c.life, addr)
}

// Do has the member at addr run r, and returns the whole response. Errors: *UnreachedError, if it did not run;
// *LostError, if it may have. Their cause is that of ctx if ctx ended first.
func (c *Client) Do(ctx context.Context, addr string, r *Request) (*Response, error) {
	if err := c.pass(ctx, addr, r); err != nil {
		return nil, err
	}
	out, parts, err := c.forward(ctx, addr, r)
	if err != nil {
		return nil, err
	}
	defer func() { _ = parts.Close() }()
	for {
		part, err := parts.next()
		switch {
		case errors.Is(err, io.EOF):
			return out, nil
		case err != nil:
			return nil, err
		case len(out.Body)+len(part) > maxResponseBytes:
			return nil, tooLarge(addr)
		}
		out.Body = append(out.Body, part...)
	}
}

func tooLarge(addr string) error {
	return &LostError{Addr: addr, Err: fmt.Errorf("more than %d bytes", maxResponseBytes)}
}

// pass waits until the faults of a drill let r go to addr.
func (c *Client) pass(ctx context.Context, addr string, r *Request) error {
	if path, _, _ := strings.Cut(r.URI, "?"); PassesFaults(r.Method, path) {
		return nil
	}
	if failed := c.opts.Dialer.Pass(ctx, peer.Party{Addr: addr}); failed != nil {
		return &UnreachedError{Addr: addr, Err: failed.Err}
	}
	return nil
}

// begin makes a call to addr with start, which sends its first message. The caller ends the use of the connection after the
// call. An error is an *UnreachedError.
func begin[C grpc.ClientStream](ctx context.Context, c *Client, addr string, start func(context.Context, proxypb.RequestsClient) (C, error)) (call C, _ *shared, _ error) {
	for again := false; ; again = true {
		used, failed := c.use(ctx, addr)
		if failed != nil {
			return call, nil, &UnreachedError{Addr: addr, Err: failed.Err}
		}
		conn := used.conn
		call, err := start(c.opts.Dialer.Outgoing(ctx), proxypb.NewRequestsClient(conn))
		if err == nil {
			return call, used, nil
		}
		c.end(used)
		// Nothing was sent. A connection that ended while no call used it is replaced, once.
		if again || ctx.Err() != nil || conn.GetState() == connectivity.Ready {
			return call, nil, &UnreachedError{Addr: addr, Err: why(ctx, conn, nil, err)}
		}
	}
}

// failed returns the error of a call that ended with err before a response: *UnreachedError or *LostError.
func failed(ctx context.Context, addr string, conn *peer.Conn, call grpc.ClientStream, err error) error {
	switch e := conn.Explain(ctx, err, call.Trailer()); e.Failure {
	case peer.FailureRefusal: // its process is about to end, or has just begun
		return &UnreachedError{Addr: addr, Err: reach.As(reach.Refused, e.Refusal.Detail, e)}
	case peer.FailureUnauthenticated: // any failure of TLS is later than the request: the handshake was complete before
		return &UnreachedError{Addr: addr, Err: e.Err}
	}
	return &LostError{Addr: addr, Err: why(ctx, conn, call, err)}
}

// why returns the cause of err, the error of a call; call is nil if there was none.
func why(ctx context.Context, conn *peer.Conn, call grpc.ClientStream, err error) error {
	if at, ok := ctx.Deadline(); ok && !time.Now().Before(at) {
		<-ctx.Done() // gRPC can notice the deadline before the timer of ctx has fired
	}
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case call == nil:
		return conn.Explain(ctx, err, nil).Err
	}
	return conn.Explain(ctx, err, call.Trailer()).Err
}
