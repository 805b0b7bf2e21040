package backup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/base/durable/owner"
)

// storeDirs returns the names of the directories that a store can have.
func storeDirs() []string {
	return []string{"backups", "encrypted", "erasures", "locks", "log", "objects", "policies"}
}

// foreignEntry returns the name of an entry in dir that is not part of a backup store. It returns "" if there
// is none or dir is unreadable.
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

// giveStore creates dir if necessary, and recursively chowns the store to user and group. On a new host, the
// service user's uid may differ from the one that wrote the files.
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
		if errors.Is(err, fs.ErrNotExist) || err == nil && !info.IsDir() { // Never follow a symbolic link as root.
			continue
		}
		if _, err := owner.Give(path, user, group); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	return nil
}

// mkdirAllOpen is like os.MkdirAll with mode 0755, but ignores the umask. The store's files are protected by
// its subdirectories' permissions.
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
