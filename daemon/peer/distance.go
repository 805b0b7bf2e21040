package peer

import (
	"time"

	"github.com/tidaldb/tidal/daemon/ident"
)

const (
	// MaxRoundTrip is the longest round trip between members for which the default settings are made.
	MaxRoundTrip = 300 * time.Millisecond

	// requestRoundTrips is how many round trips a request may take. On a new connection it needs four: TCP, TLS, HTTP/2 and the
	// request itself. The others are for a large response or a lost packet.
	requestRoundTrips = 6

	// heardWithin is how recent the last message of a member must be to show that it runs. It sends one every second.
	heardWithin = 1500 * time.Millisecond

	// openingLasts is how long the handshake of TCP says how far a member is: until a request on that connection has had its time.
	openingLasts = requestRoundTrips * MaxRoundTrip
)

// Distance is what is known of the way to a member at this moment. It is zero for a member that is silent, so the limits of time that
// grow with it do not delay the report of a dead member.
type Distance struct {
	RoundTrip time.Duration
	// Heard is set if the streams of Raft work, and messages of the member arrive.
	Heard bool
}

// Patience returns how long a request to the member may take because of the distance alone.
func (d Distance) Patience() time.Duration { return requestRoundTrips * d.RoundTrip }

// Distance returns the distance of the member at addr. Pings measure it, or else the connection that has just been made.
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

// DistanceOf returns the distance of a member as pings measure it.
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
