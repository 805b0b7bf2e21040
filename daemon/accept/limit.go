package accept

import (
	"container/list"
	"net"
	"net/http"
	"sync"
	"time"
)

// evictAfter is how long a connection must have been idle before a new one may take its place. A client that has just had its response is
// likely to be sending its next request, and could not tell whether that has run.
const evictAfter = time.Second

// Limit returns ln with at most most connections at a time, so that the process keeps the descriptors that its log and its state need. At the
// limit, a new connection takes the place of the one that has been idle for longest, as far as TrackIdle reports any. Otherwise it is closed at
// once, so that its client learns of it.
func Limit(ln net.Listener, most int, m Metrics) net.Listener { return newLimited(ln, most, m) }

func newLimited(ln net.Listener, most int, m Metrics) *limited {
	return &limited{Listener: ln, slots: make(chan struct{}, most), Metrics: m}
}

// limited is a listener with a bound.
type limited struct {
	net.Listener
	slots chan struct{} // one for each connection that is open
	Metrics

	mu   sync.Mutex
	idle list.List // of *limitedConn, the one that has been idle for longest first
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

// evict closes the connection that has been idle for longest, if that is long enough.
func (l *limited) evict() {
	if oldest := l.evictable(); oldest != nil {
		l.Evicted.Inc()
		_ = oldest.Close() // Its server notices, and closes it too.
	}
}

// evictable returns the connection whose place a new one may take, or nil.
func (l *limited) evictable() *limitedConn {
	l.mu.Lock()
	defer l.mu.Unlock()

	front := l.idle.Front()
	if front == nil {
		return nil
	}

	oldest, _ := front.Value.(*limitedConn) // The list has nothing else.
	if time.Since(oldest.idleSince) < evictAfter {
		return nil
	}
	return oldest
}

// full reports whether a new connection would be refused.
func (l *limited) full() bool { return len(l.slots) == cap(l.slots) && l.evictable() == nil }

// limitedConn gives its slot back when it is closed.
type limitedConn struct {
	net.Conn
	listener *limited

	// These are guarded by the mutex of the listener.
	place     *list.Element // among the idle ones; nil: it is not idle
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

// TrackIdle is the ConnState of a server whose listener is from Listen. It reports the connections that wait for a further request.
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
