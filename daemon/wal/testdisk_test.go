package wal

import (
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

func TestTestDisk_LeavesTheLogUnchanged(t *testing.T) {
	o := testOptions(vfs.NewMem())
	mustCreate(t, o, ident.EntryID{})
	l, _ := mustOpen(t, o)

	// The first test rewrites a byte of the segment's header, and the others a byte of a frame.
	for index := range uint64(3) {
		size := l.mu.tail().end
		if err := l.TestDisk(); err != nil || l.mu.tail().end != size {
			t.Fatalf("the segment grew from %d to %d bytes: %v", size, l.mu.tail().end, err)
		}

		mustClose(t, l)
		l, _ = mustOpen(t, o)
		if l.LastIndex() != index {
			t.Fatalf("the log ends at %d, want %d", l.LastIndex(), index)
		}
		mustAppend(t, l, Frame{HardState: hard(1, 0, 0), Entries: []*pb.Entry{entry(1, index+1, "data")}})
	}
	mustClose(t, l)
}

func TestTestDisk_FailsTheLogIfTheSyncFails(t *testing.T) {
	isBroken := false
	o := testOptions(errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if isBroken && op.Kind == errorfs.OpFileSyncData {
			return errorfs.ErrInjected
		}
		return nil
	})))
	mustCreate(t, o, ident.EntryID{})
	l, _ := mustOpen(t, o)
	defer func() { _ = l.Close() }()

	isBroken = true
	if err := l.TestDisk(); !errors.Is(err, errorfs.ErrInjected) {
		t.Fatalf("the test returned %v", err)
	}

	// After a failed sync, the kernel may have dropped the page.
	isBroken = false
	if err := l.Append([]Frame{{HardState: hard(1, 0, 0)}}, true); !errors.Is(err, errorfs.ErrInjected) {
		t.Fatalf("the next append returned %v", err)
	}
}
