// Package atomicfile replaces files so that readers see either the old or the new contents, even after a crash.
package atomicfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"time"
)

// Windows refuses to replace a file while another process is reading it, so a rename is retried there.
const (
	renameTimeout  = time.Second
	renameInterval = 10 * time.Millisecond
)

// Write creates or replaces the file at path, and gives it exactly the permissions in mode.
func Write(path string, content []byte, mode fs.FileMode) error {
	return Replace(path, filepath.Base(path)+".*.tmp", func(temp *os.File) error {
		_, err := temp.Write(content)
		return errors.Join(err, temp.Chmod(mode))
	})
}

// Replace calls fill with a private temporary file in path's directory, and then renames that file to path.
// pattern names the temporary file, as for os.CreateTemp. If fill fails, path is left unchanged.
func Replace(path, pattern string, fill func(*os.File) error) error {
	temp, err := os.CreateTemp(filepath.Dir(path), pattern)
	if err != nil {
		return err
	}
	defer func() {
		// Both calls fail harmlessly once the file has been renamed.
		_ = temp.Close()
		_ = os.Remove(temp.Name())
	}()

	if err := fill(temp); err != nil {
		return err
	}
	if err := errors.Join(temp.Sync(), temp.Close()); err != nil {
		return err
	}
	return Rename(temp.Name(), path)
}

// Rename durably renames a file within its directory. The caller must have synced the file's contents.
func Rename(from, to string) error {
	deadline := time.Now().Add(renameTimeout)
	for {
		err := os.Rename(from, to)
		if err == nil {
			return SyncDir(filepath.Dir(to))
		}
		if runtime.GOOS != "windows" || time.Now().After(deadline) {
			return err
		}
		<-time.After(renameInterval)
	}
}

// SyncDir makes a directory's entries durable. It does nothing where that is impossible: on Windows, on some
// network file systems, and in a directory that the user may write to but not read.
func SyncDir(path string) error {
	if runtime.GOOS == "windows" {
		return nil
	}

	dir, err := os.Open(path)
	if errors.Is(err, fs.ErrPermission) {
		return nil
	}
	if err != nil {
		return err
	}

	err = dir.Sync()
	if errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		err = nil
	}
	return errors.Join(err, dir.Close())
}
