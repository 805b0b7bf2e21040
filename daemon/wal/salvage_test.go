package wal

import (
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/testenv/simfs"
)

// salvageEnd is the last entry in the log of newSalvageLog.
var salvageEnd = ident.EntryID{Term: 2, Index: 11}

// newSalvageLog writes a log of several segments, with two entries in each frame, followed by the extra frames. It returns
// all of the frames on disk.
func newSalvageLog(t *testing.T, extra ...Frame) (*simfs.FS, []FrameInfo) {
	fs := simfs.New()
	o := Options{FS: fs, Dir: "/log", SegmentBytes: 640, Foreground: true}
	mustCreate(t, o, ident.EntryID{Term: 1, Index: 1})
	l, _ := mustOpen(t, o)
	for index := uint64(2); index < salvageEnd.Index; index += 2 {
		mustAppend(t, l, Frame{HardState: hard(2, 0, 1), Entries: []*pb.Entry{entry(2, index, "first"), entry(2, index+1, "second")}})
	}
	for _, f := range extra {
		mustAppend(t, l, f)
	}
	mustClose(t, l)

	var frames []FrameInfo
	recovered, err := Scan(fs, o.Dir, o.Group, func(f FrameInfo) error {
		frames = append(frames, f)
		return nil
	})
	if err != nil || recovered.Segments < 2 {
		t.Fatalf("%+v, %v", recovered, err)
	}
	return fs, frames
}

func mustFlip(t *testing.T, fs *simfs.FS, segment string, offset int64) {
	t.Helper()
	if err := fs.Flip(fs.PathJoin("/log", segment), offset, 1); err != nil {
		t.Fatal(err)
	}
}

func lastWritten(t *testing.T, fs *simfs.FS) *ident.EntryID {
	t.Helper()
	remains, err := Salvage(fs, "/log", func(ident.EntryID, []EntryInfo) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	return remains.LastWritten
}

// A flipped bit never makes the log seem shorter. Only one in a record's length or index can hide where it ends.
func TestSalvage_FindsTheEndOfACorruptLog(t *testing.T) {
	for name, extra := range map[string][]Frame{"after a crash": nil, "after a shutdown": {{HardState: hard(2, 0, salvageEnd.Index)}}} {
		t.Run(name, func(t *testing.T) {
			fs, frames := newSalvageLog(t, extra...)
			for _, f := range frames {
				hasLastEntry := len(f.Entries) > 0 && f.Entries[1].ID == salvageEnd
				unknown := 0

				for offset := f.Offset; offset < f.Offset+f.Bytes; offset++ {
					mustFlip(t, fs, f.Segment, offset)
					switch got := lastWritten(t, fs); {
					case got == nil:
						unknown++
					case got.Index != salvageEnd.Index || got.Term < salvageEnd.Term:
						t.Errorf("%s, offset %d: the log ends at %s, want %s", f.Segment, offset, got, salvageEnd)
					}
					mustFlip(t, fs, f.Segment, offset)
				}

				const lengthAndIndexBytes = 2*4 + 8 // Both lengths, and the last index.
				if hasLastEntry && unknown > lengthAndIndexBytes || !hasLastEntry && unknown > 0 {
					t.Errorf("%d bytes of the frame at offset %d of %s hide the end of the log", unknown, f.Offset, f.Segment)
				}
			}
		})
	}
}

func TestSalvage_ReportsAnUnknownEnd(t *testing.T) {
	for name, corrupt := range map[string]func(*testing.T, *simfs.FS, []FrameInfo){
		"the last segment is missing": func(t *testing.T, fs *simfs.FS, frames []FrameInfo) {
			if err := fs.Remove(fs.PathJoin("/log", frames[len(frames)-1].Segment)); err != nil {
				t.Fatal(err)
			}
		},
		"the last segment's header is corrupt": func(t *testing.T, fs *simfs.FS, frames []FrameInfo) {
			mustFlip(t, fs, frames[len(frames)-1].Segment, 20)
		},
		"the last two frames are corrupt": func(t *testing.T, fs *simfs.FS, frames []FrameInfo) {
			for _, f := range frames[len(frames)-2:] {
				mustFlip(t, fs, f.Segment, f.Offset+frameHeaderBytes+recordHeaderBytes)
			}
		},
		"the last frame and its end mark are corrupt": func(t *testing.T, fs *simfs.FS, frames []FrameInfo) {
			last := frames[len(frames)-1]
			mustFlip(t, fs, last.Segment, last.Offset)
			mustFlip(t, fs, last.Segment, last.Offset+last.Bytes)
		},
	} {
		t.Run(name, func(t *testing.T) {
			fs, frames := newSalvageLog(t)
			corrupt(t, fs, frames)
			if got := lastWritten(t, fs); got != nil {
				t.Errorf("the log ends at %s, want an unknown end", got)
			}
		})
	}
}
