package filelock

import (
	"fmt"
	"os"
	"path/filepath"
	"time"
)

const (
	// editWithin is how long Edit waits for the lock. An edit takes milliseconds, but many commands may be
	// queued, and one may be suspended.
	editWithin = 30 * time.Second
	tryEvery   = 10 * time.Millisecond
)

// Wait is like Try, but keeps retrying for the duration within before it returns false.
func Wait(file *os.File, within time.Duration) (bool, error) {
	deadline := time.Now().Add(within)
	tries := time.NewTicker(tryEvery)
	defer tries.Stop()

	for {
		locked, err := Try(file)
		if locked || err != nil || time.Now().After(deadline) {
			return locked, err
		}
		<-tries.C
	}
}

// Edit calls edit, which reads and replaces the file at path, while excluding any other Edit of that file.
//
// A lock on the file itself would not survive the rename, so Edit locks a hidden file next to it, which is
// never removed. If that file cannot be opened or locked, as on some network file systems, edit runs without
// the lock, so that a single command still works there.
func Edit(path string, edit func() error) error {
	name := filepath.Join(filepath.Dir(path), "."+filepath.Base(path)+".lock")
	lock, err := os.OpenFile(name, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return edit()
	}
	defer func() { _ = lock.Close() }() // The file has no content.

	if locked, err := Wait(lock, editWithin); !locked && err == nil {
		return fmt.Errorf("another command has held the lock %s for %s; wait for it to finish, and rerun this one", name, editWithin)
	}
	return edit()
}
