package backup

import (
	"context"
	"fmt"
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

// Prune removes all backups but the newest keep, the files that no other backup contains and no running command needs,
// and what killed commands have left. A backup that lacks files does not count as one of the newest. Files that are younger
// than a day stay, and so do those of other programs, damaged descriptions, and the files that these still name.
// dry: it only says what it would do.
func Prune(ctx context.Context, s Store, keep int, now time.Time, dry bool) (Pruned, error) {
	var l *lock
	if !dry {
		var err error
		if l, err = acquire(ctx, s, lockPrune, nil); err != nil {
			return Pruned{}, err
		}
		defer l.release(ctx)
	}
	remove := func(name string) error {
		if dry {
			return nil
		}
		err := context.Cause(ctx)
		if err == nil {
			err = l.held()
		}
		if err == nil {
			err = s.Remove(ctx, name)
		}
		if err != nil {
			return fmt.Errorf("remove %s: %w", name, err)
		}
		return nil
	}

	// The locks are read before the descriptions, because a writer removes its lock after it has written its description.
	live, expired, err := listLocks(ctx, s, l)
	if err != nil {
		return Pruned{}, err
	}
	spared, err := claimed(ctx, s, live)
	if err != nil {
		return Pruned{}, err
	}
	c, err := Scan(ctx, s)
	if err != nil {
		return Pruned{}, err
	}
	has, err := contents(ctx, s)
	if err != nil {
		return Pruned{}, err
	}
	partial, needed := c.expendablePartial(keep, has)
	old, unused := expendable(c.Backups, keep, has, slices.Concat(spared, c.named, needed))
	old = append(old, partial...)

	var out Pruned
	var removed []string
	for _, b := range old {
		if err := remove(descriptionName(b.ID)); err != nil {
			return out, err
		}
		out.Backups, removed = append(out.Backups, b), append(removed, descriptionName(b.ID))
	}
	if !dry && len(removed) > 0 { // A power loss must not bring back a description without its files.
		if err := s.Sync(ctx, removed); err != nil {
			return out, err
		}
	}
	kept, err := Beneath(ctx, s)
	if err != nil {
		return out, err
	}
	if d, ok := kept.(interface{ unfinished() ([]Entry, error) }); ok {
		left, err := d.unfinished()
		if err != nil {
			return out, err
		}
		unused = append(unused, left...)
	}
	for _, e := range unused {
		if now.Sub(e.Modified) < spareNew {
			continue
		}
		if err := remove(e.Name); err != nil {
			return out, err
		}
		out.Files++
		out.Bytes += e.Bytes
	}
	for _, name := range expired {
		if err := remove(name); err != nil {
			return out, err
		}
	}
	return out, nil
}

// expendable returns the backups after the newest keep that are complete, and the files of has that neither another
// backup nor spared names.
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

var unfinishedName = regexp.MustCompile(`^(objects/[0-9a-f]{2}|backups|locks)/\.new-[0-9]+$`)

// unfinished returns the temporary files of Put, which List hides and a killed command leaves behind.
func (d Dir) unfinished() ([]Entry, error) {
	root := os.DirFS(d.Path)
	var all []Entry
	for _, dir := range []string{objects + "/??", backups, locks} {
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
