package member

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// A peer's handshake may arrive before the member has opened anything.
func TestNew_TakesAHandshakeBeforeTheStart(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	early, other := l.node("n3"), l.node("n1")
	early.stop()
	early.make()
	h := other.m.handler.SelfHello()
	if _, r := early.m.handler.Hello(h); r != nil {
		t.Errorf("refused: %v", r)
	}
	early.m.handler.PeerChanged(peer.PeerStatus{Peer: peer.Peer{ID: h.Member, Addr: other.addr}, Connected: true, Hello: &h})
	early.m.leadership.PeerGone(h.Member)
	early.m.handler.Deliver(h.Member, 0, nil)
	early.m.handler.Reported(h.Member, other.m.handler.Reports())
	if err := early.m.handler.TakeOutbox(t.Context(), peer.OutboxRequest{Hello: h}); err == nil {
		t.Error("a delivery was accepted")
	}
	early.begin()
	l.write()
}

// A campaign sends messages, which may fail again: if each failure began another campaign, they would multiply.
func TestPeerChanged_CampaignsOnlyOnceConnected(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	a, b, c := l.node("n1"), l.node("n2"), l.node("n3")
	a.stop()
	a.make()
	a.begin()
	turn := func() (turned bool) {
		for a.driver.Turn() {
			turned = true
		}
		return turned
	}
	a.m.leadership.First()
	turn()
	a.m.handler.PeerChanged(peer.PeerStatus{Peer: peer.Peer{ID: b.id(), Addr: b.addr}, Connected: true})
	if !turn() {
		t.Error("no campaign with a majority connected")
	}
	for range 2 {
		a.m.handler.PeerChanged(peer.PeerStatus{Peer: peer.Peer{ID: c.id(), Addr: c.addr}, Failure: peer.FailureWrongMember})
	}
	if turn() {
		t.Error("a failed connection begins a campaign")
	}
}
