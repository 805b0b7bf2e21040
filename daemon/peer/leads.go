package peer

import (
	"context"
	"net"
	"strings"

	"google.golang.org/grpc/metadata"
	grpcpeer "google.golang.org/grpc/peer"

	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/peer/peerpb"
)

// A member that moves to another IP address keeps its name, for which name servers have the former address for a while. A lead is an
// address at which it may be meanwhile: the one from which it calls, or the one at which a third member reaches it. The second kind is for
// two members that have both moved.
//
// Behind NAT or the proxy of a service mesh, a lead is wrong. So a link follows one only after the name has failed, its failure is
// not reported, and no other connection uses it before the handshake has shown the right member.

// reachedHeader is in the response to a handshake. Each value is the id of a member and the IP address at which it is reached.
const reachedHeader = "tidal-reached"

// hostName returns the host of the peer's address; empty: it is an IP address.
func (l *link) hostName() string {
	host, _, err := net.SplitHostPort(l.peer.Addr)
	if err != nil || net.ParseIP(host) != nil {
		return ""
	}
	return host
}

// offerLead gives l an IP address for one attempt.
func (l *link) offerLead(ip string) {
	if l.hostName() != "" && net.ParseIP(ip) != nil {
		l.lead.Store(&ip)
	}
}

// takeLead returns the latest lead that was not followed yet; empty: there is none.
func (l *link) takeLead() string {
	if ip := l.lead.Swap(nil); ip != nil {
		return *ip
	}
	return ""
}

// isAt reports whether the peer responds at a lead. It asks with a probe, because a member of an earlier release that is there instead
// would take a handshake for a new session, and drop the one that it has with this member.
func (l *link) isAt(ip string) bool {
	reply, err := call(l.life, l.net.dialer.at(ip), l.peer.Addr, openTimeout, peerpb.PeerClient.Probe, encodeProbeRequest(ProbeRequest{}))
	if err != nil {
		return false
	}

	found, err := decodeProbeReply(reply)
	return err == nil && found.ID == l.peer.ID && found.Cluster == l.net.opts.Self().Cluster
}

// noteReached records the address of an open session, until the returned function is called.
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

// reachedPeers returns the header that gives a caller leads to the other members.
func (n *Network) reachedPeers() metadata.MD {
	header := metadata.MD{}
	for id, l := range *n.links.Load() {
		if ip := l.reached.Load(); ip != nil {
			header.Append(reachedHeader, id.String()+" "+*ip)
		}
	}
	return header
}

// takeLeads reads the header of reachedPeers.
func (n *Network) takeLeads(header metadata.MD) {
	for _, value := range header.Get(reachedHeader) {
		member, ip, _ := strings.Cut(value, " ")
		id, err := ident.ParseMemberID(member)
		if l := n.link(id); err == nil && l != nil {
			l.offerLead(ip)
		}
	}
}

// callerIP returns the IP address from which a call comes; empty: it has none.
func callerIP(ctx context.Context) string {
	if p, ok := grpcpeer.FromContext(ctx); ok {
		return ipOf(p.Addr)
	}
	return ""
}

func ipOf(addr net.Addr) string {
	ip, _, _ := net.SplitHostPort(addr.String()) // Another kind of address is no lead.
	return ip
}
