package main

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestDataFS_GivesAwayWhatRootCreates(t *testing.T) {
	t.Parallel()
	const service = 64123 // No account has this id.
	dir := t.TempDir()
	if err := os.Chown(dir, service, service); err != nil {
		t.Skipf("only root can give a directory away: %v", err)
	}

	disk := dataFS(dir)
	if err := disk.MkdirAll(filepath.Join(dir, "a", "b"), 0o700); err != nil {
		t.Fatal(err)
	}

	created, createErr := disk.Create(filepath.Join(dir, "created"), vfs.WriteCategoryUnspecified)
	opened, openErr := disk.OpenReadWrite(filepath.Join(dir, "opened"), vfs.WriteCategoryUnspecified)
	lock, lockErr := disk.Lock(filepath.Join(dir, "lock"))
	if err := errors.Join(createErr, openErr, lockErr); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(created.Close(), opened.Close(), lock.Close()); err != nil {
		t.Fatal(err)
	}

	for _, name := range []string{"a", "a/b", "created", "opened", "lock"} {
		var s syscall.Stat_t
		if err := syscall.Lstat(filepath.Join(dir, name), &s); err != nil || s.Uid != service || s.Gid != service {
			t.Errorf("%s belongs to %d:%d: %v", name, s.Uid, s.Gid, err)
		}
	}
}
