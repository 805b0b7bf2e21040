package staging

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
)

// Detour finds an alternative restore plan when files turn out to be corrupt. Like a restoring member, it can
// use overlapping segments, start from an earlier full backup, or drop the segments after the target time.
type Detour struct {
	store   backup.Store
	target  archive.Target
	avoided map[string]bool // segment names and backup ids
}

// NewDetour returns the detour for the plan p, which leads to t.
func NewDetour(store backup.Store, p archive.Plan, t archive.Target) *Detour {
	if t.Latest { // Pin the index, or "latest" would come to mean the last entry before the corruption.
		t = archive.InHistory(p.Range.LastIndex, p.Backup.History)
	}
	return &Detour{store: store, target: t, avoided: map[string]bool{}}
}

// Around returns a replacement for p that avoids file and every file previously reported as corrupt. It
// returns false if there is none.
func (d *Detour) Around(ctx context.Context, p archive.Plan, file string) (archive.Plan, bool) {
	// Without a history, another backup with the same index may have different data.
	if !d.target.NeedsLog() || p.Backup.History == "" {
		return p, false
	}
	if !slices.ContainsFunc(p.Segments, func(s archive.Segment) bool { return s.Name() == file }) {
		file = p.Backup.ID
	}
	d.avoided[file] = true
	l, err := archive.Locate(ctx, d.store, d.target)
	if err != nil { // The caller reports the corruption.
		return p, false
	}
	backups := slices.DeleteFunc(l.Backups, func(b backup.Backup) bool { return d.avoided[b.ID] || b.History != p.Backup.History })
	segments := slices.DeleteFunc(l.Log, func(s archive.Segment) bool { return d.avoided[s.Name()] })
	other, err := archive.Choose(backups, segments, d.target)
	if err != nil {
		return p, false
	}
	return other.To(d.target), true
}

// CopyAroundDamage calls copyPlan with p, which leads to t in the store from. Whenever that fails because of a corrupt
// file, it calls note, and tries again with a plan that avoids the file.
func CopyAroundDamage(ctx context.Context, from backup.Store, p archive.Plan, t archive.Target, note func(string), copyPlan func(archive.Plan) error) error {
	detour := NewDetour(from, p, t)
	for {
		err := copyPlan(p)
		damage, damaged := errors.AsType[*backup.DamagedError](err)
		if !damaged {
			return err
		}

		next, ok := detour.Around(ctx, p, damage.Name)
		if !ok {
			return err
		}
		note(fmt.Sprintf("the copy skips %s: %s", damage.Name, damage.Detail))
		p = next
	}
}
