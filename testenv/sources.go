package testenv

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// DependOnSources makes `go test` run the calling test again after a source file of tidald or tidalctl has changed. A test that
// builds one of them needs it: the go command knows only the imports of a test and the files that it opens, and would report the
// cached result of an earlier binary. It has no effect in TestMain. root is the directory of the module.
func DependOnSources(root string) error {
	_, err := os.Stat(filepath.Join(root, "go.mod"))
	for _, dir := range []string{"cmd", "ctl", "daemon", "runbooks", "tui"} {
		// For a directory that was read, the go command compares the size and the time of each file.
		err = errors.Join(err, filepath.WalkDir(filepath.Join(root, dir), skipInstalled))
	}
	if err != nil {
		return fmt.Errorf("list the sources: %w", err)
	}
	return nil
}

// skipInstalled keeps a walk out of the packages of npm and of Python that a developer has installed for the clients.
func skipInstalled(_ string, entry fs.DirEntry, err error) error {
	if err == nil && entry.IsDir() && slices.Contains([]string{"node_modules", "venv", ".venv"}, entry.Name()) {
		return fs.SkipDir
	}
	return err
}
