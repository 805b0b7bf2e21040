package member

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/bootstrap"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

type packet struct {
	from *node
	life int
	to   ident.MemberID
	msg  []byte
}

// open reports whether n reaches o.
func (l *lab) open(n, o *node) bool { return n.m != nil && o.m != nil && !l.cut[[2]*node{n, o}] }

// isolate cuts a node off, or joins it again.
func (l *lab) isolate(n *node, cut bool) {
	for _, o := range l.nodes {
		l.cut[[2]*node{n, o}], l.cut[[2]*node{o, n}] = cut, cut
	}
}

// deliver delivers a message to the member that listens at the address to which the sender connects.
func (l *lab) deliver(p packet) {
	if p.from.life != p.life || p.from.m == nil {
		return
	}
	to := l.at(p.from.peers[p.to].Addr)
	if to == nil {
		to = l.at(p.from.peers[p.to].Also)
	}
	if to == nil || !l.open(p.from, to) || p.from.mute {
		return
	}
	if !l.dial(p.from, to, p.to) {
		return
	}
	if r := to.m.handler.Standing(p.from.m.handler.SelfHello()); r != nil {
		p.from.refusedBy(to, p.to, r)
		return
	}
	msg := &pb.Message{}
	if err := proto.Unmarshal(p.msg, msg); err != nil {
		l.t.Fatal(err)
	}
	if to.id() == p.to {
		to.m.handler.Deliver(p.from.id(), 0, []*pb.Message{msg})
	}
	if l.open(to, p.from) && !to.mute {
		l.dial(to, p.from, p.from.id()) // a peer that was just here is dialled at once
	}
}

// dial opens the stream of a node to the member id, if it is not open. It reports whether it is now.
func (l *lab) dial(n, to *node, id ident.MemberID) bool {
	if to.greeted[n] == n.life {
		return true
	}
	reply, r := to.m.handler.Hello(n.m.handler.SelfHello())
	if r != nil {
		n.refusedBy(to, id, r)
		return false
	}
	if reply.Member != id {
		n.m.handler.PeerChanged(peer.PeerStatus{Peer: peer.Peer{ID: id, Addr: to.addr}, Failure: peer.FailureWrongMember, Answered: &reply})
		return false
	}
	to.greeted[n] = n.life
	n.m.handler.PeerChanged(peer.PeerStatus{Peer: peer.Peer{ID: id, Addr: to.addr}, Connected: true, Hello: &reply})
	return true
}

// dialAll connects a member to all peers to which it should have a stream, whether or not it has anything to send.
func (n *node) dialAll() {
	for _, id := range slices.Sorted(maps.Keys(n.peers)) {
		to := n.lab.at(n.peers[id].Addr)
		if to == nil {
			to = n.lab.at(n.peers[id].Also)
		}
		if to != nil && n.lab.open(n, to) && !n.mute {
			n.lab.dial(n, to, id)
		}
	}
}

func (n *node) refusedBy(to *node, id ident.MemberID, r *peer.Refusal) {
	delete(to.greeted, n)
	n.m.handler.PeerChanged(peer.PeerStatus{Peer: peer.Peer{ID: id, Addr: to.addr}, Failure: peer.FailureRefusal, Refusal: r})
}

func (l *lab) at(addr string) *node {
	for _, n := range l.nodes {
		if n.addr == addr && n.m != nil {
			return n
		}
	}
	return nil
}

// labRemote brings the question to the leader, and the answer at the next time of asking.
type labRemote struct{ n *node }

func (i labRemote) Join(_ context.Context, seed string, c membership.Candidate) (bootstrap.JoinResponse, error) {
	n := i.n
	leader := n.lab.leading()
	serves := slices.ContainsFunc(n.lab.nodes, func(o *node) bool {
		if o.name+":2" != seed || o.m == nil {
			return false
		}
		_, err := o.m.Replica()
		return err == nil
	})
	if leader == nil || !n.lab.open(n, leader) || !serves {
		return bootstrap.JoinResponse{}, errors.New("no answer")
	}
	if n.asking != nil && over(n.asking) {
		a, err := n.asking.Admission()
		n.asking = nil
		if err != nil {
			return bootstrap.JoinResponse{}, err
		}
		n.admitted = &a
	}
	a := n.admitted
	if a == nil || leader.m.Roster().Removed(a.ID) {
		if n.asking == nil {
			n.asking, _ = leader.m.Changes().BeginJoin(c)
		}
		return bootstrap.JoinResponse{}, errors.New("no answer yet")
	}
	now, _ := leader.m.Roster().Member(leader.id())
	return bootstrap.JoinResponse{Cluster: a.Cluster, ID: a.ID, Term: leader.status().Term, Leader: now, Roster: leader.m.Roster()}, nil
}

func (i labRemote) Locate(_ context.Context, seed string) (l bootstrap.Location, err error) {
	for _, o := range i.n.lab.nodes {
		if o.name+":2" == seed && o.m != nil && o.id() != 0 {
			for _, x := range o.m.Others() {
				l.Members = append(l.Members, x.HTTPAddr)
			}
			return l, nil
		}
	}
	return l, errors.New("no member has this address")
}

// labPort is what a process sees of the network.
type labPort struct{ n *node }

func (p labPort) Permit(ctx context.Context, addr string, r peer.PermitRequest) (peer.PermitReply, error) {
	o := p.n.lab.at(addr)
	if o == nil || !p.n.lab.open(p.n, o) {
		return peer.PermitReply{}, errors.New("no answer")
	}
	return o.m.handler.Permit(ctx, r)
}

func (p labPort) Send(_ ident.GroupID, msgs []*pb.Message) {
	for _, m := range msgs {
		p.n.checkCampaign(m)
		b, err := proto.Marshal(m)
		if err != nil {
			p.n.lab.t.Fatal(err)
		}
		p.n.lab.mail = append(p.n.lab.mail, packet{p.n, p.n.life, ident.MemberID(m.GetTo()), b})
	}
}

// checkCampaign checks that a member only asks for votes if it is a voter in the newest configuration that it has:
// not as a learner, and not after its removal.
func (n *node) checkCampaign(m *pb.Message) {
	if m.GetType() != pb.MsgVote && m.GetType() != pb.MsgPreVote {
		return
	}
	r := n.m.Participating()
	if r == nil {
		n.lab.t.Errorf("%s asks for votes and takes part in nothing", n.name)
		return
	}
	conf, id := r.Status().Conf, n.m.opts.Dir.Member().ID
	x, _ := n.m.Roster().Member(id) // may be newer: what follows from it is published after it
	if x.Role != membership.RoleVoter && !slices.Contains(conf.GetVoters(), uint64(id)) && !slices.Contains(conf.GetVotersOutgoing(), uint64(id)) {
		n.lab.t.Errorf("%s, member %s, asks for votes in term %d and has none: %v", n.name, id, m.GetTerm(), conf)
	}
}

func (p labPort) SetPeers(peers []peer.Peer) {
	clear(p.n.peers)
	for _, x := range peers {
		p.n.peers[x.ID] = x
	}
}

func (p labPort) Probe(_ context.Context, addr string, r peer.ProbeRequest) (peer.ProbeReply, error) {
	if o := p.n.lab.at(addr); o != nil && p.n.lab.open(p.n, o) {
		return o.m.handler.Probe(r), nil
	}
	return peer.ProbeReply{}, errors.New("no answer")
}

func (p labPort) FetchSnapshot(ctx context.Context, addr string, r peer.SnapshotRequest) (peer.SnapshotHeader, *peer.SnapshotStream, error) {
	o := p.n.lab.at(addr)
	if o == nil || !p.n.lab.open(p.n, o) || o.noSnapshots || o.noCopies && r.Group != 0 {
		return peer.SnapshotHeader{}, nil, errors.New("no answer")
	}
	var t labTransfer
	if err := o.m.handler.FetchSnapshot(ctx, r, &t); err != nil {
		return peer.SnapshotHeader{}, nil, err
	}
	if !t.header.Needed {
		return t.header, nil, nil
	}
	first := true
	return t.header, peer.NewSnapshotStream(func() (peer.SnapshotChunk, error) {
		if first { // a question whether an artifact is needed transfers none
			first = false
			p.n.fetched++
		}
		if p.n.slow != nil {
			p.n.slow()
		}
		if len(t.chunks) == 0 {
			return peer.SnapshotChunk{}, io.EOF
		}
		x := t.chunks[0]
		t.chunks = t.chunks[1:]
		return x, nil
	}), nil
}

func (p labPort) ReadLog(ctx context.Context, addr string, r peer.LogRequest) (peer.LogReply, error) {
	o := p.n.lab.at(addr)
	if o == nil || !p.n.lab.open(p.n, o) {
		return peer.LogReply{}, errors.New("no answer")
	}
	return o.m.handler.ReadLog(ctx, r)
}

// labTransfer gathers what a source sends.
type labTransfer struct {
	header peer.SnapshotHeader
	chunks []peer.SnapshotChunk
}

func (t *labTransfer) Header(h peer.SnapshotHeader) error {
	t.header = h
	return nil
}

func (t *labTransfer) Chunk(x peer.SnapshotChunk) error {
	x.Data = bytes.Clone(x.Data)
	t.chunks = append(t.chunks, x)
	return nil
}

func (p labPort) Barrier(_ context.Context, addr string, r peer.BarrierRequest) (peer.BarrierReply, error) {
	l, o := p.n.lab, p.n.lab.at(addr)
	if !l.barriers || o == nil || o.driver == nil {
		return peer.BarrierReply{}, errors.New("no member gives barriers")
	}
	answer, err := o.driver.Barrier(r.Term)
	if err != nil {
		return peer.BarrierReply{}, err
	}
	l.exchange()
	id, done, err := answer()
	if !done {
		err = errors.New("no answer")
	}
	return peer.BarrierReply{Term: id.Term, Index: id.Index}, err
}

func (p labPort) SendOutbox(ctx context.Context, addr string, r peer.OutboxRequest) error {
	o := p.n.lab.at(addr)
	if o == nil || !p.n.lab.open(p.n, o) {
		return errors.New("no answer")
	}
	return o.m.handler.TakeOutbox(ctx, r)
}

func (p labPort) Opened(to ident.MemberID, groups []peer.GroupPosition) {
	if o := p.n.lab.at(p.n.peers[to].Addr); o != nil && p.n.lab.open(p.n, o) {
		o.m.handler.Opened(p.n.id(), groups)
	}
}

func (p labPort) Report() { p.n.report = true }

func (p labPort) NotifyRemoval(_ context.Context, addr string, r peer.RemovalNotice) error {
	o := p.n.lab.at(addr)
	if o == nil || !p.n.lab.open(p.n, o) {
		return errors.New("no answer")
	}
	return o.m.handler.NotifyRemoval(r)
}
