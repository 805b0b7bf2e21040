package consensus

import (
	"errors"
	"fmt"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

// checkFork returns a *ForkError if a leader's append conflicts with a committed entry. Raft acknowledges such an append
// without comparing it, after which this replica would serve other data than the leader at the same index.
func (m *Machine) checkFork(msg *pb.Message) error {
	// Beyond this index, the durable log may still have entries that a pending frame replaces.
	settled := max(m.durableCommit, m.tail.at.Index)
	if msg.GetIndex() > settled {
		return nil
	}

	// By the Log Matching Property, the last of the committed entries stands for all of them.
	theirs := ident.EntryID{Term: msg.GetLogTerm(), Index: msg.GetIndex()}
	if covered := min(uint64(len(msg.GetEntries())), settled-theirs.Index); covered > 0 {
		theirs = entryID(msg.GetEntries()[covered-1])
	}

	term, err := m.tail.Term(theirs.Index)
	switch {
	case errors.Is(err, raft.ErrCompacted):
		return nil
	case err != nil:
		return fmt.Errorf("term of entry %d, which is committed: %w", theirs.Index, err)
	case term != theirs.Term:
		return &ForkError{Leader: ident.MemberID(msg.GetFrom()), Committed: ident.EntryID{Term: term, Index: theirs.Index}, Other: theirs}
	}
	return nil
}
