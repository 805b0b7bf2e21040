package staging

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/base/durable/owner"
)

// partialDir, in a data directory, holds a copy until it is complete. tidald refuses an otherwise empty directory with
// such an unknown entry, so an interrupted copy cannot lead to an empty cluster.
const partialDir = api.StagedBackupDir + ".partial"

// DataDir is the path of a member's data directory, which need not exist.
type DataDir string

func (d DataDir) staged() string  { return filepath.Join(string(d), api.StagedBackupDir) }
func (d DataDir) partial() string { return filepath.Join(string(d), partialDir) }

// Occupant returns the name of an entry that keeps a backup from being staged in d, or "" if there is none.
func (d DataDir) Occupant() (string, error) {
	entries, err := os.ReadDir(string(d))
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}

	directories := []string{"lost+found", api.StagedBackupDir, partialDir}
	for _, e := range entries {
		isExpected := e.IsDir() && slices.Contains(directories, e.Name()) || e.Name() == api.NewClusterFile
		if !isExpected {
			return e.Name(), nil
		}
	}
	return "", err
}

// IsStaged reports whether d has a complete copy, from which its member will restore.
func (d DataDir) IsStaged() bool {
	_, err := os.Lstat(d.staged())
	return err == nil
}

// RemovePartial removes what an interrupted Stage has left in d.
func (d DataDir) RemovePartial() error { return os.RemoveAll(d.partial()) }

// Stage copies p into d, which must exist and have no Occupant, so that its member restores p at the next start. It
// replaces any backup that was staged earlier. Files that root creates belong to the directory's owner.
func (c Copier) Stage(ctx context.Context, store string, identity []string, p Point, d DataDir) error {
	if err := checkApart(store, string(d)); err != nil {
		return err
	}

	if d.IsStaged() {
		if err := d.RemovePartial(); err != nil {
			return err
		}
		if err := d.rename(ctx, d.staged(), d.partial()); err != nil {
			return err
		}
	}

	if err := owner.MkdirAll(d.partial(), 0o700); err != nil {
		return err
	}
	if err := c.Copy(ctx, store, identity, p, d.partial()); err != nil {
		return err
	}
	return d.rename(ctx, d.partial(), d.staged())
}

// rename durably renames an entry of d.
func (d DataDir) rename(ctx context.Context, from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}

	dir, err := filepath.Abs(string(d))
	if err != nil {
		return err
	}
	return backup.Dir{Path: dir}.Sync(ctx, []string{filepath.Base(to)})
}
