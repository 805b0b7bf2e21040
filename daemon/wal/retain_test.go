package wal

import (
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

// The entries span several segments, and the result is that of single entries wherever the index lies in its segment.
func TestBytesFrom(t *testing.T) {
	const last, dataBytes, mostOverhead = 30, 200, 100
	o := testOptions(vfs.NewMem())
	mustCreate(t, o, ident.EntryID{Term: 1, Index: 1})
	l, _ := mustOpen(t, o)
	defer mustClose(t, l)
	for index := uint64(2); index <= last; index++ {
		mustAppend(t, l, Frame{HardState: hard(1, 1, 1), Entries: []*pb.Entry{entry(1, index, strings.Repeat("x", dataBytes))}})
	}

	for index := range uint64(last + 2) {
		entries := int64(last + 1 - max(index, 2))
		if got := l.BytesFrom(index); got < entries*dataBytes || got > entries*(dataBytes+mostOverhead) {
			t.Errorf("%d bytes from index %d on, for %d entries of %d bytes", got, index, entries, dataBytes)
		}
	}
}
