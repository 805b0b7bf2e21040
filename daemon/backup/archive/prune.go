package archive

import (
	"context"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/backup"
)

// Policy says what a prune keeps. A backup stays if either field keeps it, and with it all of the log after it.
type Policy struct {
	// Keep is how many of the newest complete backups stay. One stays in any case.
	Keep int
	// Within, unless it is 0, keeps the backups of that period before now, and those that its moments are restored from.
	Within time.Duration
}

// Pruned is what Prune removed. Files and Bytes include the segments.
type Pruned struct {
	backup.Pruned
	Segments int
	// Lost could be restored before and no longer can. Ranges is what remains. Both have the newest first.
	Lost, Ranges []Range
}

// Prune removes the backups that the policy does not keep, and the segments that follow none of the others. While a
// description is damaged it removes no segment, because any of them may follow that backup. dry: it only reports what it would
// do. progress may be nil.
//
// A follower needs no lock against it, as long as it stores a full backup before the segments that continue it.
func Prune(ctx context.Context, s backup.Store, policy Policy, now time.Time, dry bool, progress func(backup.Progress)) (Pruned, error) {
	r := &retention{store: s}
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
	since    time.Time // zero: no period is kept
	segments []Segment
	out      Pruned
}

func (r *retention) List(ctx context.Context) (err error) {
	r.segments, err = List(ctx, r.store)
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
	return old, files
}

// neededSince returns the backups that were taken since a time, and the older ones without which a moment since then would be
// lost. backups has the newest first.
func neededSince(backups []backup.Backup, segments []Segment, since time.Time, complete func(backup.Backup) bool) (needed []backup.Backup) {
	var covered []Range
	for _, b := range backups {
		p, continued := Continue(b, segments)
		adds := continued && slices.ContainsFunc(subtract([]Range{p.Range}, covered), func(r Range) bool { return !r.To.Before(since) })
		if !adds && b.TakenAt.Before(since) {
			continue
		}
		needed = append(needed, b)
		if continued && complete(b) {
			covered = append(covered, p.Range)
		}
	}
	return needed
}
