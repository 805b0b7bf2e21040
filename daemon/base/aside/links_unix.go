//go:build unix

package aside

import (
	"io/fs"
	"syscall"
)

// links returns a file's number of hard links, or 0 if it is unknown.
func links(info fs.FileInfo) int {
	if stat, ok := info.Sys().(*syscall.Stat_t); ok {
		return int(stat.Nlink)
	}
	return 0
}
