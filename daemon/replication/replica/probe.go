package replica

import (
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

// dropResentEntries removes the entries from an outgoing append that only repeats the previous probe.
//
// While raft is probing for the end of a follower's log, it resends its last append, of up to a megabyte, for every
// heartbeat response. On a slow link, those copies pile up faster than they drain. An empty append finds the position
// just as well, and once the follower accepts it, raft sends whatever is still missing. The first probe keeps its
// entries, so a new leader needs no extra round trip to commit.
func (l *loop) dropResentEntries(m *pb.Message) {
	if m.GetType() != pb.MsgApp || len(m.GetEntries()) == 0 {
		return
	}

	follower := ident.MemberID(m.GetTo())
	previous, hasPrevious := l.lastAppends[follower]
	if !hasPrevious || previous != m.GetIndex() {
		if l.lastAppends == nil {
			l.lastAppends = map[ident.MemberID]uint64{}
		}
		l.lastAppends[follower] = m.GetIndex()
		return
	}

	// A follower with a full disk drops entries but accepts an empty probe. Raft would then send it a whole window of
	// entries, over and over.
	hasSpace := l.rooms[follower].Spent == nil
	status := l.machine.Status()
	if hasSpace && status.ProgressOf(follower).State == tracker.StateProbe {
		m.Entries = nil
	}
}
