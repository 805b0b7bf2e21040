// Package filelock provides file locks that keep two tidalctl processes from working in the same directory or
// changing the same file.
package filelock

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/gofrs/flock"
)

const (
	// editWithin is how long Edit waits for the lock. An edit takes milliseconds, but many commands may be
	// queued, and one may be suspended.
	editWithin = 30 * time.Second
	tryEvery   = 10 * time.Millisecond
)

// New returns an unlocked lock on the file at path. Locking creates the file if it is missing, and opens it for
// writing, which NFS requires for an exclusive lock.
func New(path string) *flock.Flock {
	return flock.New(path, flock.SetFlag(os.O_CREATE|os.O_RDWR))
}

// Wait acquires lock. It returns false if another process still holds it after the duration within.
func Wait(lock *flock.Flock, within time.Duration) (bool, error) {
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()

	locked, err := lock.TryLockContext(ctx, tryEvery)
	if errors.Is(err, context.DeadlineExceeded) {
		return false, nil
	}
	return locked, err
}

// Edit calls edit, which reads and replaces the file at path, while excluding any other Edit of that file.
//
// A lock on the file itself would not survive the rename, so Edit locks a hidden file next to it, which is
// never removed. If that file cannot be opened or locked, as on some network file systems, edit runs without
// the lock, so that a single command still works there.
func Edit(path string, edit func() error) error {
	name := filepath.Join(filepath.Dir(path), "."+filepath.Base(path)+".lock")
	lock := New(name)
	defer func() { _ = lock.Close() }() // The file has no content.

	if locked, err := Wait(lock, editWithin); !locked && err == nil {
		return fmt.Errorf("another command has held the lock %s for %s; wait for it to finish, and rerun this one", name, editWithin)
	}
	return edit()
}
