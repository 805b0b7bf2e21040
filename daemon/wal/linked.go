package wal

import (
	"fmt"
	"io/fs"
	"syscall"
)

// checkLinked returns an error unless the file of s is still the one that Open would find. The kernel accepts writes
// and syncs to an open file that has been deleted, moved or replaced, but a restart loses them. In that case the error
// wraps fs.ErrNotExist.
//
// Call it after the sync, so that it also catches a deletion during the write.
func (l *Log) checkLinked(s *segment) error {
	path := l.opts.FS.PathJoin(l.opts.Dir, s.name())
	onDisk, err := l.opts.FS.Stat(path)
	if err != nil {
		return fmt.Errorf("check that the log segment still exists: %w", err)
	}

	open, err := s.file.Stat()
	if err != nil {
		return fmt.Errorf("check that the log segment still exists: %w", err)
	}

	if inode(onDisk) != inode(open) {
		return fmt.Errorf("log segment %s was replaced by another file: %w", path, fs.ErrNotExist)
	}
	return nil
}

// inode returns the inode number in info, or 0 for an in-memory file system.
func inode(info fs.FileInfo) uint64 {
	if stat, ok := info.Sys().(*syscall.Stat_t); ok {
		return stat.Ino
	}
	return 0
}
