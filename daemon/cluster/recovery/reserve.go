package recovery

import (
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/wal"
)

// DefaultReservedIndexes is the Options.ReservedIndexes of a server. Each index costs an empty entry, which every member stores
// and applies before the first write after the recovery. A million of them take seconds, and 300 MB of memory.
const DefaultReservedIndexes = 100_000

// reserveIndexes returns the frame of a recovery, extended so that no later write reuses the index of a lost one:
//
//  1. a reserve entry, which comes first so that no state is at a reserved index without having recorded it
//  2. the entries of frame
//  3. empty entries, until at least count indexes are reserved
//
// The last entry is not reserved, so the recovery ends at an index that reads accept. All entries are in one frame, because a
// reservation that a crash had cut short would cover new writes.
func reserveIndexes(frame wal.Frame, count uint64) wal.Frame {
	first, term := frame.Entries[0].GetIndex(), frame.HardState.Term
	count = max(count, uint64(len(frame.Entries)))

	entries := make([]*pb.Entry, 0, count+1)
	add := func(typ *pb.EntryType, data []byte) {
		entries = append(entries, &pb.Entry{Type: typ, Term: term, Index: new(first + uint64(len(entries))), Data: data})
	}

	normal := pb.EntryNormal.Enum()
	add(normal, command.EncodeReserve(count))
	for _, e := range frame.Entries {
		add(e.Type, e.Data)
	}
	for uint64(len(entries)) <= count {
		add(normal, nil)
	}
	return wal.Frame{Entries: entries, HardState: &pb.HardState{Term: term, Vote: frame.HardState.Vote, Commit: new(first + count)}}
}
