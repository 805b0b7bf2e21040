package state

import (
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// foregroundSublevels is the number of overlapping layers of new tables above which Flush compacts in
// foreground mode.
const foregroundSublevels = 4

// settleLocked does in the foreground what Pebble otherwise does in the background: it compacts if
// necessary, and removes obsolete files. REQUIRES: write held.
func (s *Store) settleLocked() error {
	if s.sublevels() >= foregroundSublevels {
		s.compact(piece{[]byte{table}, []byte{0xff}})
	}
	if err := s.fuse.error(); err != nil {
		return err
	}
	s.removeObsolete()
	return s.fuse.error()
}

// removeObsolete removes the files that Pebble no longer needs.
func (s *Store) removeObsolete() {
	s.db.TestOnlyWaitForCleaning()
	s.obsolete.remove(s.fs)
}

// obsolete records the names of obsolete files instead of removing them at once. Pebble removes files on
// its own goroutine, concurrently with other file operations, so their order would differ from run to
// run.
type obsolete struct {
	mu    sync.Mutex
	names []string
}

// note records an obsolete file.
func (o *obsolete) note(name string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.names = append(o.names, name)
}

// remove removes the files recorded since the last call. If a removal fails, the next Open finds the
// file.
func (o *obsolete) remove(fs vfs.FS) {
	o.mu.Lock()
	names := o.names
	o.names = nil
	o.mu.Unlock()
	slices.Sort(names)
	for _, name := range names {
		_ = fs.Remove(name)
	}
}
