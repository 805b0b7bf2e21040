package backup

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// Pruner removes old backups from a store, together with files that depend on them.
type Pruner struct {
	Store Store
	Keep  int  // how many of the newest complete backups stay
	Dry   bool // Prune only reports what it would remove
	// Counts, unless it is nil, reports whether a complete backup counts towards Keep.
	Counts func(Backup) bool
	// Retention, unless it is nil, may keep more backups and remove more files.
	Retention Retention
	// Progress, unless it is nil, is called after each file that was removed.
	Progress func(Progress)
}

// Retention manages additional files that are written after a backup and are useless without it.
type Retention interface {
	// List is called with the lock held and before the descriptions are read, so that Decide gets the backup of every file
	// that List has found.
	List(ctx context.Context) error
	// Decide is given the backups that Keep does not retain. It returns the ones to remove, and its own files
	// to remove with them. complete reports whether the store contains all of a backup's files.
	Decide(c Catalog, old []Backup, complete func(Backup) bool) ([]Backup, []Entry)
}

// Prune removes all but the newest Keep backups, any files that no remaining backup or running command needs,
// and leftovers from killed commands. A backup with missing files does not count towards Keep. Prune never
// removes files less than a day old, other programs' files, corrupt descriptions, or the files that those
// still refer to.
//
// It removes descriptions before files, so an interruption leaves every remaining backup intact. After an
// error, the result lists what had been removed so far.
func (p *Pruner) Prune(ctx context.Context, now time.Time) (Pruned, error) {
	var l *lock
	if !p.Dry {
		var err error
		l, err = acquire(ctx, p.Store, lockPrune, nil)
		if err != nil {
			return Pruned{}, err
		}
		defer l.release(ctx)
	}
	// The locks are read before the descriptions, because a writer removes its lock after it has written its description.
	live, expired, err := listLocks(ctx, p.Store, l)
	if err != nil {
		return Pruned{}, err
	}
	old, files, err := p.choose(ctx, live, now)
	if err != nil {
		return Pruned{}, err
	}

	var out Pruned
	var removed []string
	for _, b := range old {
		if err := p.remove(ctx, l, descriptionName(b.ID)); err != nil {
			return out, err
		}
		out.Backups, removed = append(out.Backups, b), append(removed, descriptionName(b.ID))
	}
	if !p.Dry && len(removed) > 0 { // A power loss must not bring back a description without its files.
		if err := p.Store.Sync(ctx, removed); err != nil {
			return out, err
		}
	}
	var total int64
	for _, e := range files {
		total += e.Bytes
	}
	for _, e := range files {
		if err := p.remove(ctx, l, e.Name); err != nil {
			return out, err
		}
		out.Files++
		out.Bytes += e.Bytes
		if p.Progress != nil && !p.Dry {
			p.Progress(Progress{Bytes: out.Bytes, Total: total})
		}
	}
	for _, name := range expired {
		if err := p.remove(ctx, l, name); err != nil {
			return out, err
		}
	}
	return out, nil
}

// choose returns the backups and files to remove. live lists the locks of running commands.
func (p *Pruner) choose(ctx context.Context, live []string, now time.Time) (old []Backup, files []Entry, err error) {
	spared, err := claimed(ctx, p.Store, live)
	if err != nil {
		return nil, nil, err
	}
	if p.Retention != nil {
		if err := p.Retention.List(ctx); err != nil {
			return nil, nil, err
		}
	}
	c, err := Scan(ctx, p.Store)
	if err != nil {
		return nil, nil, err
	}
	has, err := contents(ctx, p.Store)
	if err != nil {
		return nil, nil, err
	}
	counts := func(b Backup) bool { return complete(b, has) && (p.Counts == nil || p.Counts(b)) }
	old = expendable(c.Backups, p.Keep, counts)
	old = append(old, c.expendablePartial(p.Keep, counts)...)
	if p.Retention != nil {
		old, files = p.Retention.Decide(c, old, func(b Backup) bool { return complete(b, has) })
	}
	unused := unusedFiles(Without(c.All(), old), has, append(spared, c.named...))
	kept, err := Beneath(ctx, p.Store)
	if err != nil {
		return nil, nil, err
	}
	if d, ok := kept.(Dir); ok {
		left, err := d.unfinished()
		if err != nil {
			return nil, nil, err
		}
		unused = append(unused, left...)
	}
	return old, append(files, slices.DeleteFunc(unused, func(e Entry) bool { return now.Sub(e.Modified) < spareNew })...), nil
}

func (p *Pruner) remove(ctx context.Context, l *lock, name string) error {
	if p.Dry {
		return nil
	}
	err := context.Cause(ctx)
	if err == nil {
		err = l.held()
	}
	if err == nil {
		err = p.Store.Remove(ctx, name)
	}
	if err != nil {
		return fmt.Errorf("remove %s: %w", name, err)
	}
	return nil
}

// Without returns the backups of all that are not among others, in their order.
func Without(all, others []Backup) []Backup {
	gone := make(map[string]bool, len(others))
	for _, b := range others {
		gone[b.ID] = true
	}
	return slices.DeleteFunc(slices.Clone(all), func(b Backup) bool { return gone[b.ID] })
}

// AwaitPrunes returns when the prunes that are running have ended or expired. Any later prune reads the descriptions that the
// store had before the call. waiting, unless it is nil, gets the name of each lock that is waited for.
func AwaitPrunes(ctx context.Context, s Store, waiting func(lock string)) error {
	l, err := acquire(ctx, s, lockWrite, nil)
	if err != nil {
		return err
	}
	defer l.release(ctx)
	return l.awaitPrunes(ctx, waiting)
}

// Complete reports whether the store lists every file of b with its size. It does not read the files.
func Complete(ctx context.Context, s Store, b Backup) (bool, error) {
	has, err := contents(ctx, s)
	return err == nil && complete(b, has), err
}
