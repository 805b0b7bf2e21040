package state

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/base/durable"
)

// fuse makes a store fail closed.
//
// Pebble retries a failed flush forever, repeats a failed sync of its manifest, and calls Fatalf on
// errors that it cannot handle, expecting the process to end. All of this is wrong here: after a failed
// sync the page cache may differ from the disk, and a failure of one group must not end the process. So
// the first error on a write path blows the fuse: from then on Pebble cannot change any file or name that
// belongs to the store, and every call on the store returns that error.
//
// No operation waits for the owner to close the store. Pebble's background work may hold locks that
// readers need, even to close a view, so it must end as soon as the disk has failed.
type fuse struct {
	// intact is canceled after err was set and onFatal has returned, so a caller that waits for it
	// continues only after the owner was notified. blown is its Done channel.
	intact context.Context
	cancel func()
	blown  <-chan struct{}

	// armed is set once the store has an owner, which will call Close.
	armed atomic.Bool

	mu struct {
		sync.Mutex
		err     error       // set once
		onFatal func(error) // may be nil
	}

	// released is closed when nothing uses the store any longer: pauses end then.
	released chan struct{}
	release  func()
}

func newFuse() *fuse {
	intact, cancel := context.WithCancel(context.Background())
	f := &fuse{intact: intact, cancel: cancel, blown: intact.Done(), released: make(chan struct{})}
	f.release = sync.OnceFunc(func() { close(f.released) })
	return f
}

// blow sets err as the store's final error and notifies the owner, unless an earlier error has done so.
func (f *fuse) blow(err error) {
	f.mu.Lock()
	if f.mu.err != nil {
		f.mu.Unlock()
		return
	}
	f.mu.err = err
	onFatal := f.mu.onFatal
	f.mu.Unlock()
	if onFatal != nil {
		onFatal(err)
	}
	f.cancel()
}

// arm sets the function that notifies the owner; nil: none. If the fuse has already blown, arm returns
// the error instead.
func (f *fuse) arm(onFatal func(error)) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.mu.err != nil {
		return f.mu.err
	}
	f.mu.onFatal = onFatal
	f.armed.Store(true)
	return nil
}

const (
	// flushPause is how long Pebble's background work pauses after each attempt on a failed disk, with no lock held.
	flushPause = 100 * time.Millisecond
	// errorPause is how long it pauses after it has reported an error, possibly with the lock held that
	// views need.
	errorPause = 10 * time.Millisecond
)

// pause delays work that Pebble repeats immediately after a failure, such as a flush, or reading the
// statistics of its tables. Otherwise a failed store that was not closed yet would use a whole core. Before
// the fuse is armed, nothing is repeated: see change. The pauses of background.paced use it too.
func (f *fuse) pause(d time.Duration) {
	if !f.armed.Load() {
		return
	}
	select {
	case <-f.released:
	case <-time.After(d):
	}
}

// error returns the error that blew the fuse, or nil.
func (f *fuse) error() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.mu.err
}

// change runs one change of the file system. After the fuse has blown, it only returns the error.
//
// Before the fuse is armed, a change that fails, or that is skipped because the fuse has blown, reports
// success to Pebble: pebble.Open repeats a flush until it succeeds, and if it gives up later, it leaves
// background work that panics. So pebble.Open runs to its end, and the caller then checks the fuse.
func (f *fuse) change(do func() error) error {
	err := f.error()
	if err == nil {
		if err = do(); err != nil {
			f.blow(err)
		}
	}
	if !f.armed.Load() {
		return nil
	}
	return err
}

// logger is Pebble's logger.
type logger struct {
	log  *slog.Logger
	fuse *fuse
}

func (l logger) Infof(format string, args ...any) {
	l.log.Debug("pebble says", slog.String("text", fmt.Sprintf(format, args...)))
}

func (l logger) Errorf(format string, args ...any) {
	l.log.Warn("pebble complains", slog.String("text", fmt.Sprintf(format, args...)))
}

// Fatalf returns, which Pebble does not expect; the fuse prevents any later change on the disk.
func (l logger) Fatalf(format string, args ...any) {
	l.fuse.blow(fmt.Errorf("pebble: "+format, args...))
}

// fusedFS executes changes while the fuse is intact, and reads always. Changes in checkpoints, which are
// outside the store's directory, bypass the fuse: they may fail without harm to the store.
type fusedFS struct {
	vfs.FS
	fuse   *fuse
	dir    string                  // of the store
	copies *atomic.Pointer[string] // directory of the checkpoints
	// obsolete records the files to remove. nil: they are removed at once.
	obsolete   *obsolete
	background *background
	unnamed    unnamedTables
}

// ofCopy reports whether name is a checkpoint, one of its files, or the parent directory of checkpoints.
func (fs *fusedFS) ofCopy(name string) bool {
	root := fs.copies.Load()
	if root == nil || name == fs.dir || fs.PathDir(name) == fs.dir {
		return false
	}
	return name == *root || fs.PathDir(name) == *root || fs.PathDir(fs.PathDir(name)) == *root
}

func (fs *fusedFS) Unwrap() vfs.FS { return fs.FS }

// Create syncs the directory before it creates a marker. Pebble creates a manifest, syncs its content,
// creates the marker that names it, and only then syncs the directory. A file system that keeps the
// later name but loses the earlier one would leave a marker that names a missing file.
func (fs *fusedFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	if fs.ofCopy(name) {
		return fs.FS.Create(name, c)
	}
	_ = fs.beforeMarker(name) // An error blows the fuse, so open fails too.
	f, err := fs.open(func() (vfs.File, error) { return fs.FS.Create(name, c) })
	switch base := fs.PathBase(name); {
	case isMarker(base) || strings.HasPrefix(base, manifestPrefix):
		if err != nil {
			f, err = vfs.NewMem().Create("discard", c)
		}
		return manifestFile{f, fs}, err
	case err != nil:
		return nil, err
	case strings.HasSuffix(name, TableSuffix):
		return fs.background.paced(fs.unnamed.add(name, f), c, fs.fuse.pause), nil
	}
	return f, nil
}

// beforeMarker syncs the directory of name, if name is a marker.
func (fs *fusedFS) beforeMarker(name string) error {
	if !isMarker(fs.PathBase(name)) {
		return nil
	}
	return fs.fuse.change(func() error { return durable.SyncDir(fs.FS, fs.PathDir(name)) })
}

// isMarker reports whether base is the name of a marker, a file that says which of several files is
// valid.
func isMarker(base string) bool { return strings.HasPrefix(base, "marker.") }

func (fs *fusedFS) OpenReadWrite(name string, c vfs.DiskWriteCategory, opts ...vfs.OpenOption) (vfs.File, error) {
	return fs.open(func() (vfs.File, error) { return fs.FS.OpenReadWrite(name, c, opts...) })
}

func (fs *fusedFS) ReuseForWrite(from, to string, c vfs.DiskWriteCategory) (vfs.File, error) {
	return fs.open(func() (vfs.File, error) { return fs.FS.ReuseForWrite(from, to, c) })
}

func (fs *fusedFS) open(do func() (vfs.File, error)) (vfs.File, error) {
	var file vfs.File
	err := fs.fuse.change(func() (err error) { file, err = do(); return err })
	if err == nil && file == nil { // the creation was only reported as successful: discard what is written
		file, err = vfs.NewMem().Create("discard", vfs.WriteCategoryUnspecified)
	}
	if err != nil {
		return nil, err
	}
	return &fusedFile{File: file, fuse: fs.fuse}, nil
}

// List counts as a change, because pebble.Open lists the directory once more near its end.
func (fs *fusedFS) List(dir string) (names []string, err error) {
	if fs.ofCopy(dir) {
		return fs.FS.List(dir)
	}
	err = fs.fuse.change(func() (err error) { names, err = fs.FS.List(dir); return err })
	return names, err
}

// GetDiskUsage is called by Pebble at the end of each flush and compaction, with no lock held. Pebble begins
// a failed flush again at once, so it pauses here.
func (fs *fusedFS) GetDiskUsage(dir string) (vfs.DiskUsage, error) {
	if fs.fuse.error() != nil {
		fs.fuse.pause(flushPause)
	}
	return fs.FS.GetDiskUsage(dir)
}

// OpenDir returns a directory whose failed sync blows the fuse and is not reported to Pebble, which
// would panic (atomicfs.Marker).
func (fs *fusedFS) OpenDir(name string) (vfs.File, error) {
	dir, err := fs.FS.OpenDir(name)
	if err != nil || fs.ofCopy(name) {
		return dir, err
	}
	return &fusedDir{File: dir, fuse: fs.fuse}, nil
}

func (fs *fusedFS) Link(from, to string) error {
	if fs.ofCopy(to) {
		return durable.LinkOrCopy(fs.FS, from, to)
	}
	return fs.fuse.change(func() error { return fs.FS.Link(from, to) })
}

func (fs *fusedFS) Rename(from, to string) error {
	return fs.fuse.change(func() error { return fs.FS.Rename(from, to) })
}

func (fs *fusedFS) MkdirAll(dir string, perm os.FileMode) error {
	if fs.ofCopy(dir) {
		return fs.FS.MkdirAll(dir, perm)
	}
	return fs.fuse.change(func() error { return fs.FS.MkdirAll(dir, perm) })
}

// Remove does not blow the fuse: a file that remains wastes space but does no harm. Remove syncs the
// directory before it removes a marker: Pebble creates the new marker, removes the old one, and only
// then syncs. A file system that keeps the removal but loses the new name would leave a store without a
// marker.
//
// After the fuse has blown, Remove still removes tables that no manifest can name. The output of a failed
// compaction may be what has filled the disk, and the store cannot be opened again without room.
func (fs *fusedFS) Remove(name string) error {
	if fs.ofCopy(name) {
		return fs.FS.Remove(name)
	}
	if err := fs.beforeMarker(name); err != nil {
		return err
	}
	if unnamed, err := fs.unnamed.take(name), fs.fuse.error(); err != nil && !unnamed {
		return err
	}
	if fs.obsolete != nil && !isMarker(fs.PathBase(name)) {
		fs.obsolete.note(name)
		return nil
	}
	return fs.FS.Remove(name)
}

func (fs *fusedFS) RemoveAll(name string) error {
	if fs.ofCopy(name) {
		return fs.FS.RemoveAll(name)
	}
	if err := fs.fuse.error(); err != nil {
		return err
	}
	return fs.FS.RemoveAll(name)
}

type fusedDir struct {
	vfs.File
	fuse *fuse
}

func (d *fusedDir) Sync() error {
	_ = d.fuse.change(d.File.Sync)
	return nil
}

// manifestFile is a fusedFile whose errors blow the fuse and are not reported to Pebble. Pebble changes its index of new tables
// before it writes the manifest, and does not undo that after an error. So it completes the change in memory, while the fuse
// keeps the tables that the manifest on the disk names. The same holds for the creation of a manifest, and for the marker that names it.
type manifestFile struct {
	vfs.File
	fs *fusedFS
}

func (f manifestFile) Write(b []byte) (int, error) {
	if f.fs.fuse.error() == nil {
		f.fs.unnamed.manifestWritten()
	}
	_, _ = f.File.Write(b)
	return len(b), nil
}

func (f manifestFile) Sync() error {
	_ = f.File.Sync()
	return nil
}

type fusedFile struct {
	vfs.File
	fuse *fuse
}

func (f *fusedFile) Write(b []byte) (n int, err error) {
	err = f.fuse.change(func() (err error) {
		if n, err = f.File.Write(b); err == nil && n < len(b) {
			err = io.ErrShortWrite
		}
		return err
	})
	return said(n, b, err)
}

// said returns the results of a write. A write that is only reported as successful must report all bytes
// as written: a writer that gets neither an error nor progress retries forever.
func said(n int, b []byte, err error) (int, error) {
	if err == nil {
		n = len(b)
	}
	return n, err
}

func (f *fusedFile) WriteAt(b []byte, at int64) (n int, err error) {
	err = f.fuse.change(func() (err error) { n, err = f.File.WriteAt(b, at); return err })
	return said(n, b, err)
}

func (f *fusedFile) Sync() error     { return f.fuse.change(f.File.Sync) }
func (f *fusedFile) SyncData() error { return f.fuse.change(f.File.SyncData) }

func (f *fusedFile) SyncTo(n int64) (full bool, err error) {
	err = f.fuse.change(func() (err error) { full, err = f.File.SyncTo(n); return err })
	return full, err
}
