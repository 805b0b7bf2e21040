package main

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// dataFS returns the file system to use for writing under dir. If the process is root and another user owns
// dir, new files are chowned to that user, so that a member that root once ran by hand can still start as a
// service.
func dataFS(dir string) vfs.FS {
	info, err := os.Stat(dir)
	if err != nil || os.Geteuid() != 0 {
		return vfs.Default
	}
	if s, ok := info.Sys().(*syscall.Stat_t); ok && s.Uid != 0 {
		return givingFS{FS: vfs.Default, user: int(s.Uid), group: int(s.Gid)}
	}
	return vfs.Default
}

// givingFS chowns the files that it creates to the directory's owner. Failures are ignored, because in some
// containers root lacks that privilege but is the only user that ever opens the files.
type givingFS struct {
	vfs.FS
	user, group int
}

func (g givingFS) give(name string) { _ = os.Lchown(name, g.user, g.group) }

// Create implements vfs.FS.
func (g givingFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	defer g.give(name)
	return g.FS.Create(name, category)
}

// OpenReadWrite implements vfs.FS.
func (g givingFS) OpenReadWrite(name string, category vfs.DiskWriteCategory, opts ...vfs.OpenOption) (vfs.File, error) {
	defer g.give(name)
	return g.FS.OpenReadWrite(name, category, opts...)
}

// ReuseForWrite implements vfs.FS.
func (g givingFS) ReuseForWrite(from, name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	defer g.give(name)
	return g.FS.ReuseForWrite(from, name, category)
}

// Lock implements vfs.FS.
func (g givingFS) Lock(name string) (io.Closer, error) {
	defer g.give(name)
	return g.FS.Lock(name)
}

// MkdirAll implements vfs.FS.
func (g givingFS) MkdirAll(dir string, mode os.FileMode) error {
	for name := dir; name != g.PathDir(name); name = g.PathDir(name) {
		if _, err := os.Lstat(name); !errors.Is(err, fs.ErrNotExist) {
			break
		}
		defer g.give(name)
	}
	return g.FS.MkdirAll(dir, mode)
}

// Unwrap implements vfs.FS.
func (g givingFS) Unwrap() vfs.FS { return g.FS }
