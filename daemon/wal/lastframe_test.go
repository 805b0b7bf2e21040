package wal

import (
	"errors"
	"strings"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/testenv/simfs"
)

// newShortLog returns an open log whose only frame has entry 2 with the given data.
func newShortLog(t *testing.T, fs *simfs.FS, data string) (*Log, Options) {
	o := Options{FS: fs, Dir: "/log", SegmentBytes: 8 << 10, Foreground: true}
	mustCreate(t, o, ident.EntryID{Term: 1, Index: 1})
	l, _ := mustOpen(t, o)
	mustAppend(t, l, Frame{Entries: []*pb.Entry{entry(1, 2, data)}})
	return l, o
}

// Open replaces the tail with a copy, in which bit rot must be detectable too. Trailing zeros are no sign of a torn write.
func TestOpen_FindsRotInTheLastFrameAfterARestart(t *testing.T) {
	fs := simfs.New()
	l, o := newShortLog(t, fs, strings.Repeat("x", 2000)+"\x00\x00\x00\x00\x00")
	mustClose(t, l)

	l, recovered := mustOpen(t, o)
	if recovered.TornBytes != 0 {
		t.Errorf("%d torn bytes in an intact log", recovered.TornBytes)
	}
	tail := fs.PathJoin(o.Dir, l.mu.tail().name())
	mustClose(t, l)

	if err := fs.Flip(tail, 1000, 0); err != nil {
		t.Fatal(err)
	}
	_, _, err := Open(o)
	if corrupt, ok := errors.AsType[*CorruptError](err); !ok || corrupt.Index != 2 {
		t.Errorf("got %v, want corruption at index 2", err)
	}
}

// A disk writes the sectors of a frame in any order, so a frame can be torn although its end mark is there.
func TestOpen_AcceptsAnyTornSectors(t *testing.T) {
	for padding := 0; padding < simfs.SectorBytes; padding += frameAlign { // The frame starts at every offset in a sector.
		fs := simfs.New()
		l, o := newShortLog(t, fs, strings.Repeat("x", padding))

		var images []*simfs.FS
		fs.SetFault(func(op simfs.Op) (f simfs.Fault) {
			if op.Kind == simfs.OpSync && images == nil {
				f.Before = func() {
					for seed := range uint64(32) {
						images = append(images, fs.Crash(simfs.Subset, seed))
					}
				}
			}
			return f
		})
		mustAppend(t, l, Frame{Entries: []*pb.Entry{entry(1, 3, strings.Repeat("y", simfs.SectorBytes))}})
		mustClose(t, l)

		torn := 0
		for _, image := range images {
			recovered, err := Scan(image, o.Dir, o.Group, nil)
			if err != nil || recovered.Last.Index < 2 {
				t.Fatalf("after %d bytes: %+v, %v", padding, recovered, err)
			}
			if recovered.TornBytes > 0 {
				torn++
			}
		}
		if torn == 0 {
			t.Fatalf("after %d bytes: no write was torn", padding)
		}
	}
}
