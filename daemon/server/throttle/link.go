package throttle

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// packetBytes is the chunk size on a throttled link, so that a large message trickles through rather than
// stalling.
const packetBytes = 1448

// queuedPackets is the size of a throttled link's send buffer. As with a socket, a write returns once its
// data is buffered.
const queuedPackets = 1024

// DialFunc opens a connection, as net.Dialer.DialContext does.
type DialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

// Dial wraps dial so that its connections' bandwidth is limited. A nil dial uses the real network.
func (t *Throttle) Dial(dial DialFunc) DialFunc {
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return &link{Conn: conn, throttle: t, addr: addr, closed: make(chan struct{})}, nil
	}
}

type link struct {
	net.Conn
	throttle *Throttle
	addr     string

	writing sync.Mutex
	queue   chan []byte // nil until the link is first throttled; then all writes use it, to stay in order

	closing sync.Once
	closed  chan struct{}
}

func (l *link) Read(p []byte) (int, error) {
	if l.isThin() {
		p = p[:min(len(p), packetBytes)]
	}
	n, err := l.Conn.Read(p)
	l.carry(n)
	return n, err
}

func (l *link) Write(p []byte) (written int, _ error) {
	l.writing.Lock()
	defer l.writing.Unlock()
	if l.queue == nil {
		if !l.isThin() {
			return l.Conn.Write(p)
		}
		l.queue = make(chan []byte, queuedPackets)
		go l.send() // exits on Close
	}

	for packet := range slices.Chunk(slices.Clone(p), packetBytes) {
		select {
		case l.queue <- packet:
			written += len(packet)
		case <-l.closed:
			return written, net.ErrClosed
		}
	}
	return written, nil
}

// send writes the queued packets to the connection at the throttled rate.
func (l *link) send() {
	for {
		select {
		case packet := <-l.queue:
			l.carry(len(packet))
			if _, err := l.Conn.Write(packet); err != nil {
				_ = l.Close() // The next read reports the failure.
				return
			}
		case <-l.closed:
			return
		}
	}
}

// Close closes the connection and drops any queued packets, like a TCP reset.
func (l *link) Close() error {
	l.closing.Do(func() { close(l.closed) })
	return l.Conn.Close()
}

func (l *link) isThin() bool { return l.throttle.current().BytesPerSecond[l.addr] > 0 }

// carry sleeps for the time that the link takes to transmit the given number of bytes.
func (l *link) carry(bytes int) {
	l.throttle.wait(func(limits api.Throttle) time.Duration {
		rate := limits.BytesPerSecond[l.addr]
		if rate <= 0 {
			return 0
		}
		return time.Duration(bytes) * time.Second / time.Duration(rate)
	})
}
