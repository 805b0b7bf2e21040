package consensus

import (
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

// Status is the position of the machine after a Step. It shares no mutable data.
type Status struct {
	Role

	// First is the first index that the log still has; Last the last that raft has, durable or not.
	//
	// Invariant: First-1 <= Applied <= Commit <= Last, and Durable <= Last unless a conflicting
	// suffix is being replaced.
	First, Last, Durable, Commit, Applied uint64

	// DurableCommit is up to where this replica's disk knows the log to be committed: after any crash
	// it still does.
	DurableCommit uint64

	// Conf is the configuration in force, that of the applied index, since ConfIndex at the latest.
	// Read-only.
	Conf      *pb.ConfState
	ConfIndex uint64
	// ConfAsOf is the applied index that Conf belongs to.
	ConfAsOf uint64
	// AppliedTerm is the term of entry ConfAsOf.
	AppliedTerm uint64

	// OwnFirst is the first entry of the term that this replica leads; 0 on a follower.
	OwnFirst uint64

	// Progress is the leader's view of the other members, sorted; nil on a follower.
	Progress []Progress

	// Transferee is the member to which leadership is moving, or 0.
	Transferee ident.MemberID
}

// Progress is the leader's view of one other member.
type Progress struct {
	ID      ident.MemberID
	Learner bool

	Match uint64 // its log is durable and equal to ours up to here
	Next  uint64 // the next entry to send

	State  tracker.StateType
	Active bool // its replica answered within an election timeout, in this term

	// NeedsSnapshot is set while the member is not known to have the entry before the first one of this log.
	NeedsSnapshot bool
	// Full is set if the member responds, and has reported that its disk has no room for writes. Package replica sets it.
	Full bool
}

// Follows reports whether the member responds and can be sent entries.
func (p Progress) Follows() bool { return p.Active && !p.NeedsSnapshot }

// TakesWrites reports whether the member can store a write now.
func (p Progress) TakesWrites() bool { return p.Follows() && !p.Full }

// ProgressOf returns the progress of a member; zero if there is none.
func (s *Status) ProgressOf(id ident.MemberID) Progress {
	for _, p := range s.Progress {
		if p.ID == id {
			return p
		}
	}
	return Progress{}
}

// hasResponded reports whether a member has responded to this leader within an election timeout. raft has a mark for
// that, but clears it at the end of every such timeout, even just after a response.
func (m *Machine) hasResponded(id uint64) bool {
	at, ok := m.responded[id]
	return ok && m.ticks-at <= m.patience
}

// Transferee is the member to which leadership is moving, or 0.
func (m *Machine) Transferee() ident.MemberID {
	if m.role.State != raft.StateLeader || m.failed != nil {
		return 0
	}
	return ident.MemberID(m.rn.BasicStatus().LeadTransferee)
}

// Uncommitted reports whether the log has entries that are not known to be committed.
func (m *Machine) Uncommitted() bool { return m.commit < m.last }

// Last returns the index of the last entry of the log.
func (m *Machine) Last() uint64 { return m.last }

// Status returns the position of the machine. After a Fatal it is the last one before that.
func (m *Machine) Status() Status {
	s := Status{
		Role:    m.role,
		First:   m.tail.base.Index + 1,
		Last:    m.last,
		Durable: m.tail.last(),
		Commit:  m.commit,
		Applied: m.tail.at.Index,
		Conf:    m.tail.conf,

		DurableCommit: m.durableCommit,
		ConfIndex:     m.tail.confIndex,
		ConfAsOf:      m.tail.at.Index,
		AppliedTerm:   m.tail.at.Term,
	}
	if m.role.State != raft.StateLeader || m.failed != nil {
		return s
	}
	s.Transferee, s.OwnFirst = m.Transferee(), m.ownFrom
	m.rn.WithProgress(func(id uint64, typ raft.ProgressType, pr tracker.Progress) { // in order of id
		if id == m.id {
			return
		}
		s.Progress = append(s.Progress, Progress{
			ID:      ident.MemberID(id),
			Learner: typ == raft.ProgressTypeLearner,
			Match:   pr.Match,
			Next:    pr.Next,
			State:   pr.State,
			Active:  m.hasResponded(id),

			NeedsSnapshot: pr.Match+1 < s.First,
		})
	})
	return s
}
