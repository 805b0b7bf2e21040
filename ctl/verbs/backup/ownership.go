package backup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/durable/owner"
)

// storeDirs returns the names of the directories that a store can have.
func storeDirs() []string { return []string{"backups", "encrypted", "locks", "log", "objects"} }

// foreignEntry returns the name of something in dir that is no part of a store; empty: there is none, or dir cannot be read.
func foreignEntry(dir string) string {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		ofFileSystem := e.Name() == "lost+found" || strings.HasPrefix(e.Name(), ".")
		if !ofFileSystem && !slices.Contains(storeDirs(), e.Name()) {
			return e.Name()
		}
	}
	return ""
}

// giveStore creates the directory of a store if it is missing, and gives the store to a user. On a new host, that user can have another
// id than the one that has saved the files.
func giveStore(dir string, user, group int) error {
	if err := mkdirAllOpen(dir); err != nil {
		return err
	}
	if err := os.Chown(dir, user, group); err != nil {
		return err
	}

	for _, name := range storeDirs() {
		path := filepath.Join(dir, name)
		info, err := os.Lstat(path)
		if errors.Is(err, fs.ErrNotExist) || err == nil && !info.IsDir() { // A link could lead root anywhere.
			continue
		}
		if _, err := owner.Give(path, user, group); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	return nil
}

// mkdirAllOpen creates a directory and those above it, so that everybody can enter them whatever the umask is. The directories inside a
// store protect its files.
func mkdirAllOpen(dir string) error {
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := mkdirAllOpen(filepath.Dir(dir)); err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}
	return os.Chmod(dir, 0o755)
}
