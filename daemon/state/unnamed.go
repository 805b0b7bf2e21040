package state

import (
	"maps"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// unnamedTables are the new tables that the manifest on the disk certainly does not name. Pebble closes a table before it adds it to the
// manifest, so these are the tables that were not closed yet when the manifest was last written.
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

// take forgets a file that is about to be removed, and reports whether it was one of the tables.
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
