package simnet

import (
	"math/rand/v2"
	"time"
)

const (
	// PacketBytes is the maximum payload size of a packet.
	PacketBytes = 1448

	// retransmitTime is added to the round-trip time to get the retransmission timeout, as on Linux. The
	// timeout doubles each time that the same packet is lost.
	retransmitTime = 200 * time.Millisecond

	// never is the latency given to a packet that is too large for its link.
	never = 1000 * time.Hour
)

// Link describes the network conditions from one machine to another. The zero Link delivers everything
// instantly.
type Link struct {
	// Delay is the one-way latency.
	Delay time.Duration
	// BytesPerSecond limits each connection separately, so a small request does not queue behind a stream. 0 is no limit.
	BytesPerSecond int
	// Loss is the fraction of packets that must be retransmitted. It must be less than 1.
	Loss float64
	// LosesOnce guarantees that retransmissions arrive, which bounds each packet's delay.
	LosesOnce bool
	// LargestPacket is the size above which packets are silently dropped, as in an MTU black hole. A dropped
	// packet blocks the rest of its stream until the link is repaired. 0 means no limit.
	LargestPacket int
}

// Drops reports whether the link always drops packets of the given size.
func (l Link) Drops(bytes int) bool { return l.LargestPacket > 0 && bytes > l.LargestPacket }

// SendTime returns how long a packet occupies its connection.
func (l Link) SendTime(bytes int) time.Duration {
	if l.BytesPerSecond == 0 {
		return 0
	}
	return time.Duration(bytes) * time.Second / time.Duration(l.BytesPerSecond)
}

// TravelTime returns a random delivery time for a packet, including retransmissions.
func (l Link) TravelTime(random *rand.Rand) time.Duration {
	travel := l.Delay
	for timeout := retransmitTime + 2*l.Delay; random.Float64() < l.Loss; timeout *= 2 {
		travel += timeout
		if l.LosesOnce {
			break
		}
	}
	return travel
}

// Sent returns the number of bytes that one machine has sent to another so far, on all connections.
func (n *Network) Sent(from, to string) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.sent[[2]string{from, to}]
}

// SetLink sets the conditions for traffic from one machine to another, regardless of which one dialled.
// Packets in flight are delivered immediately, so that a repaired link does not inherit a slow link's
// backlog.
func (n *Network) SetLink(from, to string, link Link) {
	n.change(func() {
		n.links[[2]string{from, to}] = link
		for c := range n.conns {
			if c.peer.owner.machine != from || c.owner.machine != to {
				continue
			}
			c.peer.sentUntil = time.Time{}
			for i := range c.underWay {
				c.underWay[i].arrival = time.Time{}
			}
		}
	})
}

// packet is a piece of a stream in transit.
type packet struct {
	data    []byte
	arrival time.Time
}
