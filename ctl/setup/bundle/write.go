package bundle

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"

	"github.com/tidaldb/tidal/daemon/durable/owner"
)

// NoGroup tells WriteFile to inherit the directory's ownership instead of setting a group.
const NoGroup = -1

// WriteFile atomically and durably creates or replaces the file at path. Its permissions are never wider than
// mode.
func WriteFile(path string, content []byte, mode fs.FileMode, group int) error {
	temp, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".*")
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(temp.Name()) }() // After the rename there is nothing to remove.

	_, err = temp.Write(content)
	if err == nil && group != NoGroup {
		err = temp.Chown(-1, group)
	} else if err == nil {
		err = owner.Inherit(temp)
	}
	if err := errors.Join(err, temp.Chmod(mode), temp.Sync(), temp.Close()); err != nil {
		return err
	}

	if err := os.Rename(temp.Name(), path); err != nil {
		return err
	}
	return syncDir(filepath.Dir(path))
}

func syncDir(path string) error {
	if runtime.GOOS == "windows" { // Windows cannot sync directories.
		return nil
	}

	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
