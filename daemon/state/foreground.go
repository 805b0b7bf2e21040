package state

import (
	"slices"
	"strings"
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
	s.removeObsolete(s.fuse.intact)
	return s.fuse.error()
}

// obsolete records the names of obsolete files instead of removing them at once. Pebble removes files on
// its own goroutine, concurrently with other file operations, so their order would differ from run to
// run.
//
// Pebble's metrics show when that goroutine has passed all obsolete tables, but they do not count other files, such as an old
// manifest. The goroutine works in order, so the names up to the last table are the same in every run. Later names stay
// recorded until another table follows them.
type obsolete struct {
	mu    sync.Mutex
	names []string
	due   int // the number of names up to and including the last table
}

// note records an obsolete file.
func (o *obsolete) note(name string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.names = append(o.names, name)
	if strings.HasSuffix(name, TableSuffix) {
		o.due = len(o.names)
	}
}

// remove removes the files that are due. If a removal fails, the next Open finds the file.
func (o *obsolete) remove(fs vfs.FS) {
	o.mu.Lock()
	names := o.names[:o.due]
	o.names, o.due = o.names[o.due:], 0
	o.mu.Unlock()
	slices.Sort(names)
	for _, name := range names {
		_ = fs.Remove(name)
	}
}
