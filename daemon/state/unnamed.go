package state

import (
	"maps"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// unnamedTables tracks the new SSTables that the on-disk manifest cannot reference yet. Pebble closes an
// SSTable before adding it to the manifest, so these are the ones that had not been closed when the manifest
// was last written.
type unnamedTables struct {
	mu     sync.Mutex
	closed map[string]bool // by path
}

// add records the new table f, and returns the file to use in its place.
func (u *unnamedTables) add(name string, f vfs.File) vfs.File {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.closed == nil {
		u.closed = map[string]bool{}
	}
	u.closed[name] = false
	return &unnamedTable{File: f, name: name, all: u}
}

// manifestWritten is called before each write to the manifest.
func (u *unnamedTables) manifestWritten() {
	u.mu.Lock()
	defer u.mu.Unlock()
	maps.DeleteFunc(u.closed, func(_ string, closed bool) bool { return closed })
}

// take stops tracking a file that is about to be removed, and reports whether it was tracked.
func (u *unnamedTables) take(name string) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	_, ok := u.closed[name]
	delete(u.closed, name)
	return ok
}

type unnamedTable struct {
	vfs.File
	name string
	all  *unnamedTables
}

func (t *unnamedTable) Close() error {
	t.all.mu.Lock()
	if _, ok := t.all.closed[t.name]; ok {
		t.all.closed[t.name] = true
	}
	t.all.mu.Unlock()
	return t.File.Close()
}
