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
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/place"
	"github.com/tidaldb/tidal/daemon/base/aside"
)

const (
	// lockFile is the file that a running member keeps locked.
	lockFile = "LOCK"
	// completeFile matches the file that a member writes last when it gets its first data.
	completeFile = "groups/0/marker.current.*"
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

// copy returns the directory for the host's copy of the backup, and staged the one in which the member looks for it.
func (d Disk) copy() string   { return d.beside(aside.CopyName) }
func (d Disk) staged() string { return filepath.Join(d.DataDir, api.StagedBackupDir) }

// targetOfCopy returns the target for which the copy is complete, or an empty string.
func (d Disk) targetOfCopy() string { return readLine(filepath.Join(d.copy(), api.StagedTargetFile)) }

// unstage takes the backup away from the member, and keeps it as the host's copy unless there is a newer one.
func (d Disk) unstage() error {
	if !exists(d.staged()) {
		return nil
	}
	if exists(d.copy()) || refuseLinks(d.staged()) != nil {
		return os.RemoveAll(d.staged())
	}

	if err := d.makeDir(d.copy()); err != nil { // Its parent may be missing too.
		return err
	}
	return errors.Join(os.Remove(d.copy()), rename(d.staged(), d.copy()))
}

// hasData reports whether the data directory has a cluster's data. What a member has restored or fetched only in part
// does not count, because it cannot have voted with it.
func (d Disk) hasData() bool {
	if d.marker() == "" {
		return bundle.HasData(d.DataDir)
	}

	found, _ := fs.Glob(os.DirFS(d.DataDir), completeFile) // The pattern is valid.
	return len(found) > 0
}

// marker returns the id of the attempt that has emptied the data directory, or an empty string. The marker is in that
// directory, so it vanishes if the disk is lost or the old data is put back by hand.
func (d Disk) marker() string { return readLine(filepath.Join(d.DataDir, api.RestoreIDFile)) }

// mark records that the attempt with the given id has emptied the data directory.
func (d Disk) mark(id string) error {
	if err := bundle.MakeDataDir(d.DataDir); err != nil {
		return err
	}

	// tidald would reject the temporary file of an atomic write. A marker that a crash has cut short matches no id.
	file, err := os.OpenFile(filepath.Join(d.DataDir, api.RestoreIDFile), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	_, err = file.WriteString(id + "\n")
	return errors.Join(err, file.Sync(), file.Close(), atomicfile.SyncDir(d.DataDir))
}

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

// contents returns the names of the entries that a restore moves aside. Any marker comes last, so that it stays for as long as
// anything that it describes.
func (d Disk) contents() (names []string, _ error) {
	entries, err := os.ReadDir(d.DataDir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}

	for _, entry := range entries {
		if name := entry.Name(); name != aside.LostAndFound && name != api.RestoreIDFile {
			names = append(names, name)
		}
	}
	if exists(filepath.Join(d.DataDir, api.RestoreIDFile)) {
		names = append(names, api.RestoreIDFile)
	}
	return names, err
}

// checkContents keeps a mistake in TIDAL_DATA_DIR from moving another program's files.
func (d Disk) checkContents() error {
	names, err := d.contents()
	isOfMember := func(name string) bool {
		return slices.Contains([]string{"member", "votes", "groups", lockFile, api.NewClusterFile, api.StagedBackupDir, api.RestoreIDFile}, name)
	}
	if err != nil || len(names) == 0 || slices.ContainsFunc(names, isOfMember) {
		return err
	}
	return fmt.Errorf("the data directory %s contains %s, but no member's data; move its contents away", d.DataDir, names[0])
}

// checkRoom returns an error unless the data of a backup of the given size fits next to the old data and, if copies is set,
// a copy of that backup.
func (d Disk) checkRoom(ctx context.Context, size int64, copies bool) error {
	needed := size + reserveBytes
	if copies {
		copied, err := backup.Dir{Path: d.copy()}.List(ctx, "")
		if err != nil {
			return err
		}

		missing := size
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

// moveAside moves the data directory's contents to dir, a result of beside. The data directory itself stays, because it may
// be a mount point, a link's target or a path in the unit's sandbox.
func (d Disk) moveAside(dir string) error {
	names, err := d.contents()
	if err != nil || len(names) == 0 {
		return err
	}

	if err := d.makeDir(dir); err != nil {
		return err
	}
	return moveAll(names, d.DataDir, dir)
}

// moveBack undoes moveAside, and removes dir.
func (d Disk) moveBack(dir string) error {
	if err := errors.Join(refuseLinks(dir), bundle.MakeDataDir(d.DataDir)); err != nil {
		return err
	}
	names, err := Disk{DataDir: dir}.contents()
	if err != nil {
		return err
	}

	if err := moveAll(names, dir, d.DataDir); err != nil {
		return err
	}
	return os.Remove(dir)
}

// overlaps reports whether dir and the data directory have an entry of the same name, and therefore cannot be two parts of
// one member's data.
func (d Disk) overlaps(dir string) bool {
	names, err := d.contents()
	return err != nil || slices.ContainsFunc(names, func(name string) bool { return name != api.RestoreIDFile && exists(filepath.Join(dir, name)) })
}

// clear deletes the data directory's contents.
//
// REQUIRES: they have come from a restore, and contain no cluster's data.
func (d Disk) clear() error {
	if d.hasData() {
		return errors.New(d.DataDir + " has data again")
	}

	names, err := d.contents()
	for _, name := range names {
		err = errors.Join(err, os.RemoveAll(filepath.Join(d.DataDir, name)))
	}
	return errors.Join(err, atomicfile.SyncDir(d.DataDir))
}

// moveAll durably moves the named entries between two directories.
func moveAll(names []string, from, to string) error {
	for _, name := range names {
		if err := os.Rename(filepath.Join(from, name), filepath.Join(to, name)); err != nil {
			return err
		}
	}
	return errors.Join(atomicfile.SyncDir(to), atomicfile.SyncDir(filepath.Dir(to)), atomicfile.SyncDir(from))
}

// rename is a durable os.Rename.
func rename(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return errors.Join(atomicfile.SyncDir(filepath.Dir(to)), atomicfile.SyncDir(filepath.Dir(from)))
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

// readLine returns the text of a small file without its line break, or an empty string if it cannot be read.
func readLine(path string) string {
	const maxBytes = 1024
	text, _ := keyfile.Read(path, maxBytes)
	return strings.TrimSpace(string(text))
}
