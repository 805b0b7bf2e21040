package lifecycle

import (
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/wal"
)

// A user is deleted in every minute, with a step of ten minutes.
func TestErasable_DropsEachDeletionInTimeAndNoEntryEarly(t *testing.T) {
	t.Parallel()
	const step = 10
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	o := wal.Options{FS: vfs.NewMem(), Dir: "/log", SegmentBytes: 64 << 10, Foreground: true}
	must(wal.Create(o, ident.EntryID{Term: 1}, nil))
	log, _, err := wal.Open(o)
	must(err)
	defer func() { must(log.Close()) }()
	minute := func(n uint64) time.Time { return time.Unix(1e9, 0).Add(time.Duration(n) * time.Minute) }
	var clock ident.Clock
	var drops int
	const last = 100 // The entry of minute n has the index n. After this one, the cluster is quiet.
	for n := uint64(1); n <= last+3*step; n++ {
		if n <= last {
			e := &pb.Entry{Term: new(uint64(1)), Index: new(n)}
			if n%7 != 0 { // The others are the empty entries of new leaders.
				e.Data = command.EncodeWrites(clock.Next(minute(n)), [][]byte{command.EncodeWrite(command.Write{})})
			}
			must(log.Append([]wal.Frame{{HardState: &pb.HardState{Term: e.Term, Commit: e.Index}, Entries: []*pb.Entry{e}}}, true))
		}
		was := log.FirstIndex()
		if keep, err := erasable(log, was-1, minute(n), true); err != nil || keep != was {
			t.Fatalf("minute %d: without a deletion in the log, it is kept from %d, %v; want %d", n, keep, err, was)
		}
		keep, err := erasable(log, min(n, last), minute(n).Add(-step*time.Minute), true)
		must(err)
		must(log.DropHead(keep))
		first := log.FirstIndex()
		if first > was {
			drops++
		}
		if first <= last && first+2*step+1 < n || first > was && first+step-2 > n {
			t.Fatalf("in minute %d the log begins at minute %d, want between one and two steps earlier", n, first)
		}
	}
	if log.FirstIndex() != last+1 || drops > last/(step-1)+2 {
		t.Errorf("after %d drops the log begins at %d, want about one drop for each step, and an empty log", drops, log.FirstIndex())
	}
}

func TestErasureDelay_GrowsWithTheStateUpToItsLimits(t *testing.T) {
	t.Parallel()
	const week = 7 * 24 * time.Hour
	for _, tc := range []struct {
		bytes        uint64
		within, want time.Duration
	}{
		{1 << 20, week, 0},
		{1 << 30, week, 170 * time.Minute},
		{1 << 40, week, 20 * time.Hour},
		{1 << 40, 0, 20 * time.Hour},
		{1 << 40, time.Hour, 20 * time.Minute},
	} {
		if got := (Retention{EraseWithin: tc.within}).ErasureDelay(tc.bytes); got != tc.want {
			t.Errorf("%d bytes within %s: the delay is %s, want %s", tc.bytes, tc.within, got, tc.want)
		}
	}
}
