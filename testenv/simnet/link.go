package simnet

import (
	"math/rand/v2"
	"time"
)

const (
	// PacketBytes is the maximum payload size of a packet.
	PacketBytes = 1448

	// retransmitTime is what Linux adds to the round trip for its retransmission timeout, which doubles with each further loss of the
	// same packet.
	retransmitTime = 200 * time.Millisecond

	// never is the latency given to a packet that is too large for its link.
	never = 1000 * time.Hour
)

// Link is the quality of the path from one machine to another. The zero Link delivers everything at once.
type Link struct {
	// Delay is the one-way latency.
	Delay time.Duration
	// BytesPerSecond limits each connection separately, so a small request does not queue behind a stream. 0 is no limit.
	BytesPerSecond int
	// Loss is the fraction of packets that must be retransmitted. It must be less than 1.
	Loss float64
	// LosesOnce makes every retransmission arrive, so that the delay of a packet is bounded.
	LosesOnce bool
	// LargestPacket is the size above which packets are dropped without a notice, as on a path with a wrong MTU. Such a packet
	// holds back the rest of its stream until the link is repaired. 0 is no limit.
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

// SetLink sets the quality of everything that the machine from sends to the machine to, on connections that either has dialled.
// Packets that are under way arrive at once, because a repaired link does not keep the backlog of a thin one.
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
