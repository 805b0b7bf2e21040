package onhost

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/tidaldb/tidal/daemon/backup/place"
)

// DiskOf inspects the data directory at path.
func DiskOf(path string) (Disk, error) {
	dir := place.RealPath(path)
	nearest := dir
	for !exists(nearest) {
		nearest = filepath.Dir(nearest)
	}

	var usage syscall.Statfs_t
	if err := syscall.Statfs(nearest, &usage); err != nil {
		return Disk{}, fmt.Errorf("%s: %w", nearest, err)
	}
	return Disk{DataDir: dir, IsMount: isMount(dir), FreeBytes: int64(usage.Bavail) * int64(usage.Bsize)}, nil
}

// isMount reports whether files cannot be renamed from dir to its parent.
func isMount(dir string) bool {
	var own, parent syscall.Stat_t
	if syscall.Stat(dir, &own) != nil || syscall.Stat(filepath.Dir(dir), &parent) != nil {
		return false
	}

	// A bind mount can have its parent's device. Linux compares the mounts before it looks up the file, so
	// renaming a file that does not exist detects this case without changing anything.
	missing := rand.Text()
	err := syscall.Rename(filepath.Join(dir, missing), filepath.Join(filepath.Dir(dir), missing))
	return own.Dev != parent.Dev || errors.Is(err, syscall.EXDEV)
}

// Holder returns the id of the process that is using the data directory, or 0 if there is none.
func (d Disk) Holder() int {
	file, err := os.Open(filepath.Join(d.DataDir, lockFile))
	if err != nil {
		return 0
	}
	defer func() { _ = file.Close() }() // Nothing was written.

	query := syscall.Flock_t{Type: syscall.F_WRLCK}
	if err := syscall.FcntlFlock(file.Fd(), syscall.F_GETLK, &query); err != nil || query.Type == syscall.F_UNLCK {
		return 0
	}
	return int(query.Pid)
}
