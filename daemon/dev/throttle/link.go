package throttle

import (
	"context"
	"net"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// packetBytes is how much a thin link carries at once, so that a large message trickles and does not stall.
const packetBytes = 1448

// DialFunc opens a connection, as net.Dialer.DialContext does.
type DialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

// Dial returns dial with limits on the bandwidth of its connections. nil stands for the real network.
func (t *Throttle) Dial(dial DialFunc) DialFunc {
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return &link{conn, t, addr}, nil
	}
}

type link struct {
	net.Conn
	throttle *Throttle
	addr     string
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
	if !l.isThin() {
		return l.Conn.Write(p)
	}

	for packet := range slices.Chunk(p, packetBytes) {
		l.carry(len(packet))
		n, err := l.Conn.Write(packet)
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

func (l *link) isThin() bool { return l.throttle.current().BytesPerSecond[l.addr] > 0 }

// carry waits for as long as so many bytes occupy the link.
func (l *link) carry(bytes int) {
	l.throttle.wait(func(limits api.Throttle) time.Duration {
		rate := limits.BytesPerSecond[l.addr]
		if rate <= 0 {
			return 0
		}
		return time.Duration(bytes) * time.Second / time.Duration(rate)
	})
}
