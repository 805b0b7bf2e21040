package sim

import (
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/testenv/audit"
)

// greeting is the handshake that a stream began with.
type greeting struct {
	life  uint64 // of the sending process
	hello peer.Hello
}

// receive takes the bytes of one message from a peer.
func (m *member) receive(from sender, b []byte) {
	if !m.serving() || from.m.process == nil || from.m.life != from.life {
		return // the connection is gone
	}
	msg := &pb.Message{}
	if err := proto.Unmarshal(b, msg); err != nil {
		m.c.violated("unmarshal: %v", err)
		return
	}
	if ident.MemberID(msg.GetTo()) != m.as {
		m.misdialled(from, ident.MemberID(msg.GetTo()))
		return
	}
	if m.dialBack(from.m); !m.serving() {
		return
	}
	if m.greeted[from.m.id].life != from.life && (m.contend(from) || !m.greet(from)) {
		return
	}
	if refusal := m.process.Handler().Standing(m.greeted[from.m.id].hello); refusal != nil {
		m.refuse(from, refusal)
		return
	}
	if m.process.Roster().Removed(from.as) {
		m.c.sometimes("a removed member is accepted until its removal is settled")
	}
	m.process.Handler().Deliver(from.as, 0, []*pb.Message{msg})
	m.look()
}

// dialBack opens the stream to a member that has just sent something, at once or some time later: m accepts no
// messages from a member that has not completed the handshake of m.
func (m *member) dialBack(to *member) {
	c, life := m.c, m.life
	if to.connected(m) || m.dialling[to.id] {
		return
	}
	dial := func() {
		delete(m.dialling, to.id)
		if m.serving() && m.life == life && to.serving() && !to.connected(m) && c.listens(m, m.peers[to.as]) == to && c.net.open(m.id, to.id) && c.now >= to.pausedUntil {
			if as := (sender{m, m.life, m.as}); !to.contend(as) {
				to.greet(as)
			}
		}
	}
	if c.chance(0.5) {
		dial()
		return
	}
	m.dialling[to.id] = true
	c.after(c.upTo(2*c.plan.election()), dial)
}

// greet is the handshake that begins a stream.
func (m *member) greet(from sender) bool {
	hello := from.m.process.Handler().SelfHello()
	m.refuseFormer(hello)
	reply, refusal := m.process.Handler().Hello(hello)
	if refusal != nil {
		m.refuse(from, refusal)
		return false
	}
	if from.m.twinOf != nil {
		m.c.violated("member %d accepts a copy of member %s", m.id, from.as)
	}
	if from.m.forgot[m.id] {
		m.c.violated("member %d accepts member %s, whose disk has less than it reported", m.id, from.as)
	}
	m.greeted[from.m.id] = greeting{from.life, hello}
	from.m.process.Handler().PeerChanged(peer.PeerStatus{Peer: peer.Peer{ID: m.as, Addr: m.addr}, Connected: true, Hello: &reply})
	from.m.look()
	m.after(0, m.reconcile) // it may have learned where to dial
	return true
}

// refuse ends a stream and says why.
func (m *member) refuse(from sender, refusal *peer.Refusal) {
	c, roster := m.c, m.c.oracle.newest().roster
	delete(m.greeted, from.m.id)
	c.note(m.id, "refuses", from.m.id, foldString(string(refusal.Reason)))
	c.sometimes("refused: " + string(refusal.Reason))
	switch refusal.Reason {
	case peer.ReasonRemoved:
		if !roster.Removed(from.as) {
			c.violated("member %d refuses member %s: %v", m.id, from.as, refusal)
		}
	case peer.ReasonAmnesia:
		if c.sometimes("forgetful member refused"); from.m.forgot == nil {
			c.violated("member %d refuses member %s: %v", m.id, from.as, refusal)
		}
	case peer.ReasonDuplicate: // see contend
	case peer.ReasonUnknownMember: // it has not applied the roster with the new one
		if _, ok := m.process.Roster().Member(from.as); ok {
			c.violated("member %d refuses member %s: %v", m.id, from.as, refusal)
		}
	default:
		c.violated("member %d refuses member %s: %v", m.id, from.as, refusal)
	}
	from.m.process.Handler().PeerChanged(peer.PeerStatus{Peer: peer.Peer{ID: m.as, Addr: m.addr}, Failure: peer.FailureRefusal, Refusal: refusal})
	from.m.after(0, from.m.reconcile)
}

// mayLeave: no vote and no append response before what it rests on is durable; nothing at all after a
// failure.
func (m *member) mayLeave(msg *pb.Message) {
	k := &m.known
	if m.failed != nil {
		m.c.violated("member %d sends %s after it failed closed", m.id, msg.GetType())
	}
	if m.expelled != "" {
		m.c.violated("member %d sends %s after it was quarantined: %s", m.id, msg.GetType(), m.expelled)
	}
	m.c.nonVoters.checkMessage(m, msg)
	if msg.GetType() == pb.MsgVoteResp && !msg.GetReject() && m.forgot == nil { // otherwise no member may accept it
		m.c.oracle.votes(m.as, datadir.Vote{Term: msg.GetTerm(), Vote: msg.GetTo()})
	}
	if err := (audit.Durable{Vote: m.dir.Vote(0), Term: k.term, Last: k.last.Index}).Leaves(msg); err != nil {
		m.c.violated("member %d sends too early: %v", m.id, err)
	}
}
