package backup

import (
	"errors"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// A backup to a disk that is full fails and leaves no half-written file. With more room, the next one copies what is
// missing.
func TestSave_ContinuesOnceTheDiskHasRoom(t *testing.T) {
	disk := t.TempDir()
	if err := unix.Mount("tidal", disk, "tmpfs", 0, "size=1m"); err != nil {
		t.Skipf("mounting a small disk: %v", err)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(disk, 0); err != nil {
			t.Error(err)
		}
	})
	store := Dir{Path: filepath.Join(disk, "store")}
	f := files{"1.sst": strings.Repeat("1", 400<<10), "2.sst": strings.Repeat("2", 400<<10), "3.sst": strings.Repeat("3", 400<<10)}
	s := snapshotOf(1, f, "1.sst", "2.sst", "3.sst")
	if _, err := Save(t.Context(), store, s, f, day, quiet); !errors.Is(err, unix.ENOSPC) {
		t.Fatalf("a backup to a full disk: %v", err)
	}
	if err := filepath.WalkDir(disk, func(file string, e fs.DirEntry, err error) error {
		if strings.HasPrefix(e.Name(), ".") {
			t.Errorf("%s is left", file)
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	// The files are written at the same time. Usually one or two of them had room, but seldom none.
	stored, err := contents(t.Context(), store)
	if err != nil {
		t.Fatal(err)
	}
	missing := s.Bytes - int64(len(stored))*400<<10
	if err := unix.Mount("tidal", disk, "tmpfs", unix.MS_REMOUNT, "size=4m"); err != nil {
		t.Fatal(err)
	}
	b, err := Save(t.Context(), store, s, f, day, quiet)
	if err != nil || b.NewBytes == 0 || b.NewBytes != missing {
		t.Errorf("%d bytes were copied, and %d were missing: %v", b.NewBytes, missing, err)
	}
}
