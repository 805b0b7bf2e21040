package peer

import (
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

const (
	// MaxRoundTrip is the longest round-trip time between members that the default settings are designed for.
	MaxRoundTrip = 300 * time.Millisecond

	// requestRoundTrips is the number of round trips allowed per request. A new connection needs four: TCP,
	// TLS, HTTP/2 and the request itself. The other two allow for a large response or a lost packet.
	requestRoundTrips = 6

	// heardWithin is how recent a member's last message must be for it to count as running. Members send one
	// every second.
	heardWithin = 1500 * time.Millisecond

	// openingLasts is how long a TCP handshake's round-trip time is used as the estimate: long enough for one
	// request on that connection.
	openingLasts = requestRoundTrips * MaxRoundTrip
)

// Distance is the current estimate of the network latency to a member. It is zero for a silent member, so
// that timeouts that scale with it do not delay the detection of a dead member.
type Distance struct {
	RoundTrip time.Duration
	// Heard is set if the Raft streams work and the member's messages are arriving.
	Heard bool
}

// Patience returns the time to allow a request for network latency alone.
func (d Distance) Patience() time.Duration { return requestRoundTrips * d.RoundTrip }

// Distance returns the latency estimate for the member at addr, from pings or else from a recent TCP
// handshake.
func (n *Network) Distance(addr string) Distance {
	for id, l := range *n.links.Load() {
		if l.peer.Addr != addr && l.peer.Also != addr {
			continue
		}
		if d := n.DistanceOf(id); d.RoundTrip > 0 {
			return d
		}
	}

	latest := n.dialer.opts.Paths.latest(addr)
	if time.Since(latest.at) > openingLasts {
		return Distance{}
	}
	return Distance{RoundTrip: latest.roundTrip}
}

// DistanceOf returns the latency estimate for member id, from pings.
func (n *Network) DistanceOf(id ident.MemberID) Distance {
	p := n.Peer(id)
	if !p.Connected || time.Since(p.LastContact) >= heardWithin {
		return Distance{}
	}

	// A ping counts only if its response arrives before the next one is sent, so a link without a measurement is new or very slow.
	if p.RTT == 0 {
		return Distance{RoundTrip: MaxRoundTrip, Heard: true}
	}
	return Distance{RoundTrip: p.RTT, Heard: true}
}
