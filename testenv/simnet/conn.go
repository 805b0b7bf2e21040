package simnet

import (
	"bytes"
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"
)

// conn is one end of a connection. Writes never block; we rely on HTTP/2 flow control and the callers to
// limit the data in flight.
type conn struct {
	owner         *Process
	peer          *conn
	way           [2]string
	port          [2]string // the key in Network.portCuts
	local, remote net.Addr

	wake     *sync.Cond
	received bytes.Buffer
	closed   bool
	deadline time.Time   // the read deadline
	timer    *time.Timer // wakes the reader at the deadline

	underWay  []packet  // packets in flight to this end, in stream order
	sentUntil time.Time // when the link will have sent everything that this end has written
}

// stalled reports whether delivery is blocked by a partition or a stopped process.
func (c *conn) stalled() bool {
	cut := c.owner.net.cuts[c.way] || c.owner.net.portCuts[c.port]
	return cut || c.owner.stopped() || c.peer.owner.stopped()
}

func (c *conn) Read(p []byte) (int, error) {
	c.wake.L.Lock()
	defer c.wake.L.Unlock()
	for {
		c.receive()
		switch {
		case c.closed:
			return 0, &net.OpError{Op: "read", Net: "tcp", Err: net.ErrClosed}
		case !c.deadline.IsZero() && !time.Now().Before(c.deadline):
			return 0, &net.OpError{Op: "read", Net: "tcp", Err: os.ErrDeadlineExceeded}
		case c.stalled():
		case c.received.Len() > 0:
			return c.received.Read(p)
		case len(c.underWay) > 0:
			arrival := c.wakeAt(c.underWay[0].arrival)
			c.wake.Wait()
			arrival.Stop()
			continue
		case c.peer.closed:
			return 0, io.EOF
		}
		c.wake.Wait()
	}
}

// receive makes newly arrived packets readable. As in TCP, a late packet causes head-of-line blocking.
func (c *conn) receive() {
	for len(c.underWay) > 0 && !time.Now().Before(c.underWay[0].arrival) {
		c.received.Write(c.underWay[0].data)
		c.underWay = c.underWay[1:]
	}
}

// wakeAt wakes the reader at time t.
func (c *conn) wakeAt(t time.Time) *time.Timer {
	return time.AfterFunc(time.Until(t), func() {
		c.wake.L.Lock()
		defer c.wake.L.Unlock()
		c.wake.Broadcast()
	})
}

func (c *conn) Write(p []byte) (int, error) {
	c.wake.L.Lock()
	defer c.wake.L.Unlock()

	peerIsGone := c.peer.closed && !c.stalled()
	if peerIsGone {
		c.provokeReset()
	}

	switch {
	case c.closed:
		return 0, &net.OpError{Op: "write", Net: "tcp", Err: net.ErrClosed}
	case peerIsGone && len(c.underWay) == 0:
		return 0, &net.OpError{Op: "write", Net: "tcp", Err: os.NewSyscallError("write", syscall.EPIPE)}
	case c.owner.paused: // A paused process could not have written this, and it never resumes.
		return len(p), nil
	}

	// If an earlier packet is in flight, the reader already has a timer set.
	if len(c.peer.underWay) == 0 {
		c.peer.wake.Broadcast()
	}

	direction := [2]string{c.owner.machine, c.peer.owner.machine}
	c.owner.net.sent[direction] += len(p)

	link := c.owner.net.links[direction]
	if link == (Link{}) && len(c.peer.underWay) == 0 {
		return c.peer.received.Write(p)
	}
	c.send(link, bytes.Clone(p))
	return len(p), nil
}

// provokeReset drops the packets that cannot arrive before the RST with which a closed peer answers a write. The RST is
// small, so it also passes a link on which the stream is stuck.
func (c *conn) provokeReset() {
	links := c.owner.net.links
	near, far := c.owner.machine, c.peer.owner.machine
	roundTrip := links[[2]string{near, far}].Delay + links[[2]string{far, near}].Delay
	resetAt := time.Now().Add(roundTrip)

	c.receive()
	if late := slices.IndexFunc(c.underWay, func(p packet) bool { return p.arrival.After(resetAt) }); late >= 0 {
		c.underWay = c.underWay[:late]
		c.wake.Broadcast()
	}
}

// send splits data into packets and queues them on link, behind this end's earlier writes.
func (c *conn) send(link Link, data []byte) {
	if now := time.Now(); c.sentUntil.Before(now) {
		c.sentUntil = now
	}
	for part := range slices.Chunk(data, PacketBytes) {
		c.sentUntil = c.sentUntil.Add(link.SendTime(len(part)))
		arrival := c.sentUntil.Add(link.TravelTime(c.owner.net.random))
		if link.Drops(len(part)) {
			arrival = c.sentUntil.Add(never)
		}
		c.peer.underWay = append(c.peer.underWay, packet{part, arrival})
	}
}

func (c *conn) Close() error {
	c.wake.L.Lock()
	defer c.wake.L.Unlock()
	c.close()
	return nil
}

func (c *conn) close() {
	c.closed = true
	delete(c.owner.net.conns, c)
	c.wake.Broadcast()
	c.peer.wake.Broadcast()
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.wake.L.Lock()
	defer c.wake.L.Unlock()
	if c.timer != nil {
		c.timer.Stop()
	}
	c.deadline = t
	c.wake.Broadcast()
	if t.After(time.Now()) {
		c.timer = c.wakeAt(t)
	}
	return nil
}

func (c *conn) SetDeadline(t time.Time) error    { return c.SetReadDeadline(t) }
func (c *conn) SetWriteDeadline(time.Time) error { return nil }
func (c *conn) LocalAddr() net.Addr              { return c.local }
func (c *conn) RemoteAddr() net.Addr             { return c.remote }
