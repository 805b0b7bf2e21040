package rollback

import (
	"maps"
	"slices"
	"sync"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/membership"
)

// What a Gate keeps of each peer: the newest messages, so that an election among members that start together
// does not have to begin again.
const (
	keptMessages = 64
	keptBytes    = 64 << 10
)

// A Gate passes raft messages of the peers that have accepted this process's handshake, and keeps the newest ones
// of the others until they do. Members do not wait for each other: accepting a handshake needs nothing from its
// sender.
//
// The zero Gate passes nothing.
type Gate struct {
	mu sync.Mutex
	// open has the peers that accepted the handshake of this process.
	open map[ident.MemberID]bool
	kept map[ident.MemberID][]*pb.Message
}

// Pass reports whether msgs may be delivered now. If not, it keeps them.
func (g *Gate) Pass(from ident.MemberID, msgs []*pb.Message) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.open[from] {
		return true
	}
	if g.kept == nil {
		g.kept = map[ident.MemberID][]*pb.Message{}
	}
	g.kept[from] = newest(append(g.kept[from], msgs...))
	return false
}

// newest returns the end of msgs that is within the bounds.
func newest(msgs []*pb.Message) []*pb.Message {
	bytes, first := 0, len(msgs)
	for first > 0 && len(msgs)-first < keptMessages {
		if bytes += sizeOf(msgs[first-1]); bytes > keptBytes {
			break
		}
		first--
	}
	return slices.Delete(msgs, 0, first)
}

// Open lets the messages of a peer pass from now on, and returns those that were kept, oldest first.
func (g *Gate) Open(id ident.MemberID) []*pb.Message {
	g.mu.Lock()
	defer g.mu.Unlock()
	kept := g.kept[id]
	delete(g.kept, id)
	if g.open == nil {
		g.open = map[ident.MemberID]bool{}
	}
	g.open[id] = true
	return kept
}

// Follow drops members that a roster has removed.
func (g *Gate) Follow(r membership.Roster) {
	g.mu.Lock()
	defer g.mu.Unlock()
	maps.DeleteFunc(g.open, func(id ident.MemberID, _ bool) bool { return r.Removed(id) })
	maps.DeleteFunc(g.kept, func(id ident.MemberID, _ []*pb.Message) bool { return r.Removed(id) })
}

// Close makes the Gate pass nothing again, for a process that has got another id.
func (g *Gate) Close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	clear(g.open)
	clear(g.kept)
}

// sizeOf returns roughly how much memory a message takes, in bytes.
func sizeOf(m *pb.Message) int {
	n := 128 + len(m.GetContext()) + len(m.GetSnapshot().GetData())
	for _, e := range m.GetEntries() {
		n += 40 + len(e.GetData())
	}
	return n
}
