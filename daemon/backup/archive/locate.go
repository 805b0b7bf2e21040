package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
)

// Location identifies the data in a store that is needed to restore a target.
type Location struct {
	// Plan has no segments if the target is a full backup.
	Plan
	// Target is the requested target, except that a number that is not a backup id prefix has been converted
	// to an index.
	Target Target
	// Backups and Log list the store's contents, ordered as by backup.Scan and List. They are empty if the
	// target is a full backup.
	Backups []backup.Backup
	Log     []Segment
}

// GapError reports that a store lacks the log entries in (After, Last], although it has later ones.
type GapError struct {
	History     string
	After, Last uint64
}

func (e *GapError) Error() string {
	return fmt.Sprintf("%s/%s is missing the segment with entries %d to %d", directory, e.History, e.After+1, e.Last)
}

// GapAfter returns the gap in history that directly follows index after, or nil if the log ends or continues
// there. segments must be ordered as by List.
func GapAfter(segments []Segment, history string, after uint64) *GapError {
	i := slices.IndexFunc(segments, func(s Segment) bool { return s.History == history && s.Last > after })
	if i < 0 || segments[i].After <= after {
		return nil
	}
	return &GapError{History: history, After: after, Last: segments[i].After}
}

// Locate finds t in a store, reading only backup descriptions and segment names. Besides the errors of
// backup.Find, it may return an *UncoveredError, joined with a *GapError if a missing segment is the cause. A
// Latest target fails if the store contains newer data than can be restored, and the error then names the
// last target that can.
func Locate(ctx context.Context, from backup.Store, t Target) (Location, error) {
	if t.NeedsLog() {
		return locateInLog(ctx, from, t)
	}
	b, err := backup.Find(ctx, from, t.ID)
	index, notNumber := strconv.ParseUint(t.ID, 10, 64)
	if _, none := errors.AsType[*backup.NotFoundError](err); !none || notNumber != nil || t.ID[0] == '0' {
		return Location{Plan: Plan{Backup: b}, Target: t}, err
	}
	l, errLog := locateInLog(ctx, from, Target{Index: index})
	if errLog != nil {
		return Location{}, fmt.Errorf("%w; and %w", err, errLog)
	}
	if slices.ContainsFunc(l.Backups, func(b backup.Backup) bool { return strings.HasPrefix(b.ID, t.ID) }) { // The id prefix is ambiguous.
		return Location{}, err
	}
	return l, nil
}

func locateInLog(ctx context.Context, from backup.Store, t Target) (Location, error) {
	// The log is listed first, because a full backup is saved before the segments that continue it.
	log, listErr := List(ctx, from)
	c, err := backup.Scan(ctx, from)
	if err != nil {
		return Location{}, cmp.Or(listErr, err)
	}
	if listErr != nil && t.Latest && len(c.Backups) > 0 {
		return Location{}, advise(listErr, Target{ID: c.Backups[0].ID})
	}
	if listErr != nil {
		return Location{}, listErr
	}

	p, err := chooseWhole(c, log, t)
	return Location{Plan: p, Target: t, Backups: c.Backups, Log: log}, err
}

// chooseWhole is like Choose, but its error explains what is corrupt or missing.
func chooseWhole(c backup.Catalog, log []Segment, t Target) (Plan, error) {
	lacksBase := len(c.Backups)+len(c.Damaged) == 0
	if t.Latest && (len(log) == 0 || lacksBase) {
		// Without a log to continue, the catalog's errors are more precise: they cover empty stores and partial backups.
		if _, err := c.Find(""); err != nil {
			return Plan{}, err
		}
	}

	p, err := Choose(c.Backups, log, t)
	isNewer := func(s Segment) bool { return t.allows(s.History) && p.lacks(s) && !isReplaced(s, p, c) }
	if err == nil && t.Latest && (len(c.Damaged) > 0 || slices.ContainsFunc(log, isNewer)) {
		err = &UncoveredError{Target: t, Ranges: Ranges(c.Backups, log)}
	}
	if err == nil {
		return p, nil
	}
	if len(c.Damaged) > 0 {
		err = fmt.Errorf("%w; the description of a backup is damaged: %w", err, &c.Damaged[0])
	}

	isOrphan := func(s Segment) bool { return isNewer(s) && !hasBackup(c, s.History) }
	canAdvise := t.Latest && p.Backup.ID != ""
	if i := slices.IndexFunc(log, isOrphan); canAdvise && i >= 0 {
		err = fmt.Errorf("%w; its later log belongs to history %s, which has no complete full backup, as after a recovery that lost shards",
			err, api.ShortHistory(log[i].History))
	}
	for _, b := range c.Backups { // the newest one that precedes the target
		p, _ := Continue(b, log)
		if b.Index > t.Index && t.Index > 0 || p.Range.From.After(t.Moment) && !t.Moment.IsZero() {
			continue
		}
		if gap := GapAfter(log, b.History, p.Range.LastIndex); gap != nil {
			err = fmt.Errorf("%w; %w", err, gap)
		}
		break
	}
	if canAdvise {
		err = advise(err, p.End())
	}
	return Plan{}, err
}

// isReplaced reports whether s belongs to a history that the plan's own has superseded.
func isReplaced(s Segment, p Plan, c backup.Catalog) bool {
	if owner, _ := c.Owner(); !owner.SameHistory(p.Backup) || s.History == p.Range.History {
		return false
	}
	return hasBackup(c, s.History)
}

// hasBackup reports whether c has a full backup of history that lacks no shards.
func hasBackup(c backup.Catalog, history string) bool {
	return slices.ContainsFunc(c.Backups, func(b backup.Backup) bool { return b.History == history })
}

// lacks reports whether a segment goes beyond the end of the plan.
func (p Plan) lacks(s Segment) bool {
	if s.History == p.Range.History {
		return s.Last > p.Range.LastIndex
	}
	return s.Until.After(p.end())
}

// Advice tells an operator how to get past an error in the store: by restoring t, which ends before it.
func Advice(t Target) string {
	return fmt.Sprintf("to give up any later writes, restore @%s instead", t)
}

// advise adds the Advice for t to err.
func advise(err error, t Target) error { return fmt.Errorf("%w; %s", err, Advice(t)) }

// Before returns the target for the last entry of p that precedes the segment with the given name, or false if p has
// no such segment.
func (p Plan) Before(name string) (Target, bool) {
	short := begin(p.Backup)
	for _, s := range p.Segments {
		if s.Name() == name {
			return short.End(), true
		}
		short.add(s)
	}
	return Target{}, false
}
