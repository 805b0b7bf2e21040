package auth

import (
	"os"

	"golang.org/x/sys/unix"
)

// mountedSecret reports whether f is on a read-only tmpfs, as Kubernetes secrets are. Read-only alone is not
// enough, because systemd presents every disk to a service that way.
func mountedSecret(f *os.File) bool {
	var fs unix.Statfs_t
	return unix.Fstatfs(int(f.Fd()), &fs) == nil && fs.Flags&unix.ST_RDONLY != 0 && fs.Type == unix.TMPFS_MAGIC
}
