package archive

import (
	"context"
	"path"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
)

// audit records what a Pruner has verified, so that no file is read twice.
type audit struct {
	backups  map[string]bool // the ids of the backups that have been read
	objects  map[string]bool // the checksums of their files
	segments verdicts

	inObjects []backup.DamagedError
	inLog     []Damage
	brokenLog map[string]bool // the ids of the backups that are the last one before an element of inLog
}

func newAudit() *audit {
	return &audit{backups: map[string]bool{}, objects: map[string]bool{}, segments: verdicts{}, brokenLog: map[string]bool{}}
}

// read verifies backups, which must be ordered newest first, and the log that follows them.
func (a *audit) read(ctx context.Context, from backup.Store, backups []backup.Backup, progress func(backup.Progress)) error {
	unread := slices.Clone(backups)
	for i, b := range unread {
		unread[i].Files = slices.DeleteFunc(slices.Clone(b.Files), func(f api.SnapshotFile) bool { return a.objects[f.Sum] })
	}
	inObjects, err := backup.Verify(ctx, from, unread, progress)
	if err != nil {
		return err
	}

	whole := slices.DeleteFunc(slices.Clone(backups), func(b backup.Backup) bool { return len(b.MissingShards) > 0 })
	_, inLog, err := a.segments.verifyLog(ctx, from, whole, progress)
	if err != nil {
		return err
	}

	a.inObjects = append(a.inObjects, inObjects...)
	a.inLog = inLog
	for _, d := range inLog {
		if i := slices.IndexFunc(whole, d.segment.Follows); i >= 0 {
			a.brokenLog[whole[i].ID] = true
		}
	}

	for _, b := range backups {
		a.backups[b.ID] = true
		for _, f := range b.Files {
			a.objects[f.Sum] = true
		}
	}
	return nil
}

// hasRead reports whether all of backups have been read.
func (a *audit) hasRead(backups []backup.Backup) bool {
	return !slices.ContainsFunc(backups, func(b backup.Backup) bool { return !a.backups[b.ID] })
}

// hasDamagedFile reports whether a file of b was found corrupt or missing, possibly as part of another backup.
func (a *audit) hasDamagedFile(b backup.Backup) bool {
	return slices.ContainsFunc(a.inObjects, func(d backup.DamagedError) bool { return len(d.Spoils([]backup.Backup{b})) > 0 })
}

// mayBeIntact reports whether no corruption has been found in b or in its part of the log.
func (a *audit) mayBeIntact(b backup.Backup) bool {
	return !a.hasDamagedFile(b) && !a.brokenLog[b.ID]
}

// isIntact reports whether b and its part of the log have been read and are intact.
func (a *audit) isIntact(b backup.Backup) bool { return a.backups[b.ID] && a.mayBeIntact(b) }

// damage returns the known corruption in the descriptions of c, in the backups kept, and in the log.
func (a *audit) damage(c backup.Catalog, kept []backup.Backup) (all []Damage) {
	for _, d := range c.Damaged {
		id := strings.TrimSuffix(path.Base(d.Name), ".json")
		all = append(all, Damage{DamagedError: d, Backups: []string{id}})
	}

	// A file that spoils no backup was removed by a concurrent prune.
	for _, d := range a.inObjects {
		if ids := d.Spoils(kept); len(ids) > 0 {
			all = append(all, Damage{DamagedError: d, Backups: ids})
		}
	}
	return append(all, a.inLog...)
}

// restorable is like Ranges, but leaves out what the known corruption spoils.
func (a *audit) restorable(backups []backup.Backup, segments []Segment, complete func(backup.Backup) bool) []Range {
	backups = slices.DeleteFunc(slices.Clone(backups), func(b backup.Backup) bool { return !complete(b) || a.hasDamagedFile(b) })
	segments = slices.DeleteFunc(slices.Clone(segments), func(s Segment) bool { return a.segments[s.Name()] != nil })
	return Ranges(backups, segments)
}
