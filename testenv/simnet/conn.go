package simnet

import (
	"bytes"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// conn is one end of a connection. A write never blocks: HTTP/2 and the callers bound what is under way.
type conn struct {
	owner         *Process
	peer          *conn
	way           [2]string
	local, remote net.Addr

	wake     *sync.Cond
	received bytes.Buffer
	closed   bool
	deadline time.Time   // of reads
	timer    *time.Timer // wakes the reader at the deadline
}

// stalled reports whether nothing arrives.
func (c *conn) stalled() bool {
	return c.owner.net.cuts[c.way] || c.owner.paused || c.peer.owner.paused && !c.peer.owner.dead
}

func (c *conn) Read(p []byte) (int, error) {
	c.wake.L.Lock()
	defer c.wake.L.Unlock()
	for {
		switch {
		case c.closed:
			return 0, &net.OpError{Op: "read", Net: "tcp", Err: net.ErrClosed}
		case !c.deadline.IsZero() && !time.Now().Before(c.deadline):
			return 0, &net.OpError{Op: "read", Net: "tcp", Err: os.ErrDeadlineExceeded}
		case c.stalled():
		case c.received.Len() > 0:
			return c.received.Read(p)
		case c.peer.closed:
			return 0, io.EOF
		}
		c.wake.Wait()
	}
}

func (c *conn) Write(p []byte) (int, error) {
	c.wake.L.Lock()
	defer c.wake.L.Unlock()
	switch {
	case c.closed:
		return 0, &net.OpError{Op: "write", Net: "tcp", Err: net.ErrClosed}
	case c.peer.closed && !c.stalled():
		return 0, &net.OpError{Op: "write", Net: "tcp", Err: os.NewSyscallError("write", syscall.EPIPE)}
	case c.owner.paused: // It would not have run, and it is killed before it runs again.
		return len(p), nil
	}
	c.peer.wake.Broadcast()
	return c.peer.received.Write(p)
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
	if left := time.Until(t); !t.IsZero() && left > 0 {
		c.timer = time.AfterFunc(left, func() {
			c.wake.L.Lock()
			defer c.wake.L.Unlock()
			c.wake.Broadcast()
		})
	}
	return nil
}

func (c *conn) SetDeadline(t time.Time) error    { return c.SetReadDeadline(t) }
func (c *conn) SetWriteDeadline(time.Time) error { return nil }
func (c *conn) LocalAddr() net.Addr              { return c.local }
func (c *conn) RemoteAddr() net.Addr             { return c.remote }
