package recovery

import (
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/wal"
)

func TestReserveIndexes_CommitsTheWholeReservationInOneFrame(t *testing.T) {
	t.Parallel()
	const first, term = uint64(11), uint64(4)
	change := func(index uint64) *pb.Entry {
		return &pb.Entry{Type: pb.EntryConfChangeV2.Enum(), Term: new(term), Index: &index, Data: []byte{byte(index)}}
	}
	changes := wal.Frame{HardState: &pb.HardState{Term: new(term), Commit: new(first + 1)}, Entries: []*pb.Entry{change(first), change(first + 1)}}

	for count, want := range map[uint64]uint64{0: 2, 2: 2, 100: 100} {
		frame := reserveIndexes(changes, count)
		if uint64(len(frame.Entries)) != want+1 || frame.HardState.GetCommit() != first+want {
			t.Fatalf("count %d: %d entries, committed up to %d", count, len(frame.Entries), frame.HardState.GetCommit())
		}
		if entry, err := command.Decode(frame.Entries[0].GetData()); err != nil || entry.Reserved != want {
			t.Errorf("count %d: the first entry reserves %d indexes, %v, want %d", count, entry.Reserved, err, want)
		}
		for i, e := range frame.Entries {
			isChange := e.GetType() == pb.EntryConfChangeV2
			if e.GetIndex() != first+uint64(i) || e.GetTerm() != term || isChange != (i == 1 || i == 2) {
				t.Errorf("count %d: entry %d is %v", count, i, e)
			}
		}
	}
}
