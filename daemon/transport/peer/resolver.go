package peer

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"
)

const (
	// freshWithin is how long a caller waits for a lookup before using the cached result. A healthy DNS
	// server responds sooner.
	freshWithin = 100 * time.Millisecond
	// maxNames limits the names that a Resolver caches. A cluster has far fewer, but each join request can
	// add one.
	maxNames = 4096
)

// LookupFunc returns the IP addresses of a host name, as net.Resolver.LookupHost does.
type LookupFunc = func(ctx context.Context, host string) ([]string, error)

// Resolver is a caching DNS resolver shared by all of a member's connections. A lookup has its own timeout
// and outlives the caller that started it. While the DNS server is slow or down, callers get the cached
// result (serve-stale, RFC 8767). A stale address is harmless, because every connection verifies the peer's
// identity. It is safe for concurrent use.
type Resolver struct {
	lookup LookupFunc

	ctx     context.Context // cancelled by Close
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu    sync.Mutex
	names map[string]*name
	moved map[string]string // see Move
}

// name is a Resolver's cache entry for one host name. Its fields are guarded by Resolver.mu.
type name struct {
	last    []string // nil if it has never been resolved
	pending *lookup  // nil unless a lookup is running
}

// lookup is one DNS query. Its result is valid once done is closed.
type lookup struct {
	done chan struct{}
	ips  []string
	err  error
}

// NewResolver returns a Resolver that uses lookup, or the system resolver if lookup is nil. The caller must
// close it.
func NewResolver(lookup LookupFunc) *Resolver {
	if lookup == nil {
		lookup = net.DefaultResolver.LookupHost
	}

	ctx, cancel := context.WithCancel(context.Background())
	return &Resolver{lookup: lookup, ctx: ctx, cancel: cancel, names: map[string]*name{}, moved: map[string]string{}}
}

// Close cancels any running lookups and waits for them to return.
func (r *Resolver) Close() {
	r.mu.Lock()
	r.cancel()
	r.mu.Unlock()
	r.running.Wait()
}

// Move overrides DNS so that host resolves to ip. An empty ip removes the override. It can be used as
// Options.OnMoved.
func (r *Resolver) Move(host, ip string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if ip == "" {
		delete(r.moved, host)
	} else {
		r.moved[host] = ip
	}
}

// Resolve returns the IP addresses of host. The caller must not modify them.
//
// If a previously resolved name gets NXDOMAIN, Resolve returns the cached addresses together with that error,
// which the caller should report if none of them works. NXDOMAIN proves little: while the server is failing
// for the search domain, the system falls back to the bare name and reports that it does not exist.
func (r *Resolver) Resolve(ctx context.Context, host string) ([]string, error) {
	r.mu.Lock()
	ip, hasMoved := r.moved[host]
	r.mu.Unlock()
	if hasMoved {
		return []string{ip}, nil
	}

	pending, last, err := r.begin(host)
	if err != nil {
		return nil, err
	}

	var impatient <-chan time.Time
	if last != nil {
		timer := time.NewTimer(freshWithin)
		defer timer.Stop()
		impatient = timer.C
	}

	select {
	case <-pending.done:
		switch {
		case last == nil || pending.err == nil:
			return pending.ips, pending.err
		case isDenial(pending.err):
			return last, pending.err
		}
		return last, nil
	case <-impatient:
		return last, nil
	case <-ctx.Done():
		return nil, &net.DNSError{UnwrapErr: ctx.Err(), Err: "the name server has not responded in time", Name: host, IsTimeout: true}
	}
}

// begin returns the running lookup for host, starting one if necessary, and the cached addresses.
func (r *Resolver) begin(host string) (_ *lookup, last []string, _ error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ctx.Err() != nil {
		return nil, nil, net.ErrClosed
	}

	n := r.names[host]
	if n == nil {
		r.makeRoom()
		n = &name{}
		r.names[host] = n
	}

	if n.pending == nil {
		n.pending = &lookup{done: make(chan struct{})}
		pending := n.pending
		r.running.Go(func() { r.ask(host, n, pending) })
	}
	return n.pending, n.last, nil
}

// makeRoom evicts one name if the cache is full, preferring one without addresses. REQUIRES: r.mu held.
func (r *Resolver) makeRoom() {
	if len(r.names) < maxNames {
		return
	}

	var victim string
	for host, n := range r.names {
		victim = host
		if n.last == nil {
			break
		}
	}
	delete(r.names, victim)
}

func (r *Resolver) ask(host string, n *name, l *lookup) {
	ctx, cancel := context.WithTimeout(r.ctx, resolveTimeout)
	defer cancel()
	l.ips, l.err = r.lookup(ctx, host)

	r.mu.Lock()
	defer r.mu.Unlock()
	if l.err == nil {
		n.last = l.ips
	}
	n.pending = nil
	close(l.done)
}

// isDenial reports whether err means that the name does not exist (NXDOMAIN), as opposed to a server failure.
func isDenial(err error) bool {
	failed, ok := errors.AsType[*net.DNSError](err)
	return ok && failed.IsNotFound
}
