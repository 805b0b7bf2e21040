// Package simnet is an in-memory TCP network for running complete members under testing/synctest's fake
// clock.
//
// As with a stateful firewall, a connection belongs to the direction in which it was dialled. While that
// direction is cut, dials hang and no data arrives at either end. Data sent in the meantime is delivered
// after the cut heals, as if retransmitted. A [Link] adds latency, a bandwidth limit, packet loss or an MTU
// black hole between two machines.
package simnet

import (
	"context"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"
)

// DeadHost is a black-holed IP address. Dials to it hang.
const DeadHost = "2001:db8::dead"

// dialTime is added to every dial's round trip, so that a tight redial loop still advances the fake clock.
const dialTime = time.Millisecond

// Network connects processes. Its methods are safe for concurrent use.
type Network struct {
	mu        sync.Mutex // guards everything in this package
	listeners map[string]*listener
	conns     map[*conn]bool
	cuts      map[[2]string]bool // keyed by {dialler, listener}
	closed    map[[2]string]bool // likewise; only new connections get no response
	portCuts  map[[2]string]bool // keyed by {dialler, listening address}
	links     map[[2]string]Link // keyed by {sender, receiver}
	sent      map[[2]string]int  // byte counts, keyed by {sender, receiver}
	random    *rand.Rand         // decides which packets are lost
	machines  map[string]string  // by address
	changed   chan struct{}      // closed and replaced when a cut or a process has changed
}

// New returns an empty network.
func New() *Network {
	return &Network{
		listeners: map[string]*listener{}, conns: map[*conn]bool{}, cuts: map[[2]string]bool{}, machines: map[string]string{},
		closed: map[[2]string]bool{}, links: map[[2]string]Link{}, random: rand.New(rand.NewPCG(1, 1)), changed: make(chan struct{}),
		sent: map[[2]string]int{}, portCuts: map[[2]string]bool{},
	}
}

// SetCut blocks or unblocks all connections dialled from one machine to another, including established ones.
func (n *Network) SetCut(from, to string, cut bool) {
	n.change(func() { n.cuts[[2]string{from, to}] = cut })
}

// SetPortCut is like SetCut, but only affects the connections to one listening address.
func (n *Network) SetPortCut(from, addr string, cut bool) {
	n.change(func() { n.portCuts[[2]string{from, addr}] = cut })
}

// SetClosed starts or stops blackholing new connections from one machine to another. Established connections
// keep working, as they do when a firewall rule is added.
func (n *Network) SetClosed(from, to string, closed bool) {
	n.change(func() { n.closed[[2]string{from, to}] = closed })
}

// change calls do under the lock, and wakes all blocked dials and reads.
func (n *Network) change(do func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	do()
	close(n.changed)
	n.changed = make(chan struct{})
	for c := range n.conns {
		c.wake.Broadcast()
	}
}

// Process owns a simulated process's sockets.
type Process struct {
	net          *Network
	machine      string
	paused, dead bool
	suspended    bool
}

// Process returns a new process on a machine.
func (n *Network) Process(machine string) *Process { return &Process{net: n, machine: machine} }

// Pause permanently stops the process from sending and receiving. As with SIGSTOP, its listeners still accept
// connections.
func (p *Process) Pause() { p.net.change(func() { p.paused = true }) }

// SetSuspended suspends or resumes the process's traffic. Unlike Pause, it loses no data.
func (p *Process) SetSuspended(suspended bool) { p.net.change(func() { p.suspended = suspended }) }

// stopped reports whether the process is alive but paused or suspended.
func (p *Process) stopped() bool { return (p.paused || p.suspended) && !p.dead }

// Kill closes all of the process's sockets, and makes its later dials fail.
func (p *Process) Kill() {
	p.net.change(func() {
		p.dead = true
		for _, l := range p.net.listeners {
			if l.owner == p {
				l.close()
			}
		}
		for c := range p.net.conns {
			if c.owner == p {
				c.close()
			}
		}
	})
}

// Listen listens on addr, which must have the form IP:PORT.
func (p *Process) Listen(addr string) (net.Listener, error) {
	at, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, err
	}
	n := p.net
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.listeners[addr] != nil {
		return nil, &net.OpError{Op: "listen", Net: "tcp", Err: syscall.EADDRINUSE}
	}
	l := &listener{owner: p, addr: net.TCPAddrFromAddrPort(at), wake: sync.NewCond(&n.mu)}
	n.listeners[addr], n.machines[addr] = l, p.machine
	return l, nil
}

// Dial connects to addr. It returns the same errors as net.Dialer.
func (p *Process) Dial(ctx context.Context, _, addr string) (net.Conn, error) {
	n := p.net
	fail := func(err error) (net.Conn, error) { return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err} }
	if !p.travel(ctx, addr) {
		return fail(ctx.Err())
	}

	host, _, _ := net.SplitHostPort(addr) // No listener has an invalid address.
	for {
		n.mu.Lock()
		changed, dead := n.changed, p.dead
		way := [2]string{p.machine, n.machines[addr]}
		cut := n.cuts[way] || n.portCuts[[2]string{p.machine, addr}]
		blocked := p.stopped() || cut || n.closed[way] || host == DeadHost
		var c *conn
		if l := n.listeners[addr]; l != nil && !blocked && !dead {
			c = l.connect(p)
		}
		n.mu.Unlock()
		switch {
		case c != nil:
			return c, nil
		case dead:
			return fail(net.ErrClosed)
		case !blocked:
			return fail(os.NewSyscallError("connect", syscall.ECONNREFUSED))
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fail(ctx.Err())
		}
	}
}

// travel waits one round trip for the TCP handshake. It returns false if ctx is done first.
func (p *Process) travel(ctx context.Context, addr string) bool {
	n := p.net
	n.mu.Lock()
	other := n.machines[addr]
	roundTrip := n.links[[2]string{p.machine, other}].Delay + n.links[[2]string{other, p.machine}].Delay
	n.mu.Unlock()

	select {
	case <-time.After(dialTime + roundTrip):
		return true
	case <-ctx.Done():
		return false
	}
}

type listener struct {
	owner   *Process
	addr    *net.TCPAddr
	wake    *sync.Cond
	backlog []*conn
	closed  bool
}

// connect returns the dialler's end of a new connection.
func (l *listener) connect(from *Process) *conn {
	n := l.owner.net
	way, near := [2]string{from.machine, l.owner.machine}, &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 49152}
	port := [2]string{from.machine, l.addr.String()}
	client := &conn{owner: from, way: way, port: port, local: near, remote: l.addr, wake: sync.NewCond(&n.mu)}
	server := &conn{owner: l.owner, way: way, port: port, local: l.addr, remote: near, wake: sync.NewCond(&n.mu), peer: client}
	client.peer = server
	n.conns[client], n.conns[server] = true, true
	l.backlog = append(l.backlog, server)
	l.wake.Broadcast()
	return client
}

func (l *listener) Accept() (net.Conn, error) {
	l.wake.L.Lock()
	defer l.wake.L.Unlock()
	for len(l.backlog) == 0 && !l.closed {
		l.wake.Wait()
	}
	if l.closed {
		return nil, &net.OpError{Op: "accept", Net: "tcp", Err: net.ErrClosed}
	}
	c := l.backlog[0]
	l.backlog = l.backlog[1:]
	return c, nil
}

func (l *listener) Close() error {
	l.wake.L.Lock()
	defer l.wake.L.Unlock()
	l.close()
	return nil
}

func (l *listener) close() {
	if l.closed {
		return
	}
	l.closed = true
	delete(l.owner.net.listeners, l.addr.String())
	for _, c := range l.backlog {
		c.close()
	}
	l.wake.Broadcast()
}

func (l *listener) Addr() net.Addr { return l.addr }
