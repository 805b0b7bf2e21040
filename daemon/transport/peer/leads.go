package peer

import (
	"context"
	"net"
	"strings"

	"google.golang.org/grpc/metadata"
	grpcpeer "google.golang.org/grpc/peer"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/transport/peer/peerpb"
)

// When a member moves to a new IP address, DNS keeps returning the old one for a while. A lead is a hint
// about its new address: either the address that it connects from, or the address at which a third member
// reaches it. The second kind helps when both ends have moved.
//
// Behind NAT or a service mesh proxy, leads are wrong. A link therefore only tries a lead after the host name
// has failed, and does not report the lead's failure. Other connections only use it once a handshake has
// confirmed the member's identity.

// reachedHeader is the handshake response header that carries leads. Each value is a member id and the IP
// address at which the responder reaches that member, separated by a space.
const reachedHeader = "tidal-reached"

// hostName returns the host name in the peer's address, or "" if it is an IP address.
func (l *link) hostName() string {
	host, _, err := net.SplitHostPort(l.peer.Addr)
	if err != nil || net.ParseIP(host) != nil {
		return ""
	}
	return host
}

// offerLead suggests ip as the peer's new address, to be tried once. It does nothing unless the peer is
// configured by host name.
func (l *link) offerLead(ip string) {
	if l.hostName() != "" && net.ParseIP(ip) != nil {
		l.lead.Store(&ip)
	}
}

// takeLead returns the latest untried lead, or "" if there is none.
func (l *link) takeLead() string {
	if ip := l.lead.Swap(nil); ip != nil {
		return *ip
	}
	return ""
}

// isAt reports whether the peer responds at ip. It uses a probe rather than a handshake: if a different
// member running an earlier release were at that address, a handshake would make it drop its existing session
// with this member.
func (l *link) isAt(ip string) bool {
	reply, err := call(l.life, l.net.dialer.at(ip), l.peer.Addr, openTimeout, peerpb.PeerClient.Probe, encodeProbeRequest(ProbeRequest{}))
	if err != nil {
		return false
	}

	found, err := decodeProbeReply(reply)
	return err == nil && found.ID == l.peer.ID && found.Cluster == l.net.opts.Self().Cluster
}

// noteReached publishes c's remote IP address as a lead for other members. If c was itself found through a
// lead, it also reports the move to Options.OnMoved. Call end when the session closes to undo both.
func (l *link) noteReached(c *Conn, byLead bool) (end func()) {
	host, ip := l.hostName(), ipOf(c.tcp.RemoteAddr())
	if host == "" || c.addr != l.peer.Addr {
		return func() {}
	}

	l.reached.Store(&ip)
	if byLead {
		l.net.opts.OnMoved(host, ip)
	}
	return func() {
		l.reached.Store(nil)
		if byLead {
			l.net.opts.OnMoved(host, "")
		}
	}
}

// reachedPeers builds the reachedHeader metadata, which lists the IP addresses at which this member currently
// reaches its peers.
func (n *Network) reachedPeers() metadata.MD {
	header := metadata.MD{}
	for id, l := range *n.links.Load() {
		if ip := l.reached.Load(); ip != nil {
			header.Append(reachedHeader, id.String()+" "+*ip)
		}
	}
	return header
}

// takeLeads extracts leads from a header built by reachedPeers.
func (n *Network) takeLeads(header metadata.MD) {
	for _, value := range header.Get(reachedHeader) {
		member, ip, _ := strings.Cut(value, " ")
		id, err := ident.ParseMemberID(member)
		if l := n.link(id); err == nil && l != nil {
			l.offerLead(ip)
		}
	}
}

// callerIP returns the caller's IP address, or "" if it has none.
func callerIP(ctx context.Context) string {
	if p, ok := grpcpeer.FromContext(ctx); ok {
		return ipOf(p.Addr)
	}
	return ""
}

func ipOf(addr net.Addr) string {
	ip, _, _ := net.SplitHostPort(addr.String()) // Other address types yield no lead.
	return ip
}
