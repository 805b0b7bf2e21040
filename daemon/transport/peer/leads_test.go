package peer

import (
	"context"
	"net"
	"slices"
	"testing"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/ports"
)

// startMoved starts a member on a loopback address of its own, from which it also calls. Its name server has an address at which
// nobody listens for all names but "stays".
func startMoved(t *testing.T, id ident.MemberID, ip, port string) (*member, *Resolver) {
	resolver := NewResolver(func(_ context.Context, host string) ([]string, error) {
		if host == "stays" {
			return []string{"127.0.0.1"}, nil
		}
		return []string{"127.0.0.99"}, nil
	})
	t.Cleanup(resolver.Close)

	m := startMember(t, id, net.JoinHostPort(ip, port), func(o *Options) {
		o.Resolve, o.OnMoved = resolver.Resolve, resolver.Move
		o.Dial = (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(ip)}}).DialContext
	})
	peers := []Peer{{ID: 1, Addr: "stays:" + port}, {ID: 2, Addr: "two:" + port}, {ID: 3, Addr: "three:" + port}}
	m.SetPeers(slices.DeleteFunc(peers, func(p Peer) bool { return p.ID == id }))
	return m, resolver
}

func TestLeads_ReachMembersWhoseNamesAreStale(t *testing.T) {
	testenv.NeedsLinux(t, "loopback addresses beside 127.0.0.1")
	_, port, _ := net.SplitHostPort(ports.Addr(t))
	first, resolver := startMoved(t, 1, "127.0.0.1", port)

	second, _ := startMoved(t, 2, "127.0.0.2", port)
	first.awaitConnected(t, 2)
	if ips, err := resolver.Resolve(t.Context(), "two"); err != nil || !slices.Equal(ips, []string{"127.0.0.2"}) {
		t.Errorf("other connections to the member get %v, %v", ips, err)
	}

	// Neither of these two can call the other by its name.
	third, _ := startMoved(t, 3, "127.0.0.3", port)
	third.awaitConnected(t, 2)
	second.awaitConnected(t, 3)

	second.stop()
	first.awaitStatus(t, "the loss of member 2", func(s PeerStatus) bool { return s.ID == 2 && s.Failure == FailureRefused })
	if ips, err := resolver.Resolve(t.Context(), "two"); err != nil || !slices.Equal(ips, []string{"127.0.0.99"}) {
		t.Errorf("after the member has stopped, its name has %v, %v", ips, err)
	}
}

// Behind NAT, a call seems to come from the address of another member.
func TestLeads_OpenNoSessionWithAnotherMember(t *testing.T) {
	testenv.NeedsLinux(t, "loopback addresses beside 127.0.0.1")
	_, port, _ := net.SplitHostPort(ports.Addr(t))
	first, _ := startMoved(t, 1, "127.0.0.1", port)
	second, _ := startMoved(t, 2, "127.0.0.2", port)
	second.awaitConnected(t, 1)
	for len(first.hellos) > 0 {
		<-first.hellos
	}

	// A link of its own, so that no other goroutine takes the lead.
	toThird := &link{net: second.Network, peer: Peer{ID: 3, Addr: "three:" + port}, life: t.Context()}
	toThird.offerLead("127.0.0.1")
	refused := &ConnectError{Failure: FailureRefused}
	if up, err := toThird.followLead(refused); up != 0 || err.Failure != FailureRefused {
		t.Errorf("the session lasted for %v, and ended with %v", up, err)
	}
	if n := len(first.hellos); n != 0 {
		t.Errorf("member 1 has got %d handshakes that were meant for member 3", n)
	}
}

// A name server may have the former address of one member, which another member has got since.
func TestStream_MeantForAnotherMemberReplacesNoSession(t *testing.T) {
	testenv.NeedsLinux(t, "loopback addresses beside 127.0.0.1")
	_, port, _ := net.SplitHostPort(ports.Addr(t))
	first, _ := startMoved(t, 1, "127.0.0.1", port)
	second, _ := startMoved(t, 2, "127.0.0.2", port)
	second.awaitConnected(t, 1)
	sessionOfSecond := func() *session {
		first.sessions.Lock()
		defer first.sessions.Unlock()
		return first.sessions.newest[2]
	}
	healthy := sessionOfSecond()

	toThird := &link{net: second.Network, peer: Peer{ID: 3, Addr: "stays:" + port}, life: t.Context()}
	_, failed := toThird.session(t.Context(), "")
	if failed.Failure != FailureWrongMember || failed.Answered == nil || failed.Answered.Member != 1 {
		t.Errorf("the caller does not learn who has responded: %+v", failed)
	}
	if healthy == nil || sessionOfSecond() != healthy {
		t.Error("the call for member 3 has replaced the session of member 2 with member 1")
	}
}
