//go:build unix

package bundle

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// The umask belongs to the process, so no test of this package may be parallel.
func TestApply_LetsTheServiceEnterDespiteTheUmask(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0o077))
	dir := filepath.Join(t.TempDir(), "tidal")
	b, _ := example(t, 1)
	install(t, dir, b, os.Getgid())

	if info, err := os.Stat(dir); err != nil || info.Mode().Perm() != 0o755 {
		t.Errorf("the directory is %v, %v", info, err)
	}
}
