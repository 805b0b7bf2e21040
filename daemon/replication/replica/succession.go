package replica

import (
	"encoding/json"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
)

// succession carries the reason for a change of leader from the member that decided it to all the others.
//
// The reason travels in the Context field of two Raft messages that do not otherwise use it.
// The old leader puts it in the MsgTimeoutNow that makes its successor campaign. The new leader repeats it in each
// MsgApp that precedes its term's first entry, which is normally a follower's first message from that leader.
type succession struct {
	offered []byte // the encoded reason for this leader's current transfer

	// reason explains why leader leads term. A transfer's target sets it as a candidate, and may still lose.
	term    uint64
	leader  ident.MemberID
	reason  api.Succession
	encoded []byte
}

// offer sets the reason for the transfer that is about to begin.
func (s *succession) offer(reason api.Succession) {
	s.offered = encodeSuccession(reason)
}

// attach adds the reason to the outgoing message m, if m is of a kind that carries it.
func (s *succession) attach(m *pb.Message) {
	precedesTerm := m.GetType() == pb.MsgApp && m.GetLogTerm() < m.GetTerm()
	switch {
	case m.GetType() == pb.MsgTimeoutNow:
		m.Context = s.offered
	case precedesTerm && m.GetTerm() == s.term:
		m.Context = s.encoded
	}
}

// receive stores the reason in a new leader's message. It must be called before Raft gets m.
func (s *succession) receive(m *pb.Message) {
	if m.GetType() != pb.MsgApp || len(m.GetContext()) == 0 || m.GetTerm() < s.term {
		return
	}

	var reason api.Succession
	if json.Unmarshal(m.GetContext(), &reason) == nil {
		s.set(m.GetTerm(), ident.MemberID(m.GetFrom()), reason)
	}
}

// accept stores the reason in the MsgTimeoutNow m, which has made this replica campaign in term.
func (s *succession) accept(m *pb.Message, term uint64) {
	var reason api.Succession
	if json.Unmarshal(m.GetContext(), &reason) != nil || reason.Reason == "" {
		reason = api.Succession{Reason: api.SuccessionTransfer}
	}

	reason.Former = m.GetFrom()
	s.set(term, ident.MemberID(m.GetTo()), reason)
}

// observe records an election if this replica has become the leader without a transfer.
func (s *succession) observe(role consensus.Role) {
	if role.State == raft.StateLeader && s.term != role.Term {
		s.set(role.Term, role.Leader, api.Succession{Reason: api.SuccessionElection})
	}
}

// of returns the reason why the leader in role leads, or the zero value if that is unknown.
func (s *succession) of(role consensus.Role) api.Succession {
	if s.term != role.Term || s.leader != role.Leader {
		return api.Succession{}
	}
	return s.reason
}

func (s *succession) set(term uint64, leader ident.MemberID, reason api.Succession) {
	s.term = term
	s.leader = leader
	s.reason = reason
	s.encoded = encodeSuccession(reason)
}

func encodeSuccession(reason api.Succession) []byte {
	encoded, _ := json.Marshal(reason) // It holds only strings and an integer.
	return encoded
}
