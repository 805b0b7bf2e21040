package accept

import (
	"container/list"
	"net"
	"net/http"
	"sync"
	"time"
)

// evictAfter is how long a connection must be idle before it can be evicted. A client that has just received
// a response is probably sending its next request, and could not tell whether that request was executed.
const evictAfter = time.Second

// Limit wraps ln to cap the number of open connections at most, so that enough file descriptors remain for
// the log and the state store. At the limit, a new connection evicts the longest-idle one (see TrackIdle). If
// none can be evicted, the new connection is closed immediately, so that its client fails fast.
func Limit(ln net.Listener, most int, m Metrics) net.Listener { return newLimited(ln, most, m) }

func newLimited(ln net.Listener, most int, m Metrics) *limited {
	return &limited{Listener: ln, slots: make(chan struct{}, most), Metrics: m}
}

// limited is a listener with a connection limit.
type limited struct {
	net.Listener
	slots chan struct{} // semaphore that counts open connections
	Metrics

	mu   sync.Mutex
	idle list.List // idle *limitedConn values, longest idle first
}

func (l *limited) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if len(l.slots) == cap(l.slots) {
			l.evict()
		}

		select {
		case l.slots <- struct{}{}:
			l.Open.Inc()
			return &limitedConn{Conn: c, listener: l}, nil
		default:
			l.Refused.Inc()
			_ = c.Close() // Nothing has been read or written.
		}
	}
}

// evict closes the longest-idle connection, provided that it has been idle for at least evictAfter.
func (l *limited) evict() {
	if oldest := l.evictable(); oldest != nil {
		l.Evicted.Inc()
		_ = oldest.Close() // Its server notices, and closes it too.
	}
}

// evictable returns the next connection to evict, or nil if none has been idle long enough.
func (l *limited) evictable() *limitedConn {
	l.mu.Lock()
	defer l.mu.Unlock()

	front := l.idle.Front()
	if front == nil {
		return nil
	}

	oldest, _ := front.Value.(*limitedConn) // The list holds no other type.
	if time.Since(oldest.idleSince) < evictAfter {
		return nil
	}
	return oldest
}

// full reports whether a new connection would be refused.
func (l *limited) full() bool { return len(l.slots) == cap(l.slots) && l.evictable() == nil }

// limitedConn is a connection that releases its slot when it is closed.
type limitedConn struct {
	net.Conn
	listener *limited

	// These fields are guarded by listener.mu.
	place     *list.Element // element in listener.idle, or nil if not idle
	idleSince time.Time
	closed    bool
}

func (c *limitedConn) setIdle(idle bool) {
	l := c.listener
	l.mu.Lock()
	defer l.mu.Unlock()

	if c.place != nil {
		l.idle.Remove(c.place)
		c.place = nil
	}
	if idle && !c.closed {
		c.place = l.idle.PushBack(c)
		c.idleSince = time.Now()
	}
}

func (c *limitedConn) Close() error {
	l := c.listener
	l.mu.Lock()
	first := !c.closed
	c.closed = true
	l.mu.Unlock()

	err := c.Conn.Close()
	if first {
		c.setIdle(false)
		<-l.slots
		l.Open.Dec()
	}
	return err
}

// TrackIdle is an http.Server.ConnState hook for listeners created by Listen. It marks idle keep-alive
// connections as candidates for eviction.
func TrackIdle(c net.Conn, state http.ConnState) {
	var below net.Conn
	switch c := c.(type) {
	case *plainConn:
		below = c.Conn
	case *secureConn:
		below = c.tls.NetConn()
	}

	if limited, ok := below.(*limitedConn); ok {
		limited.setIdle(state == http.StateIdle)
	}
}
