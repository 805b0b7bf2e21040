// Package aside finds the directories that a cluster restore leaves on a host: the member's old data, and the copy of
// the backup. tidalctl and the restore runbook create them, and tidald reads and reports them.
//
//	DATA.before-TIME…   DATA.restore-copy                  next to the data directory
//	DATA/lost+found/tidal.before-TIME…   …/tidal.restore-copy   if the data directory is a mount point
package aside

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
)

const (
	// OldDataPrefix and the time of a restore make the name for the old data.
	OldDataPrefix = "before-"
	// CopyName is the name for the copies of backups.
	CopyName = "restore-copy"
	// LostAndFound is the only foreign entry that tidald accepts in a new data directory.
	LostAndFound = "lost+found"
)

// Path returns the directory with the given name that belongs to dataDir. It is on the same file system, but the
// member does not use it.
func Path(dataDir string, isMount bool, name string) string {
	if isMount {
		return filepath.Join(dataDir, LostAndFound, "tidal."+name)
	}
	return dataDir + "." + name
}

// Dir is a directory that a restore has left.
type Dir struct {
	// Path is absolute. It is a pattern if the caller may not list the directories, which it then stands for.
	Path string
	// SetAside is when the restore moved the old data there. It is zero for a copy of a backup, and for a pattern.
	SetAside time.Time
}

// Find returns the directories that belong to dataDir, except for empty ones. It includes those that the caller may not read.
func Find(dataDir string) (dirs []Dir) {
	if resolved, err := filepath.EvalSymlinks(dataDir); err == nil {
		dataDir = resolved
	}
	if absolute, err := filepath.Abs(dataDir); err == nil {
		dataDir = absolute
	}

	for _, isMount := range []bool{false, true} {
		parent, prefix := filepath.Split(Path(dataDir, isMount, ""))
		entries, err := os.ReadDir(parent)
		if isMount && errors.Is(err, fs.ErrPermission) && hidesDirs(parent) {
			dirs = append(dirs, Dir{Path: parent + prefix + "*"})
		}

		for _, entry := range entries {
			name, hasPrefix := strings.CutPrefix(entry.Name(), prefix)
			setAside, isOldData := timeIn(name)
			isOfRestore := hasPrefix && entry.IsDir() && (isOldData || name == CopyName)
			if path := parent + entry.Name(); isOfRestore && !isEmpty(path) {
				dirs = append(dirs, Dir{Path: path, SetAside: setAside})
			}
		}
	}
	return dirs
}

// timeIn returns the time in a name for old data. Requiring one keeps an operator's own directories, such as
// tidal.before-upgrade, from being removed. tidalctl writes it in UTC, and the runbook in local time.
func timeIn(name string) (time.Time, bool) {
	const layout = "20060102T150405"

	id, hasPrefix := strings.CutPrefix(name, OldDataPrefix)
	if !hasPrefix || len(id) < len(layout) {
		return time.Time{}, false
	}

	zone := time.Local
	if strings.HasPrefix(id[len(layout):], "Z") {
		zone = time.UTC
	}
	t, err := time.ParseInLocation(layout, id[:len(layout)], zone)
	return t, err == nil
}

// hidesDirs reports whether a restore has left directories in a lost+found that only root can list. Release 0.8.0 gave
// it the mode 0711, and a directory has more than two links only if it has subdirectories.
func hidesDirs(lostAndFound string) bool {
	info, err := os.Stat(lostAndFound)
	return err == nil && info.Mode().Perm() == 0o711 && links(info) > 2
}

func isEmpty(dir string) bool {
	entries, err := os.ReadDir(dir)
	return err == nil && len(entries) == 0
}

// Size returns the total size of the files in d that the caller can see.
func (d Dir) Size() (bytes int64) {
	_ = filepath.WalkDir(d.Path, func(_ string, entry fs.DirEntry, err error) error { // The function never fails.
		if err != nil || entry.IsDir() {
			return nil
		}
		if info, err := entry.Info(); err == nil {
			bytes += info.Size()
		}
		return nil
	})
	return bytes
}
