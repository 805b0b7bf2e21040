package backuplog

import (
	"context"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
)

// targets finds the restore target for each change. Like a restore, it uses archive.Choose, but it does not
// reread the log, because the scan has already found the holes.
type targets struct {
	*Scanner
	holes []Hole
	// blocking is the set of holes that prevent some change from having an exact target.
	blocking map[Stretch]bool

	ranges []archive.Range // the restorable range of each backup
	// archive.Choose is linear in the size of the store. Its result changes only at these indexes, so it is
	// cached for each interval between them.
	edges    []uint64
	chosen   map[int]backup.Backup
	complete map[string]bool // keyed by backup id
}

func newTargets(s *Scanner, holes []Hole) *targets {
	t := &targets{Scanner: s, holes: holes, blocking: map[Stretch]bool{}, chosen: map[int]backup.Backup{}, complete: map[string]bool{}}
	for _, b := range s.Backups {
		p, _ := archive.Continue(b, s.Segments)
		t.ranges = append(t.ranges, p.Range)
		t.edges = append(t.edges, b.Index-1, b.Index, p.Range.LastIndex)
	}
	slices.Sort(t.edges)
	return t
}

// set sets c.Target to the newest restorable point before c's first entry, if there is one.
func (t *targets) set(ctx context.Context, c *Change) error {
	before := c.Index - 1
	var reached uint64
	for i, b := range t.Backups {
		if b.History != c.History || b.Index > before || reached == before {
			continue
		}
		upto := t.readable(b, min(before, t.ranges[i].LastIndex))
		if upto <= reached {
			continue
		}
		target, base := archive.Target{Index: upto}, t.choose(upto)
		if base.History != c.History && upto == before && c.timeSeparates { // A recovery has reused the index.
			target = archive.Target{Moment: c.Time.Add(-time.Millisecond)}
			p, _ := archive.Choose(t.Backups, t.Segments, target) // On error, p.Backup is the zero value.
			base = p.Backup
		}
		if target.Index > 0 {
			target = archive.Pinned(upto, c.History, t.Backups)
		}

		var err error
		usable := base.History == c.History && base.Index <= upto && t.readable(base, upto) == upto
		if usable {
			usable, err = t.isComplete(ctx, base)
		}
		if err == nil && !usable {
			target, upto = archive.Target{ID: b.ID}, b.Index
			usable, err = t.isComplete(ctx, b)
		}
		if err != nil {
			return err
		}
		if usable && upto > reached {
			reached, c.Target, c.Exact = upto, t.Place+"@"+target.String(), upto == before
		}
	}
	for _, h := range t.holes {
		if h.History == c.History && h.FirstIndex > reached && h.FirstIndex <= before {
			t.blocking[h.Stretch] = true
		}
	}
	return nil
}

// readable returns the highest index, at most upto, that can be reached from b without crossing a hole.
func (t *targets) readable(b backup.Backup, upto uint64) uint64 {
	for _, h := range t.holes {
		if h.History == b.History && h.Cause != Unknown && h.LastIndex > b.Index {
			upto = min(upto, max(h.FirstIndex-1, b.Index))
		}
	}
	return upto
}

// choose returns the base backup for restoring to index, or the zero value if index cannot be restored.
func (t *targets) choose(index uint64) backup.Backup {
	interval, _ := slices.BinarySearch(t.edges, index)
	b, ok := t.chosen[interval]
	if !ok {
		p, _ := archive.Choose(t.Backups, t.Segments, archive.Target{Index: index}) // On error, p.Backup is the zero value.
		b = p.Backup
		t.chosen[interval] = b
	}
	return b
}

func (t *targets) isComplete(ctx context.Context, b backup.Backup) (bool, error) {
	if complete, ok := t.complete[b.ID]; ok {
		return complete, nil
	}
	complete, err := backup.Complete(ctx, t.Store, b)
	t.complete[b.ID] = complete
	return complete, err
}
