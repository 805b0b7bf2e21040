package inspect_test

import (
	"bytes"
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

// Whichever frame is corrupt, the entries before it are readable, and so are those after it for a log that has that frame.
func TestLog_ReadTailOfACorruptLog(t *testing.T) {
	t.Parallel()
	const last = 31
	fs := makeLog(t)
	log := inspect.Log{Group: 3, Dir: dir}

	var frames []inspect.Frame
	if err := log.Dump(fs, verify(t, fs), func(f inspect.Frame) error {
		if f.Entries > 0 {
			frames = append(frames, f)
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}

	for _, f := range frames {
		sound := read(t, fs, f.Segment)
		rotten := bytes.Clone(sound)
		rotten[f.Offset+f.Bytes/2] ^= 1
		write(t, fs, f.Segment, rotten)

		corrupt := f.First.Index
		for after := uint64(1); after < last; after++ {
			want := last - after
			if after < corrupt {
				want = corrupt - 1 - after
			}

			tail, err := log.ReadTail(fs, after, 1<<20)
			if err != nil || uint64(len(tail.Entries)) != want {
				t.Fatalf("entry %d is corrupt: %d entries after index %d, %v; want %d", corrupt, len(tail.Entries), after, err, want)
			}
			if wantAfter := (ident.EntryID{Term: min(after, 2), Index: after}); want > 0 && tail.After != wantAfter {
				t.Fatalf("entry %d is corrupt: the tail follows %s, want %s", corrupt, tail.After, wantAfter)
			}
		}
		write(t, fs, f.Segment, sound)
	}
}

// The entries around a corrupt frame can have consecutive indexes, although that frame has replaced the earlier ones.
func TestLog_ReadTailDoesNotJoinAcrossACorruptOverwrite(t *testing.T) {
	t.Parallel()
	fs := makeLog(t)
	opened, _, err := wal.Open(wal.Options{FS: fs, Dir: dir, Group: 3, Foreground: true})
	if err != nil {
		t.Fatal(err)
	}
	for i, data := range []string{"replaces entry 31", "follows it"} {
		frame := wal.Frame{
			HardState: &pb.HardState{Term: new(uint64(3)), Commit: new(uint64(30))},
			Entries:   []*pb.Entry{{Term: new(uint64(3)), Index: new(uint64(31 + i)), Data: []byte(data)}},
		}
		if err := opened.Append([]wal.Frame{frame}, true); err != nil {
			t.Fatal(err)
		}
	}
	if err := opened.Close(); err != nil {
		t.Fatal(err)
	}

	names, err := fs.List(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		write(t, fs, name, bytes.Replace(read(t, fs, name), []byte("replaces"), []byte("corrupts"), 1))
	}

	tail, err := inspect.Log{Group: 3, Dir: dir}.ReadTail(fs, 20, 1<<20)
	if want := (ident.EntryID{Term: 2, Index: 31}); err != nil || tail.Last() != want {
		t.Errorf("the tail ends with %s, %v; want %s", tail.Last(), err, want)
	}
}
