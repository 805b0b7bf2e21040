//go:build !windows

package owner

import (
	"io/fs"
	"os"
	"syscall"
)

// idsOf returns a file's uid and gid, or false if the file system does not provide them.
func idsOf(info fs.FileInfo) (ids, bool) {
	s, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return ids{}, false
	}
	return ids{int(s.Uid), int(s.Gid)}, true
}

// openNew safely opens a path that this process has just created. The directory's owner could have replaced
// it with a symlink to any other file.
func openNew(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_RDONLY|syscall.O_NOFOLLOW, 0)
}
