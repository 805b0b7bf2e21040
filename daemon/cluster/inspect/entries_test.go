package inspect_test

import (
	"errors"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/inspect"
	"github.com/tidaldb/tidal/daemon/wal"
)

func TestLog_ReadTail(t *testing.T) {
	t.Parallel()
	fs := makeLog(t)

	// A new leader replaces the last entry.
	opened, _, err := wal.Open(wal.Options{FS: fs, Dir: dir, Group: 3, Foreground: true})
	if err != nil {
		t.Fatal(err)
	}
	frame := wal.Frame{
		HardState: &pb.HardState{Term: new(uint64(3)), Commit: new(uint64(30))},
		Entries:   []*pb.Entry{{Term: new(uint64(3)), Index: new(uint64(31))}},
	}
	if err := errors.Join(opened.Append([]wal.Frame{frame}, true), opened.Close()); err != nil {
		t.Fatal(err)
	}

	log := inspect.Log{Group: 3, Dir: dir}
	last := ident.EntryID{Term: 3, Index: 31}
	for after, want := range map[uint64]ident.EntryID{0: {Term: 1, Index: 1}, 1: {Term: 1, Index: 1}, 20: {Term: 2, Index: 20}, 31: last, 40: last} {
		tail, err := log.ReadTail(fs, after, 1<<20)
		if err != nil || tail.After != want || tail.Last() != last || uint64(len(tail.Entries)) != last.Index-want.Index {
			t.Errorf("after %d: %d entries from %s to %s, %v; want those after %s", after, len(tail.Entries), tail.After, tail.Last(), err, want)
		}
	}

	if _, err := log.ReadTail(fs, 1, 100); !errors.Is(err, inspect.ErrTailTooLarge) {
		t.Errorf("with a limit of 100 bytes: %v", err)
	}
}
