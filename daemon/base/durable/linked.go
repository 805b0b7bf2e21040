package durable

import (
	"fmt"
	"os"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// CheckLinked returns an error unless path still leads to the open file f. The kernel accepts writes and syncs to an
// open file that has been deleted, moved or replaced, but a restart loses them. In that case the error wraps
// os.ErrNotExist.
//
// Call it after the sync, so that it also catches a deletion during the write.
func CheckLinked(fs vfs.FS, path string, f vfs.File) error {
	onDisk, err := fs.Stat(path)
	if err != nil {
		return fmt.Errorf("check that the file still exists: %w", err)
	}

	open, err := f.Stat()
	if err != nil {
		return fmt.Errorf("check that the file still exists: %w", err)
	}

	if inode(onDisk) != inode(open) {
		return fmt.Errorf("%s was replaced by another file: %w", path, os.ErrNotExist)
	}
	return nil
}

// inode returns the inode number in info, or 0 for an in-memory file system.
func inode(info os.FileInfo) uint64 {
	if stat, ok := info.Sys().(*syscall.Stat_t); ok {
		return stat.Ino
	}
	return 0
}
