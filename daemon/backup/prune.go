package backup

import (
	"context"
	"io/fs"
	"maps"
	"os"
	"regexp"
	"slices"
	"time"
)

// Pruned is what Prune removed.
type Pruned struct {
	Backups []Backup
	Files   int
	Bytes   int64
}

// Prune removes all but the newest keep backups, any files that no remaining backup or running command needs,
// and leftovers from killed commands. A backup with missing files does not count towards keep. Prune never
// removes files less than a day old, other programs' files, corrupt descriptions, or the files that those
// still refer to. If dry is set, it only reports what it would do.
//
// Deprecated: Use Pruner, which can also remove the archived log.
func Prune(ctx context.Context, s Store, keep int, now time.Time, dry bool) (Pruned, error) {
	return (&Pruner{Store: s, Keep: keep, Dry: dry}).Prune(ctx, now)
}

// expendable returns the backups that are older than the newest keep complete ones, and the files in has that
// are neither used by a remaining backup nor listed in spared.
func expendable(all []Backup, keep int, has map[string]Entry, spared []string) (old []Backup, unused []Entry) {
	left := maps.Clone(has)
	for _, sum := range spared {
		delete(left, sum)
	}
	for _, b := range all {
		if keep <= 0 {
			old = append(old, b)
			continue
		}
		if complete(b, has) {
			keep--
		}
		for _, f := range b.Files {
			delete(left, f.Sum)
		}
	}
	for _, sum := range slices.Sorted(maps.Keys(left)) {
		unused = append(unused, left[sum])
	}
	return old, unused
}

var unfinishedName = regexp.MustCompile(`^(objects/[0-9a-f]{2}|backups|locks|log/[0-9a-f]{8,64})/\.new-[0-9]+$`)

// unfinished returns the temporary files of Put, which List hides and a killed command leaves behind.
func (d Dir) unfinished() ([]Entry, error) {
	root := os.DirFS(d.Path)
	var all []Entry
	for _, dir := range []string{objects + "/??", backups, locks, "log/*"} {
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
