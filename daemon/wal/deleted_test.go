package wal

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

// The kernel keeps accepting writes and syncs to an open file that a restart would no longer find.
func TestLog_FailsOnceItsFileIsGone(t *testing.T) {
	losses := map[string]func(dir string) error{
		"deleted": os.RemoveAll,
		"moved":   func(dir string) error { return os.Rename(dir, dir+".old") },
		"replaced by a copy": func(dir string) error {
			if err := os.Rename(dir, dir+".old"); err != nil {
				return err
			}
			return os.CopyFS(dir, os.DirFS(dir+".old"))
		},
	}
	calls := map[string]func(*Log) error{
		"TestDisk": (*Log).TestDisk,
		"Append": func(l *Log) error {
			return l.Append([]Frame{{Entries: []*pb.Entry{entry(1, 2, "lost")}}}, true)
		},
	}

	for lossName, lose := range losses {
		for callName, call := range calls {
			t.Run(lossName+"/"+callName, func(t *testing.T) {
				o := testOptions(vfs.Default)
				o.Dir = filepath.Join(t.TempDir(), "log")
				mustCreate(t, o, ident.EntryID{})
				l, _ := mustOpen(t, o)
				defer func() { _ = l.Close() }()
				mustAppend(t, l, Frame{HardState: hard(1, 0, 0), Entries: []*pb.Entry{entry(1, 1, "kept")}})

				if err := lose(o.Dir); err != nil {
					t.Fatal(err)
				}

				if err := call(l); !errors.Is(err, fs.ErrNotExist) {
					t.Errorf("got %v, want an error for the missing file", err)
				}
				if last := l.LastIndex(); last != 1 {
					t.Errorf("the log is durable up to index %d, want 1", last)
				}
			})
		}
	}
}
