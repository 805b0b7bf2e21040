package recovery

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/wal"
)

const segmentBytes = 1 << 16

func logOptions(fs vfs.FS, dir string) wal.Options {
	return wal.Options{FS: fs, Dir: dir, SegmentBytes: segmentBytes, Foreground: true}
}

func TestBaseOf(t *testing.T) {
	t.Parallel()
	fs := vfs.NewMem()
	must(t, writeLog(logOptions(fs, "/log"), 5, 9))
	for _, c := range []struct {
		name, dir     string
		applied, want ident.EntryID
	}{
		{"the log contains the state", "/log", entryID(7), entryID(5)},
		{"the log ends before the state", "/log", entryID(12), entryID(12)},
		{"the log begins after the state", "/log", entryID(3), entryID(3)},
		{"the log has another term", "/log", ident.EntryID{Term: 2, Index: 7}, ident.EntryID{Term: 2, Index: 7}},
		{"the log is lost", "/lost", entryID(7), entryID(7)},
	} {
		if got, err := baseOf(logOptions(fs, c.dir), c.applied); err != nil || got != c.want {
			t.Errorf("%s: baseOf(%s) = %s, %v, want %s", c.name, c.applied, got, err, c.want)
		}
	}
}

func TestCopyLog_TakesOnlyALogThatContinuesTheState(t *testing.T) {
	t.Parallel()
	fs := vfs.NewMem()
	old, fresh := logOptions(fs, "/old"), logOptions(fs, "/new")
	must(t, writeLog(old, 5, 9))
	must(t, wal.Create(fresh, entryID(6), nil))
	log, _, err := wal.Open(fresh)
	must(t, err)
	defer func() { must(t, log.Close()) }()
	if err := copyLog(log, old, ident.EntryID{Term: 2, Index: 6}, 8); err == nil || log.LastIndex() != 6 {
		t.Errorf("copyLog() after an entry of another term = %v, and the log ends at %d; want an error, and 6", err, log.LastIndex())
	}
	if err := copyLog(log, old, entryID(6), 8); err != nil || log.LastIndex() != 8 {
		t.Errorf("copyLog() = %v, and the log ends at %d, want 8", err, log.LastIndex())
	}
}
