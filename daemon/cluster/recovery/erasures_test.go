package recovery

import (
	"encoding/binary"
	"slices"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/wal"
)

func TestAppendEraseEntries_FollowTheNewestShardReplica(t *testing.T) {
	t.Parallel()
	users := make(entity.Erasures, erasuresPerEntry+1)
	for i := range users {
		binary.BigEndian.PutUint32(users[i].User[:], uint32(i))
		users[i].Stamp = 9
	}

	const commit = uint64(12)
	for newestCopy, wantFirst := range map[uint64]uint64{0: commit + 1, commit: commit + 1, 40: 41} {
		frame := wal.Frame{HardState: &pb.HardState{Term: new(uint64(4)), Commit: new(commit)}}
		appendEraseEntries(&frame, command.Erase{Users: users, LastWrite: 5}, newestCopy)

		var erased entity.Erasures
		for i, e := range frame.Entries {
			entry, err := command.Decode(e.GetData())
			if err != nil || e.GetIndex() != commit+1+uint64(i) || e.GetTerm() != 4 {
				t.Fatalf("newest replica %d: entry %d is %d/%d, %v", newestCopy, i, e.GetTerm(), e.GetIndex(), err)
			}
			if entry.Kind != command.KindErase {
				continue
			}

			if e.GetIndex() < wantFirst || entry.Erase.LastWrite != 5 {
				t.Errorf("newest replica %d: an erase entry has index %d and last write %d", newestCopy, e.GetIndex(), entry.Erase.LastWrite)
			}
			erased = append(erased, entry.Erase.Users...)
		}

		if !slices.Equal(erased, users) || frame.HardState.GetCommit() != wantFirst+1 {
			t.Errorf("newest replica %d: %d deletions, committed up to %d", newestCopy, len(erased), frame.HardState.GetCommit())
		}
	}
}
