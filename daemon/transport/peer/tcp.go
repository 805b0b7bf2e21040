package peer

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/tidaldb/tidal/daemon/base/reach"
)

// lastChance is how long the remaining IP addresses are tried once the member is most likely gone. Waiting
// for the rest of tcpTimeout would only delay the election, and replace a clear error with the caller's
// timeout.
const lastChance = MaxRoundTrip + 100*time.Millisecond

// dial resolves addr's host name, and connects to whichever of its IP addresses accepts first.
func (d *Dialer) dial(ctx context.Context, addr string) (net.Conn, *ConnectError) {
	unresolved := func(err error) *ConnectError {
		return &ConnectError{Addr: addr, Failure: FailureUnresolved, Err: reach.Worded(err)}
	}

	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, unresolved(err)
	}
	ips, denial := d.resolve(ctx, host)
	if len(ips) == 0 {
		return nil, unresolved(denial)
	}

	tcp, failed := d.race(ctx, addr, port, ips, denial != nil)
	if denial != nil && failed != nil && failed.Failure != FailureRefused {
		failed.Failure, failed.Err = FailureUnresolved, reach.Worded(denial)
	}
	return tcp, failed
}

// resolve returns host's IP addresses. Like Resolver.Resolve, it may return stale addresses together with an
// error.
func (d *Dialer) resolve(ctx context.Context, host string) ([]string, error) {
	if net.ParseIP(host) != nil {
		return []string{host}, nil
	}

	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	ips, err := d.opts.Resolve(ctx, host)
	if len(ips) == 0 && err == nil {
		err = errors.New("the name has no address")
	}
	return ips, err
}

// race dials the IP addresses of addr concurrently, and returns the first connection. denied is set if they
// are no longer in DNS.
func (d *Dialer) race(ctx context.Context, addr, port string, ips []string, denied bool) (net.Conn, *ConnectError) {
	latest := d.opts.Paths.latest(addr)
	ips = latest.order(ips)

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	giveUp := time.AfterFunc(resolveTimeout, cancel) // Limits the total time, however many addresses there are.
	defer giveUp.Stop()
	hurry := sync.OnceFunc(func() { giveUp.Reset(lastChance + latest.roundTrip) })
	if denied {
		hurry()
	}

	var roundTrips sync.Map // by IP address
	tcp, winner, errs := reach.Race(ctx, ips, func(ctx context.Context, ip string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, tcpTimeout)
		defer cancel()

		began := time.Now()
		tcp, err := d.opts.Dial(ctx, "tcp", net.JoinHostPort(ip, port))
		roundTrips.Store(ip, time.Since(began))
		if ip == latest.ip && dialFailure(err) == FailureRefused {
			hurry()
		}
		return tcp, err
	})
	if tcp != nil {
		roundTrip, _ := roundTrips.Load(ips[winner])
		d.opts.Paths.connected(addr, ips[winner], roundTrip.(time.Duration))
		return tcp, nil
	}

	// A refused connection only proves that the process is down if it was to the member's last known address,
	// or if every address refused.
	decisive := slices.Index(ips, latest.ip)
	if decisive < 0 {
		decisive = slices.IndexFunc(errs, func(err error) bool { return dialFailure(err) != FailureRefused })
	}
	cause := errs[max(decisive, 0)]
	return nil, &ConnectError{Addr: addr, Failure: dialFailure(cause), Err: reach.Worded(cause), tried: ips}
}

func dialFailure(err error) Failure {
	timeout, ok := errors.AsType[net.Error](err)
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		return FailureRefused
	case ok && timeout.Timeout():
		return FailureTimeout
	}
	return FailureError
}
