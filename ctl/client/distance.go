package client

import (
	"context"
	"net"
	"net/http/httptrace"
	"net/netip"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/base/reach"
)

// openingRoundTrips is how many round trips a new connection may add to a request: TCP, TLS, the check of an advertised address, and
// about one more for an IP address that drops packets.
const openingRoundTrips = 4

// opening measures connection setup time, so that it does not count against a member's timeout. Only distant
// members get extra time: a dead member never accepts the connection, and a nearby one accepts immediately.
type opening struct {
	mu        sync.Mutex
	began     map[string]time.Time // by address
	roundTrip time.Duration        // the longest
}

// watchOpening returns a context whose requests report their new connections.
func watchOpening(ctx context.Context) (context.Context, *opening) {
	o := &opening{}
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{ConnectStart: o.start, ConnectDone: o.done}), o
}

func (o *opening) start(_, address string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.began == nil {
		o.began = map[string]time.Time{}
	}
	o.began[address] = time.Now()
}

func (o *opening) done(_, address string, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if began, ok := o.began[address]; ok && err == nil {
		o.roundTrip = max(o.roundTrip, time.Since(began))
	}
}

// beyond returns a function that computes limit plus the current allowance for connection setup.
func (o *opening) beyond(limit time.Duration) func() time.Duration {
	return func() time.Duration {
		o.mu.Lock()
		defer o.mu.Unlock()
		return limit + openingRoundTrips*o.roundTrip
	}
}

// after calls expire once limit has elapsed, not counting connection setup.
func (o *opening) after(limit time.Duration, expire func()) (stop func()) {
	return reach.AfterLimit(limit, o.beyond(limit), expire)
}

// memberDeadlineKey is the context key for a member's response deadline.
type memberDeadlineKey struct{}

// forMember returns a context that times out after limit, not counting connection setup.
func forMember(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	until := time.Now().Add(limit)
	if earlier, ends := memberDeadline(ctx); !ends || until.Before(earlier) {
		ctx = context.WithValue(ctx, memberDeadlineKey{}, until)
	}

	ctx, o := watchOpening(ctx)
	return reach.WithLimit(ctx, limit, o.beyond(limit))
}

// forEndpoint is forMember with EndpointTimeout, within the timeout of the client.
func (c *Client) forEndpoint(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancelAll := context.WithTimeout(ctx, c.timeout)
	ctx, cancel := forMember(ctx, EndpointTimeout)
	return ctx, func() {
		cancel()
		cancelAll()
	}
}

// memberDeadline returns the time by which a member has to respond to a request with ctx, if there is one.
func memberDeadline(ctx context.Context) (time.Time, bool) {
	until, ends := ctx.Deadline()
	if own, ok := ctx.Value(memberDeadlineKey{}).(time.Time); ok && (!ends || own.Before(until)) {
		return own, true
	}
	return until, ends
}

// dialer races all of a host's IP addresses and uses the first that connects. net.Dialer only races IPv6
// against IPv4, and could spend the whole timeout on the first address in a family.
type dialer struct {
	lookup  func(ctx context.Context, host string) ([]string, error)
	connect func(ctx context.Context, network, address string) (net.Conn, error)
}

func systemDialer() dialer {
	return dialer{lookup: net.DefaultResolver.LookupHost, connect: new(net.Dialer).DialContext}
}

// dial is net.Dialer.DialContext with the timeout EndpointTimeout.
func (d dialer) dial(ctx context.Context, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, EndpointTimeout)
	defer cancel()

	host, port, err := net.SplitHostPort(address)
	_, notIP := netip.ParseAddr(host)
	if err != nil || host == "" || notIP == nil {
		return d.connect(ctx, network, address)
	}

	ips, err := d.lookup(ctx, host)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	if len(ips) == 0 {
		return d.connect(ctx, network, address) // Let the standard dialer report the error.
	}

	conn, _, errs := reach.Race(ctx, ips, func(ctx context.Context, ip string) (net.Conn, error) {
		return d.connect(ctx, network, net.JoinHostPort(ip, port))
	})
	if conn == nil {
		return nil, errs[0]
	}
	return conn, nil
}
