package filelock

import (
	"fmt"
	"os"
	"path/filepath"
	"time"
)

const (
	// editWithin bounds the wait of Edit. An edit takes milliseconds, but many commands may wait, and one may be suspended.
	editWithin = 30 * time.Second
	tryEvery   = 10 * time.Millisecond
)

// Wait is Try, but returns false only after other processes have had the lock for some time.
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

// Edit calls edit, which reads and replaces the file at path, while no other Edit of that file runs.
//
// A rename would take the lock away from the path, so the lock is on a hidden file beside it, which stays. If that file cannot be
// opened or locked, as on some network file systems, edit runs without the lock: a single command must work there too.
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
