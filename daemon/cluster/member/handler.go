package member

import (
	"context"
	"fmt"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/copies"
	"github.com/tidaldb/tidal/daemon/cluster/leadership"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/cluster/reconfig"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/replication/progress"
	"github.com/tidaldb/tidal/daemon/replication/rollback"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// Handler handles what other members send to this one. It implements the interfaces Handler, Snapshots, Members and
// Outboxes of package peer, and gets the changes of the connections.
type Handler struct {
	handshakes
	contacts   *reconfig.Contacts
	copies     *copies.Manager
	leadership *leadership.Leadership
	monitor    *progress.Monitor
	now        func() time.Time

	// gate holds back messages of peers that have not accepted the handshake of this process.
	gate      rollback.Gate
	connected connected
	met       meetings
	tooOld    oldPeers
}

// Hello decides whether the member that says h may open a stream to this one.
func (s *Handler) Hello(h peer.Hello) (peer.Hello, *peer.Refusal) {
	if r := s.verify(h); r != nil {
		s.refused(h, r.Reason)
		return peer.Hello{}, r
	}
	s.learn(h)
	s.Opened(h.Member, h.Groups)
	return s.SelfHello(), nil
}

// learn stores what a member reports in a handshake. New addresses count at once: the next turn of the membership
// changes makes this member connect there.
func (s *Handler) learn(h peer.Hello) {
	if s.book.learn(h) {
		s.changes.Poke()
	}
}

// follow drops what is known of removed members.
func (s *Handler) follow(r membership.Roster) {
	s.connected.follow(r)
	s.gate.Follow(r)
	s.rollback.Follow(r)
}

// PeerChanged is called when a peer was connected or lost, and after each failed attempt to reach it.
func (s *Handler) PeerChanged(p peer.PeerStatus) {
	var silence time.Duration
	if !p.LastContact.IsZero() {
		silence = time.Since(p.LastContact)
	}

	// A process that resumes first reads the messages that have piled up, which makes its last contact look recent.
	suspended := s.monitor.JustSuspended()
	silence = max(silence, suspended)
	news, away := s.connected.set(p.ID, p.Connected, s.now(), silence)

	if p.Connected {
		msgs := s.gate.Open(p.ID) // that it sent before it accepted the handshake of this process
		if r := s.local.Participating(); r != nil && len(msgs) > 0 {
			r.Receive(msgs)
		}
	}
	failure := ""
	if p.Failure != peer.FailureNone {
		failure = journal.Detail(string(p.Failure) + ": " + p.Detail)
	}
	s.tooOld.note(p)
	s.contacts.Reached(p.ID, failure, p.Failure == peer.FailureTLS)
	if p.Connected && p.Hello != nil {
		s.learn(*p.Hello)
	}
	if p.Answered != nil { // where p was: the two have changed places, or another one has taken it
		s.learn(*p.Answered)
	}
	s.removal.heed(p.Refusal)
	switch name := s.book.Roster().NameOf(p.ID); {
	case news && p.Connected:
		s.journal.Add(journal.PeerConnected{ID: p.ID, Name: name, Addr: p.Addr, DurationMS: away.Milliseconds()})
	case news:
		s.journal.Add(journal.PeerLost{
			ID: p.ID, Name: name, Addr: p.Addr, Failure: string(p.Failure), Detail: journal.Detail(p.Detail),
			Expected: suspended > 0 || s.expectsLoss(p.ID), SilenceMS: silence.Milliseconds(),
		})
	}
	if k := s.local.maintainer(); k != nil && p.Failure == peer.FailureRefusal && p.Refusal != nil {
		k.Refused(p.ID, p.Refusal)
	}
	if p.Connected {
		s.leadership.CampaignFirst()
	}
}

// expectsLoss reports whether the connection to peer id was due to close, because the peer has announced its shutdown or
// one of the two members has been removed.
func (s *Handler) expectsLoss(id ident.MemberID) bool {
	return s.monitor.IsStopping(id) || s.book.Roster().Removed(id) || s.removal.gone() != nil
}

// Deliver hands raft messages to the replica. They are dropped if it is not open: raft sends again. Those of a peer
// that has not accepted the handshake of this process yet are kept until then.
func (s *Handler) Deliver(from ident.MemberID, _ ident.GroupID, msgs []*pb.Message) {
	s.rollback.Received(from, msgs)
	if r := s.local.Participating(); r != nil && !s.leadership.Ignores(from) && s.gate.Pass(from, msgs) {
		r.Receive(msgs)
	}
}

// Durable stores how far the log of a peer is durable.
func (s *Handler) Durable(from ident.MemberID, positions []peer.GroupPosition) {
	s.rollback.Reported(from, positions)
}

// Reports returns how far the replica of this member is.
func (s *Handler) Reports() []peer.Report {
	o := s.local.sound()
	if o == nil {
		return nil
	}
	status := o.Replica.Status()
	return []peer.Report{{Applied: status.ConfAsOf, AppliedTerm: status.AppliedTerm, Committed: status.DurableCommit}}
}

// Reported takes how far the replica of a member is.
func (s *Handler) Reported(from ident.MemberID, reports []peer.Report) {
	news := s.contacts.Reported(from, reports, s.now())
	for _, r := range reports {
		if replica := s.local.Participating(); replica != nil && r.AppliedTerm != 0 {
			replica.Known(ident.EntryID{Term: r.AppliedTerm, Index: r.Applied})
		}
	}
	if news {
		s.changes.Poke()
	}
}

// from returns the maintainer for a request of a peer, or why the peer gets no answer.
func (s *Handler) from(h peer.Hello) (*lifecycle.Maintainer, error) {
	if refusal := s.check(h); refusal != nil {
		return nil, refusal
	}
	k := s.local.maintainer()
	if k == nil {
		return nil, lifecycle.ErrNoData
	}
	return k, nil
}

// FetchSnapshot serves a snapshot to a member of the cluster.
func (s *Handler) FetchSnapshot(ctx context.Context, r peer.SnapshotRequest, to peer.SnapshotSender) error {
	k, err := s.from(r.Hello)
	if err != nil {
		return err
	}
	s.learn(r.Hello) // a learner whose data takes long to arrive has made contact
	if r.Group != 0 {
		return s.copies.Send(ctx, r, to)
	}
	return k.FetchSnapshot(ctx, r, to)
}

// Barrier returns the last index of this member's log, if it leads, that another one may have acknowledged.
func (s *Handler) Barrier(ctx context.Context, r peer.BarrierRequest) (peer.BarrierReply, error) {
	if refusal := s.check(r.Hello); refusal != nil {
		return peer.BarrierReply{}, refusal
	}
	replica, err := s.local.Replica()
	if err != nil {
		return peer.BarrierReply{}, err
	}
	b, err := replica.Barrier(ctx, r.Term)
	return peer.BarrierReply{Term: b.Term, Index: b.Index}, err
}

// Permit says whether a voter may close its replica to have its data replaced, as the leader sees it.
func (s *Handler) Permit(ctx context.Context, r peer.PermitRequest) (peer.PermitReply, error) {
	k, err := s.from(r.Hello)
	if err != nil {
		return peer.PermitReply{}, err
	}
	return k.Permit(ctx, r)
}

// Opened makes raft try a member again whose replica was opened.
func (s *Handler) Opened(from ident.MemberID, groups []peer.GroupPosition) {
	if k := s.local.maintainer(); k != nil && len(groups) > 0 {
		k.Opened(from)
	}
}

// Pinned takes over what the leader keeps its log for.
func (s *Handler) Pinned(from ident.MemberID, pins []peer.Pin) {
	if k := s.local.maintainer(); k != nil {
		for _, p := range pins {
			k.Pinned(from, p)
		}
	}
}

// Pins is what this member keeps the log for, if it leads.
func (s *Handler) Pins() []peer.Pin {
	if k := s.local.maintainer(); k != nil {
		return k.Pins()
	}
	return nil
}

// Digested replaces the digests that a peer reported.
func (s *Handler) Digested(from ident.MemberID, digests []peer.DigestReport) {
	if k := s.local.maintainer(); k != nil {
		k.Digested(from, digests)
	}
}

// Digests returns the digests that this member reports to its peers.
func (s *Handler) Digests() []peer.DigestReport {
	if k := s.local.maintainer(); k != nil {
		return k.Digests()
	}
	return nil
}

// Copied takes how far a peer's copies of shards are.
func (s *Handler) Copied(from ident.MemberID, reports []peer.CopyReport) {
	s.copies.Reported(from, reports)
}

// TakeOutbox proposes what a peer delivers, if this member leads.
func (s *Handler) TakeOutbox(_ context.Context, r peer.OutboxRequest) error {
	if refusal := s.check(r.Hello); refusal != nil {
		return refusal
	}
	if _, err := command.DecodeOutbox(r.Write); err != nil {
		return err
	}
	replica, err := s.local.Replica()
	if err != nil {
		return err
	}
	_, err = replica.Begin(r.Write, consensus.AckLeader)
	return err
}

// NotifyRemoval handles the notice that this member was removed. It returns nil once that is durable; from then on the
// member stays removed, also after a restart.
func (s *Handler) NotifyRemoval(r peer.RemovalNotice) error {
	id, roster := s.dir.Member(), s.book.Roster()
	_, named := roster.Member(id.ID)
	switch {
	case id.ID == 0 || r.Cluster != id.Cluster || r.Member != id.ID || r.Incarnation != id.Incarnation:
		return fmt.Errorf("this is member %s with incarnation %s of cluster %s", id.ID, id.Incarnation, id.Cluster)
	case named && roster.Version >= r.RosterVersion:
		return fmt.Errorf("this member is in roster version %d, but the notice of its removal is for version %d", roster.Version, r.RosterVersion)
	case r.Expired && (len(id.Groups) == 0 || s.local.phase() == PhaseJoining):
		return nil // nothing was opened under this id: it asks to be admitted again, and gets another one
	}
	return s.removal.store(datadir.Removed{ID: id.ID, RosterVersion: r.RosterVersion, Expired: r.Expired})
}
