package peer

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"
)

const (
	// freshWithin is how long a caller waits for a look-up before it takes the last answer. A name server that is well responds sooner.
	freshWithin = 100 * time.Millisecond
	// maxNames bounds the names that a Resolver remembers. A cluster has far fewer, but members that ask to join bring their own.
	maxNames = 4096
)

// LookupFunc returns the IP addresses of a host name, as net.Resolver.LookupHost does.
type LookupFunc = func(ctx context.Context, host string) ([]string, error)

// Resolver gives all connections of a member the same patience for a look-up, whatever their own time limits are. A look-up outlasts the
// caller that has begun it, and later callers get its answer while the name server is slow or silent ("serve-stale", RFC 8767). An address
// that is out of date does no harm, because every connection checks who responds. It is safe for concurrent use.
type Resolver struct {
	lookup LookupFunc

	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu    sync.Mutex
	names map[string]*name
	moved map[string]string // see Move
}

// name is what a Resolver knows of a host name. Its fields are guarded by Resolver.mu.
type name struct {
	last    []string // nil: it was never resolved
	pending *lookup  // nil: none is running
}

// lookup is one question to the name server. Its result is set once done is closed.
type lookup struct {
	done chan struct{}
	ips  []string
	err  error
}

// NewResolver returns a resolver that asks lookup; nil: the system. Its owner closes it.
func NewResolver(lookup LookupFunc) *Resolver {
	if lookup == nil {
		lookup = net.DefaultResolver.LookupHost
	}

	ctx, cancel := context.WithCancel(context.Background())
	return &Resolver{lookup: lookup, ctx: ctx, cancel: cancel, names: map[string]*name{}, moved: map[string]string{}}
}

// Close ends the look-ups that are running, and waits for them.
func (r *Resolver) Close() {
	r.mu.Lock()
	r.cancel()
	r.mu.Unlock()
	r.running.Wait()
}

// Move makes ip the address of host, whatever the name server says. An empty one ends that. It suits Options.OnMoved.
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
// If the name server denies a name that it has had, Resolve returns the last addresses together with that error, which is the reason to
// report if none of them works. A denial proves little: while the server fails for the search domain, the system goes on to the bare
// name, and reports that this does not exist.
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

// begin returns the look-up of host that is running, which it starts if there is none, and the last answer.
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

// makeRoom forgets one name if there are too many, and prefers one that has no address. REQUIRES: r.mu held.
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

// isDenial reports whether a name server has said that a name does not exist, and has not just failed.
func isDenial(err error) bool {
	failed, ok := errors.AsType[*net.DNSError](err)
	return ok && failed.IsNotFound
}
