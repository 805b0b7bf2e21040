package onhost

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/atomicfile"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/restoration"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/place"
	"github.com/tidaldb/tidal/daemon/base/aside"
)

const (
	// lockFile is the file that a running member keeps locked.
	lockFile = "LOCK"
	// awaitedFile is where an empty member records that an existing cluster has called it.
	awaitedFile = "awaited"
	// reserveBytes leaves room for the new cluster's first log segments.
	reserveBytes = 128 << 20
)

// Disk describes the member's data directory, which need not exist.
type Disk struct {
	DataDir   string // contains no symbolic links
	IsMount   bool
	FreeBytes int64
}

// beside returns the path of a directory that is on the data's file system, but that the member ignores.
// Moving the data there is a rename, which needs neither time nor room.
func (d Disk) beside(name string) string { return aside.Path(d.DataDir, d.IsMount, name) }

// copies returns the directory for the host's copies of backups.
func (d Disk) copies() string { return d.beside(aside.CopyName) }

// copyOf returns the directory for p's copy. It is named after the full backup, so that a run that was
// interrupted before it stored its plan does not have to copy that backup again.
func (d Disk) copyOf(p restoration.Plan) string { return filepath.Join(d.copies(), p.Point.Backup) }

// makeDir creates dir, a result of beside, so that only its owner can read it.
func (d Disk) makeDir(dir string) error {
	if err := refuseLinks(dir); err != nil {
		return err
	}
	if err := bundle.MakeDataDir(dir); err != nil || !d.IsMount {
		return err
	}

	// The member has to list lost+found to find its old data.
	return os.Chmod(filepath.Dir(dir), 0o755)
}

// refuseLinks returns an error if path leads through a symbolic link. The member's user can create links in its data
// directory, which root must not follow.
func refuseLinks(path string) error {
	if place.RealPath(path) != path {
		return errors.New(path + " leads through a symbolic link; remove the link")
	}
	return nil
}

// contains reports whether path is the data directory or lies within it.
func (d Disk) contains(path string) bool {
	return strings.HasPrefix(place.RealPath(path)+"/", d.DataDir+"/")
}

// contents returns the names of the entries that a restore moves aside.
func (d Disk) contents() (names []string, _ error) {
	entries, err := os.ReadDir(d.DataDir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}

	for _, entry := range entries {
		if entry.Name() != aside.LostAndFound {
			names = append(names, entry.Name())
		}
	}
	return names, err
}

// checkContents keeps a mistake in TIDAL_DATA_DIR from moving another program's files.
func (d Disk) checkContents() error {
	names, err := d.contents()
	isOfMember := func(name string) bool {
		return slices.Contains([]string{"member", "votes", "groups", lockFile, api.NewClusterFile}, name)
	}
	if err != nil || len(names) == 0 || slices.ContainsFunc(names, isOfMember) {
		return err
	}
	return fmt.Errorf("the data directory %s contains %s, but no member's data; move its contents away", d.DataDir, names[0])
}

// checkRoom returns an error unless the restored data fits next to the old data and, if copies is set, a copy
// of the backup.
func (d Disk) checkRoom(ctx context.Context, p restoration.Plan, copies bool) error {
	needed := p.Point.Bytes + reserveBytes
	if copies {
		copied, err := backup.Dir{Path: d.copyOf(p)}.List(ctx, "")
		if err != nil {
			return err
		}

		missing := p.Point.Bytes
		for _, file := range copied {
			missing -= file.Bytes
		}
		needed += max(missing, 0)
	}

	if d.FreeBytes < needed {
		return fmt.Errorf("the restore needs %s next to the old data in %s, but only %s is free", words.Bytes(needed), d.DataDir, words.Bytes(d.FreeBytes))
	}
	return nil
}

// moveAside empties the data directory, and returns the directory that now has its contents, or an empty
// string if there were none. The data directory itself stays, because it may be a mount point, a link's target
// or a path in the unit's sandbox.
func (d Disk) moveAside(p restoration.Plan) (string, error) {
	dir := d.beside(aside.OldDataPrefix + p.ID)
	names, err := d.contents()
	if err != nil {
		return "", err
	}
	if _, err := os.Stat(dir); err != nil && len(names) == 0 {
		return "", nil
	}

	if err := d.makeDir(dir); err != nil {
		return "", err
	}
	for _, name := range names {
		// If the member was started by hand after an interrupted move, it may have recreated a file.
		target := filepath.Join(dir, name)
		for exists(target) {
			target += ".later"
		}
		if err := os.Rename(filepath.Join(d.DataDir, name), target); err != nil {
			return "", err
		}
	}
	return dir, errors.Join(atomicfile.SyncDir(dir), atomicfile.SyncDir(filepath.Dir(dir)), atomicfile.SyncDir(d.DataDir))
}

// asides returns the directories that moveAside has created, oldest first.
func (d Disk) asides() (dirs []string) {
	parent, prefix := filepath.Split(d.beside(aside.OldDataPrefix))
	entries, _ := os.ReadDir(parent) // The list is only informational, and must not block a restore.

	for _, entry := range entries {
		if entry.IsDir() && strings.HasPrefix(entry.Name(), prefix) {
			dirs = append(dirs, filepath.Join(parent, entry.Name()))
		}
	}
	return dirs
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
