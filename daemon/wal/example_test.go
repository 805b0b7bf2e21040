package wal_test

import (
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/wal"
)

// What a synced append has stored is there after the next start.
func Example() {
	o := wal.Options{Dir: "log", FS: vfs.NewMem(), SegmentBytes: 64 << 10, FirstSegmentBytes: 16 << 10}
	err := wal.Create(o, ident.EntryID{Term: 1, Index: 1}, nil) // the log begins after entry 1
	log, _, openErr := wal.Open(o)
	if err := errors.Join(err, openErr); err != nil {
		fmt.Println(err)
		return
	}
	entry := &pb.Entry{Term: new(uint64(2)), Index: new(uint64(2)), Data: []byte("hello")}
	state := &pb.HardState{Term: new(uint64(2)), Vote: new(uint64(1)), Commit: new(uint64(1))}
	fmt.Println(log.Append([]wal.Frame{{HardState: state, Entries: []*pb.Entry{entry}}}, true), log.Close())

	log, _, err = wal.Open(o)
	if err != nil {
		fmt.Println(err)
		return
	}
	entries, err := log.Entries(2, 3, 1<<20)
	fmt.Printf("%s %v %v\n", entries[0].GetData(), err, log.Close())
	// Output:
	// <nil> <nil>
	// hello <nil> <nil>
}
