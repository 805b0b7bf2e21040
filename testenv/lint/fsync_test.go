package lint

import (
	"go/ast"
	"slices"
	"strings"
	"testing"
)

// On macOS, fsync(2) leaves the data in the cache of the drive, and only F_FULLFSYNC makes it durable. The Sync method
// of os.File uses F_FULLFSYNC there, and so do Sync, SyncData and SyncTo of Pebble's files, which call it.
func TestSyncs_ReachTheDiskOnMacOS(t *testing.T) {
	direct := []string{"syscall.Fsync", "syscall.Fdatasync", "unix.Fsync", "unix.Fdatasync"}
	for _, p := range packages(t) {
		for _, f := range p.files {
			if f.test || strings.HasSuffix(f.name, "_linux.go") {
				continue
			}
			calls(f, func(call *ast.CallExpr, name string) {
				if slices.Contains(direct, name) {
					t.Errorf("%s calls %s, which is not durable on macOS; use the Sync method of the file", f.at(call), name)
				}
			})
		}
	}
}
