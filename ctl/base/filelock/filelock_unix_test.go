//go:build unix

package filelock

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// Every release locks with flock(2). On Linux, a lock of another kind would not conflict with theirs.
func TestNew_ConflictsWithFlock(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	lock := New(path)
	if locked, err := lock.TryLock(); !locked {
		t.Fatalf("a free lock was not acquired: %v", err)
	}

	other, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = other.Close() }()
	lockOther := func() error { return syscall.Flock(int(other.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) }

	if err := lockOther(); !errors.Is(err, syscall.EWOULDBLOCK) {
		t.Errorf("flock on a locked file returned %v", err)
	}
	if err := errors.Join(lock.Close(), lockOther()); err != nil {
		t.Fatal(err)
	}
	if locked, err := lock.TryLock(); locked || err != nil {
		t.Errorf("while flock holds the file: locked %t, error %v", locked, err)
	}
}
