package backup

import (
	"io/fs"
	"maps"
	"os"
	"regexp"
	"slices"
)

// Pruned is what a Pruner removed.
type Pruned struct {
	Backups []Backup
	Files   int
	Bytes   int64
}

// expendable returns the backups that are older than the newest keep ones that count.
func expendable(all []Backup, keep int, counts func(Backup) bool) (old []Backup) {
	for _, b := range all {
		if keep <= 0 {
			old = append(old, b)
		} else if counts(b) {
			keep--
		}
	}
	return old
}

// unusedFiles returns the files in has that are neither used by a kept backup nor listed in spared.
func unusedFiles(kept []Backup, has map[string]Entry, spared []string) (unused []Entry) {
	left := maps.Clone(has)
	for _, sum := range spared {
		delete(left, sum)
	}
	for _, b := range kept {
		for _, f := range b.Files {
			delete(left, f.Sum)
		}
	}

	for _, sum := range slices.Sorted(maps.Keys(left)) {
		unused = append(unused, left[sum])
	}
	return unused
}

var unfinishedName = regexp.MustCompile(`^(objects/[0-9a-f]{2}|backups|locks|policies|(log|erasures)/[0-9a-f]{8,64})/\.new-[0-9]+$`)

// unfinished returns the temporary files of Put, which List hides and a killed command leaves behind.
func (d Dir) unfinished() ([]Entry, error) {
	root := os.DirFS(d.Path)
	var all []Entry
	for _, dir := range []string{objects + "/??", backups, locks, PoliciesDirectory, "log/*", "erasures/*"} {
		names, err := fs.Glob(root, dir+"/.new-*")
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			// A file that has gone was finished meanwhile.
			if info, err := fs.Stat(root, name); err == nil && unfinishedName.MatchString(name) {
				all = append(all, Entry{Name: name, Bytes: info.Size(), Modified: info.ModTime()})
			}
		}
	}
	return all, nil
}
