package archive

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/backup"
)

// Policy is a retention policy. A backup is kept if either field keeps it, along with all of the log after
// it.
type Policy struct {
	// Keep is the number of most recent intact backups to keep. At least one is always kept.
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
	// Damaged lists the corruption that was found in what the store keeps.
	Damaged []Damage
}

// CorruptError reports that a prune found corruption. The prune has still removed whatever was safe to remove.
type CorruptError struct{ Damaged []Damage }

func (e *CorruptError) Error() string {
	const maxNamed = 3

	var named []string
	for _, d := range e.Damaged[:min(len(e.Damaged), maxNamed)] {
		named = append(named, d.Error())
	}
	if len(e.Damaged) > maxNamed {
		named = append(named, "and more")
	}
	return "the store has corrupt or missing files, so the affected backups do not count towards the retention: " + strings.Join(named, "; ")
}

// Unwrap returns the *backup.DamagedError for the first file.
func (e *CorruptError) Unwrap() error { return &e.Damaged[0].DamagedError }

// Prune applies policy to s, as Pruner.Plan followed by Pruner.Apply does. If dry is set, it only plans. If it finds
// corruption, it returns a *CorruptError along with the result. progress may be nil.
func Prune(ctx context.Context, s backup.Store, policy Policy, now time.Time, dry bool, progress func(backup.Progress)) (Pruned, error) {
	p := NewPruner(s, policy, now, progress)
	out, err := p.Plan(ctx)
	if err == nil && !dry {
		out, err = p.Apply(ctx)
	}
	if err == nil && len(out.Damaged) > 0 {
		err = &CorruptError{Damaged: out.Damaged}
	}
	return out, err
}

// Pruner removes the backups that a policy does not keep, and the segments that follow no remaining backup. If a
// backup description is corrupt, it removes no segments, because any of them might follow that backup. It never
// removes a user's tombstone, and needs no identity for an encrypted store.
//
// A backup counts towards the policy only if its files, and the log from it to the next backup, have been read and are
// intact. A corrupt backup stays until it is older than those that count, because a later save may repair it.
//
// A follower needs no lock against a Pruner, as long as it stores a full backup before the segments that follow it.
type Pruner struct {
	store    backup.Store
	policy   Policy
	now      time.Time
	progress func(backup.Progress)
	audit    *audit
}

// NewPruner returns a Pruner whose retention period ends at now. progress may be nil.
func NewPruner(s backup.Store, policy Policy, now time.Time, progress func(backup.Progress)) *Pruner {
	if progress == nil {
		progress = func(backup.Progress) {}
	}
	return &Pruner{store: s, policy: policy, now: now, progress: progress, audit: newAudit()}
}

// Plan returns what Apply would remove. If that includes a backup, it first verifies the backups and the log that
// would remain, reading each file once. It takes no lock, so saves do not wait for it.
func (p *Pruner) Plan(ctx context.Context) (Pruned, error) {
	// Each backup that turns out to be corrupt brings an older one into the retention, which must be verified in turn.
	for {
		out, kept, err := p.run(ctx, true, p.audit.mayBeIntact)
		if err != nil || len(out.Backups) == 0 || p.audit.hasRead(kept) {
			return out, err
		}
		if err := p.audit.read(ctx, p.store, kept, p.progress); err != nil {
			return Pruned{}, err
		}
	}
}

// Apply prunes the store. It relies only on the backups that Plan has verified, so one that was saved since then
// neither counts nor displaces another. After an error, the result lists what had been removed.
func (p *Pruner) Apply(ctx context.Context) (Pruned, error) {
	all, _, err := p.run(ctx, false, p.audit.isIntact)

	// If the store forbids overwrites, the lock cannot be renewed. Take a new one for as long as that removes something.
	for last := all; errors.Is(err, backup.ErrLockLost) && len(last.Backups)+last.Files > 0; {
		last, _, err = p.run(ctx, false, p.audit.isIntact)

		// Report the first attempt's segments and ranges, because its plan covers all the work.
		all.Backups = append(all.Backups, last.Backups...)
		all.Files += last.Files
		all.Bytes += last.Bytes
	}
	return all, err
}

// run applies the policy once, relying on the backups that counts accepts. It also returns the backups that remain.
func (p *Pruner) run(ctx context.Context, dry bool, counts func(backup.Backup) bool) (Pruned, []backup.Backup, error) {
	r := &retention{Pruner: p, counts: counts}
	pruner := backup.Pruner{Store: p.store, Keep: max(p.policy.Keep, 1), Dry: dry, Counts: counts, Retention: r, Progress: p.progress}
	removed, err := pruner.Prune(ctx, p.now)
	r.out.Pruned = removed
	if err != nil || len(r.incomplete) == 0 {
		return r.out, r.kept, err
	}

	// A concurrent prune may have removed a backup between the listings of the descriptions and of the files.
	c, err := backup.Scan(ctx, p.store)
	gone := backup.Without(r.incomplete, c.All())
	for _, b := range backup.Without(r.incomplete, gone) {
		missing := backup.DamagedError{Name: "objects/", Detail: "files of backup " + b.Short() + " are missing or have the wrong size"}
		r.out.Damaged = append(r.out.Damaged, Damage{DamagedError: missing, Backups: []string{b.ID}})
	}
	return r.out, r.kept, err
}

// retention implements backup.Retention for one run of a Pruner.
type retention struct {
	*Pruner
	counts func(backup.Backup) bool

	// List sets these.
	segments []Segment
	replaced []backup.Entry // erasure files

	// Decide sets these.
	out        Pruned
	kept       []backup.Backup
	incomplete []backup.Backup // the kept backups that lack files, unless out.Damaged already says so
}

func (r *retention) List(ctx context.Context) (err error) {
	r.segments, err = List(ctx, r.store)
	if err != nil {
		return err
	}

	r.replaced, err = r.audit.segments.replacedErasures(ctx, r.store, r.now.Add(-24*time.Hour))
	return err
}

func (r *retention) Decide(c backup.Catalog, old []backup.Backup, complete func(backup.Backup) bool) ([]backup.Backup, []backup.Entry) {
	if r.policy.Within > 0 {
		since := r.now.Add(-r.policy.Within)
		counts := func(b backup.Backup) bool { return complete(b) && r.counts(b) }
		old = backup.Without(old, neededSince(c.Backups, r.segments, since, counts))
		old = backup.Without(old, neededSince(c.Partial, nil, since, counts))
	}

	whole := backup.Without(c.Backups, old)
	var files []backup.Entry
	for _, s := range r.segments {
		// A segment beyond a gap stays too: the missing one may be put back, or only have escaped the listing.
		if len(c.Damaged) == 0 && !slices.ContainsFunc(whole, s.Follows) {
			files = append(files, backup.Entry{Name: s.Name(), Bytes: s.Bytes})
		}
	}

	r.kept = backup.Without(c.All(), old)
	r.incomplete = slices.DeleteFunc(slices.Clone(r.kept), func(b backup.Backup) bool { return complete(b) || r.audit.hasDamagedFile(b) })

	r.out.Segments = len(files)
	r.out.Damaged = r.audit.damage(c, r.kept)
	r.out.Ranges = r.audit.restorable(whole, r.segments, complete)
	r.out.Lost = subtract(r.audit.restorable(c.Backups, r.segments, complete), r.out.Ranges)
	return old, append(files, r.replaced...)
}

// neededSince returns the backups taken at or after since, plus any older ones needed to restore to a point
// after it. backups must be ordered newest first.
func neededSince(backups []backup.Backup, segments []Segment, since time.Time, counts func(backup.Backup) bool) (needed []backup.Backup) {
	var covered []Range
	for _, b := range backups {
		p, continued := Continue(b, segments)
		adds := continued && slices.ContainsFunc(subtract([]Range{p.Range}, covered), func(r Range) bool { return !r.To.Before(since) })
		if !adds && later(b.TakenAt, b.Until).Before(since) {
			continue
		}
		needed = append(needed, b)
		if continued && counts(b) {
			covered = append(covered, p.Range)
		}
	}
	return needed
}
