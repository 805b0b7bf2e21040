package member

import (
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/cluster/reconfig"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// An old copy of a disk accepts no messages before the others have received its handshake. So it is still in the term
// in which it was found, and the others recognise it at its next start too.
func TestDeliver_WaitsForTheOwnHello(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	l.write()
	victim := l.node("n3")
	if l.leader() == victim {
		victim = l.node("n2")
	}
	l.run(time.Second)
	victim.stop()
	old := victim.fs.Clone()
	victim.start()
	was := victim.dir.Vote(0).Term
	for range 2 { // the old copy does not have what it acknowledges from here on
		leader := l.leader()
		l.isolate(leader, true)
		l.until("another leader", func() bool { n := l.leading(); return n != leader })
		l.isolate(leader, false)
		l.write()
	}
	l.run(2 * time.Second)
	later := victim.dir.Vote(0).Term
	if later <= was {
		t.Fatalf("the term of %s is %d, was %d", victim.name, later, was)
	}

	victim.stop()
	victim.fs, victim.mute = old, true
	victim.start()
	l.run(3 * time.Second)
	if now, g := victim.dir.Vote(0).Term, victim.m.maintainer().Current(); now != was || g.Quarantine != nil {
		t.Errorf("before any member received its handshake the old copy, found in term %d, is in term %d; quarantine %+v", was, now, g.Quarantine)
	}
	victim.stop()
	victim.mute = false
	victim.start()
	l.until("the old copy is refused", func() bool {
		g := victim.m.maintainer().Current()
		return g != nil && g.Quarantine != nil && g.Quarantine.Cause == lifecycle.CauseAmnesia
	})
}

// Data about a member is dropped when the member is removed, because a process may see any number of members.
func TestApplyRoster_ForgetsWhoIsRemoved(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	leader := l.leader()
	gone := l.other(leader)
	id := gone.id()
	leader.m.PeerClock(id, peer.Clock{})
	remembered := func() []bool {
		m := leader.m
		_, clock := m.clocks.mu.peers[id]
		return []bool{m.handler.connected.peers[id] != nil, clock, m.handler.gate.Pass(id, nil)}
	}
	if got := remembered(); slices.Contains(got, false) {
		t.Fatalf("a member is not remembered: %v", got)
	}
	v := l.do(func(m *Member) (*reconfig.Request, error) {
		return m.Changes().BeginRemove(gone.name, reconfig.RemoveOptions{})
	})
	if _, err := v.Change(); err != nil {
		t.Fatal(err)
	}
	l.run(2 * time.Second)
	if got := remembered(); slices.Contains(got, true) {
		t.Errorf("who is removed is remembered: %v", got)
	}
}
