package archive

import (
	"context"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/backup"
)

// Policy is a retention policy. A backup is kept if either field keeps it, along with all of the log after
// it.
type Policy struct {
	// Keep is the number of most recent complete backups to keep. At least one is always kept.
	Keep int
	// Within, if not 0, keeps the backups taken in that period before now, and any older ones needed to
	// restore to a point within it.
	Within time.Duration
}

// Pruned is what Prune removed. Files and Bytes include the segments.
type Pruned struct {
	backup.Pruned
	Segments int
	// Lost lists the ranges that can no longer be restored, and Ranges the ones that remain. Both are ordered
	// newest first.
	Lost, Ranges []Range
}

// Prune removes the backups that policy does not keep, and the segments that follow no remaining backup. If a
// backup description is corrupt, it removes no segments, because any of them might follow that backup. If dry
// is set, it only reports what it would do. It never removes a user's tombstone. progress may be nil.
//
// A follower needs no lock against Prune, as long as it stores a full backup before the segments that follow
// it.
func Prune(ctx context.Context, s backup.Store, policy Policy, now time.Time, dry bool, progress func(backup.Progress)) (Pruned, error) {
	r := &retention{store: s, now: now}
	if policy.Within > 0 {
		r.since = now.Add(-policy.Within)
	}
	var err error
	r.out.Pruned, err = (&backup.Pruner{Store: s, Keep: max(policy.Keep, 1), Dry: dry, Retention: r, Progress: progress}).Prune(ctx, now)
	return r.out, err
}

// retention implements backup.Retention for the log.
type retention struct {
	store    backup.Store
	now      time.Time
	since    time.Time // zero if Policy.Within is not set
	segments []Segment
	replaced []backup.Entry // erasure files
	out      Pruned
}

func (r *retention) List(ctx context.Context) (err error) {
	r.segments, err = List(ctx, r.store)
	if err != nil {
		return err
	}

	r.replaced, err = replacedErasures(ctx, r.store, r.now.Add(-24*time.Hour))
	return err
}

func (r *retention) Decide(c backup.Catalog, old []backup.Backup, complete func(backup.Backup) bool) ([]backup.Backup, []backup.Entry) {
	if !r.since.IsZero() {
		old = backup.Without(old, neededSince(c.Backups, r.segments, r.since, complete))
		old = backup.Without(old, neededSince(c.Partial, nil, r.since, complete))
	}
	kept := backup.Without(c.Backups, old)
	var files []backup.Entry
	for _, s := range r.segments {
		// A segment beyond a gap stays too: the missing one may be put back, or only have escaped the listing.
		if len(c.Damaged) == 0 && !slices.ContainsFunc(kept, s.Follows) {
			files = append(files, backup.Entry{Name: s.Name(), Bytes: s.Bytes})
		}
	}
	r.out.Segments, r.out.Ranges = len(files), Ranges(kept, r.segments)
	r.out.Lost = subtract(Ranges(c.Backups, r.segments), r.out.Ranges)
	return old, append(files, r.replaced...)
}

// neededSince returns the backups taken at or after since, plus any older ones needed to restore to a point
// after it. backups must be ordered newest first.
func neededSince(backups []backup.Backup, segments []Segment, since time.Time, complete func(backup.Backup) bool) (needed []backup.Backup) {
	var covered []Range
	for _, b := range backups {
		p, continued := Continue(b, segments)
		adds := continued && slices.ContainsFunc(subtract([]Range{p.Range}, covered), func(r Range) bool { return !r.To.Before(since) })
		if !adds && later(b.TakenAt, b.Until).Before(since) {
			continue
		}
		needed = append(needed, b)
		if continued && complete(b) {
			covered = append(covered, p.Range)
		}
	}
	return needed
}
