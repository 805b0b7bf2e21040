package replica

import (
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/consensus"
)

// backlog is the payload that was given to the log since the replica was opened, and is not applied yet. It can no longer be refused,
// and will grow the state. Entries that another leader has replaced count until the whole log is applied.
type backlog struct {
	bytes uint64
	last  uint64 // index of the newest entry
}

func (b *backlog) appended(frames []*consensus.Append) {
	for _, f := range frames {
		if n := len(f.Entries); n > 0 {
			b.bytes, b.last = b.bytes+payloadBytes(f.Entries), f.Entries[n-1].GetIndex()
		}
	}
}

func (b *backlog) applied(x *run) {
	b.bytes -= min(b.bytes, payloadBytes(x.apply.Entries))
	if x.last() >= b.last {
		b.bytes = 0
	}
}

func payloadBytes(entries []*pb.Entry) (bytes uint64) {
	for _, e := range entries {
		bytes += uint64(len(e.GetData()))
	}
	return bytes
}

// backlogged reports whether the disk has no room for more entries until some are applied. A replica without its state applies none.
func (l *loop) backlogged() bool {
	room := l.room.Load()
	return room != nil && room.BacklogBytes > 0 && l.backlog.bytes > room.BacklogBytes && l.stateless.Load() == nil
}

// AppliedBytes returns the size of the payloads that were applied since the replica was opened. A View shows at least those.
func (r *Replica) AppliedBytes() uint64 { return r.appliedBytes.Load() }
