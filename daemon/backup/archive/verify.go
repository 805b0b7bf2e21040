package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/backup"
)

// Damage describes a corrupt or missing file, or a gap in the log.
type Damage struct {
	backup.DamagedError
	// Backups has the ids of the full backups that the file is part of.
	Backups []string
	// Spoils lists the ranges that cannot be restored as a result, newest first.
	Spoils []Range

	segment Segment // the affected part of the log, or zero
}

// verdicts records the segments that have been read, by name. The value is nil if the segment is intact.
type verdicts map[string]*backup.DamagedError

// Verify reads the segments that follow any of backups and checks for gaps. It returns the number of segments
// read and the problems found. progress may be nil.
func Verify(ctx context.Context, from backup.Store, backups []backup.Backup, progress func(backup.Progress)) (int, []Damage, error) {
	return verdicts{}.verifyLog(ctx, from, backups, progress)
}

// verifyLog is like Verify, but reads only the segments that found lacks, and adds them to it.
func (found verdicts) verifyLog(ctx context.Context, from backup.Store, backups []backup.Backup, progress func(backup.Progress)) (int, []Damage, error) {
	wanted := func(s Segment) bool { return slices.ContainsFunc(backups, s.Follows) }
	var segments []Segment
	// A segment that has gone was pruned or merged, so a failure is followed by another listing, whose new segments are read too.
	for attempt, failed := 0, true; failed; attempt++ {
		var err error
		segments, err = List(ctx, from)
		if err != nil {
			return 0, nil, err
		}
		if attempt == mergeAttempts {
			break
		}
		unread := slices.DeleteFunc(slices.Clone(segments), func(s Segment) bool {
			_, read := found[s.Name()]
			return read || !wanted(s)
		})
		m := &meter{report: progress, Progress: backup.Progress{Total: Plan{Segments: unread}.LogBytes()}}
		failed = false
		for _, s := range unread {
			m.begin(s)
			err := verify(ctx, from, s, m)
			damage, damaged := errors.AsType[*backup.DamagedError](err)
			if err != nil && !damaged {
				return 0, nil, err
			}
			found[s.Name()], failed = damage, failed || damaged
		}
	}
	// The descriptions are read after the segments, because a follower stores a backup before the log that continues it.
	c, err := backup.Scan(ctx, from)
	if err != nil {
		return 0, nil, err
	}
	var all []Damage
	count := 0
	for _, s := range segments {
		damage, read := found[s.Name()]
		if read {
			count++
		}
		if damage != nil {
			all = append(all, Damage{
				DamagedError: backup.DamagedError{Name: s.Name(), Detail: damage.Detail},
				Spoils:       spoils(c.Backups, segments, s),
				segment:      s,
			})
		}
	}
	if len(c.Damaged) > 0 { // The log after a gap may continue that backup.
		return count, all, nil
	}
	for _, g := range missing(c.Backups, segments) {
		if slices.ContainsFunc(backups, Segment{History: g.History, After: g.After, Last: g.Last}.Follows) {
			all = append(all, g.damage(c.Backups, segments))
		}
	}
	return count, all, nil
}

// spoils returns the ranges for which Choose would return a plan that needs s. backups must be ordered newest
// first.
func spoils(backups []backup.Backup, segments []Segment, s Segment) (spoiled []Range) {
	var newer []Range
	for _, b := range backups {
		p, continued := Continue(b, segments)
		if !continued {
			continue
		}
		if i := slices.Index(p.Segments, s); i >= 0 {
			sound := begin(b)
			for _, before := range p.Segments[:i] {
				sound.add(before)
			}
			spoiled = append(spoiled, subtract([]Range{p.Range}, append(slices.Clip(newer), sound.Range))...)
		}
		newer = append(newer, p.Range)
	}
	return spoiled
}

// gap is a range (After, Last] of a history that no segment covers, although a later segment exists.
type gap struct {
	History     string
	After, Last uint64
}

// missing returns the gaps that follow a backup. A gap that ends at another backup does not count, because
// the follower restarted there. segments must be ordered as by List.
func missing(backups []backup.Backup, segments []Segment) (all []gap) {
	var history string
	var reached uint64 // last index covered by a backup or its log; 0 before the first backup
	for _, s := range segments {
		if s.History != history {
			history, reached = s.History, 0
		}
		for _, b := range backups {
			if b.History == history && b.Index <= s.Last {
				reached = max(reached, b.Index)
			}
		}
		if reached == 0 {
			continue
		}
		if s.After > reached {
			all = append(all, gap{history, reached, s.After})
		}
		reached = max(reached, s.Last)
	}
	return all
}

func (g gap) damage(backups []backup.Backup, segments []Segment) Damage {
	absent := Segment{History: g.History, After: g.After, Last: g.Last}
	filled := append(slices.Clone(segments), absent)
	slices.SortFunc(filled, compare)
	return Damage{
		DamagedError: backup.DamagedError{
			Name:   fmt.Sprintf("%s/%s/%020d-%020d-*", directory, g.History, g.After, g.Last),
			Detail: fmt.Sprintf("the entries from %d to %d are missing", g.After+1, g.Last),
		},
		Spoils:  subtract(Ranges(backups, filled), Ranges(backups, segments)),
		segment: absent,
	}
}
