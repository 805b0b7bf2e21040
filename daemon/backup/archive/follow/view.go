package follow

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
)

const (
	// segmentBytes is the size at which a member ends a segment. The follower holds one in memory.
	segmentBytes = 16 << 20
	// Segments below smallBytes are merged once there are mergeCount of them in a row, or they have mergeBytes together.
	smallBytes = 2 << 20
	mergeBytes = 8 << 20
	mergeCount = 120
	// A segment stays for keepReplaced after another one has replaced it, because a command may have listed it already. One
	// without entries is not needed for a restore, and stays for keepEmpty.
	keepReplaced = 10 * time.Minute
	keepEmpty    = 2 * Every
)

// view is the follower's cached state of one history in the store.
type view struct {
	history  string
	base     backup.Backup     // newest usable backup, or zero
	backups  []uint64          // the indexes of all backups, in ascending order
	segments []archive.Segment // in the order of archive.List
	erasures erasureCursor

	start       uint64 // index to archive from while there is no base backup
	lost        uint64 // an entry that the members no longer have, or 0
	sealed      uint64 // the segments up to this index are not merged
	shardsBegan uint64 // see api.Snapshot

	// isSuperseded is set if another history owned the store when the follower began. Until this one saves a full backup,
	// @latest would refer to that other history.
	isSuperseded bool
}

// load takes the backups and segments of v's history from the listings of a store.
func (v *view) load(ctx context.Context, store backup.Store, c backup.Catalog, segments []archive.Segment) (err error) {
	v.segments = slices.DeleteFunc(segments, func(s archive.Segment) bool { return s.History != v.history })
	v.backups = indexes(c.Backups, v.history)
	v.base, err = usable(ctx, store, c.Backups, v.history)
	return err
}

// newestSegment returns the segment with the last entry, or the zero value if no segment has entries.
func (v *view) newestSegment() (newest archive.Segment) {
	for _, s := range v.segments {
		if s.After < s.Last && s.Last >= newest.Last {
			newest = s
		}
	}
	return newest
}

// chain returns the segments that follow the base backup. If there is no base, or a gap follows it, it
// returns the segments that follow v.start and false.
func (v *view) chain() (p archive.Plan, based bool) {
	if v.base.ID != "" {
		p, _ = archive.Continue(v.base, v.segments)
		if p.Range.LastIndex >= v.lost {
			return p, true
		}
	}
	var start backup.Backup
	start.History, start.Index, start.Until = v.history, v.start, time.UnixMilli(0)
	p, _ = archive.Continue(start, v.segments)
	return p, false
}

// next returns the plan that the next segment should extend. That is normally the chain. But if the base
// backup is ahead of the archived log, resuming after the base would leave the time before it unrestorable.
// In that case behind is true and the plan holds only a last index: the end of the archived log or, failing
// that, the first later backup whose log the members may still have.
func (v *view) next() (p archive.Plan, behind bool) {
	p, based := v.chain()
	if !based || len(v.segments) == 0 {
		return p, false
	}
	after := slices.MaxFunc(v.segments, func(a, b archive.Segment) int { return cmp.Compare(a.Last, b.Last) }).Last
	if after < v.lost {
		after = v.base.Index
		if i, _ := slices.BinarySearch(v.backups, v.lost); i < len(v.backups) {
			after = v.backups[i]
		}
	}
	if after >= v.base.Index {
		return p, false
	}
	return archive.Plan{Range: archive.Range{LastIndex: after}}, true
}

func (v *view) add(s archive.Segment) {
	i, found := slices.BinarySearchFunc(v.segments, s, func(a, b archive.Segment) int {
		return cmp.Or(cmp.Compare(a.After, b.After), cmp.Compare(a.Last, b.Last), a.Until.Compare(b.Until))
	})
	if !found {
		v.segments = slices.Insert(v.segments, i, s)
	}
}

// mergeFrom returns the index after which the next segment starts. That is the end of p, unless the small
// segments there are due to be merged, which is done by fetching their entries from a member again. A merge
// never crosses p's backup or sealed.
func mergeFrom(p archive.Plan, sealed uint64) uint64 {
	count, size, after := 0, int64(0), p.Range.LastIndex
	for _, s := range slices.Backward(p.Segments) {
		if s.Bytes >= smallBytes || s.After < max(sealed, p.Backup.Index) || size >= mergeBytes {
			break
		}
		if s.After < s.Last {
			count, size, after = count+1, size+s.Bytes, s.After
		}
	}
	if count >= mergeCount || size >= mergeBytes {
		return after
	}
	return p.Range.LastIndex
}

// replacement pairs a redundant segment with one that covers all its entries and its time range.
type replacement struct{ old, by archive.Segment }

// replaced returns the segments that were replaced long enough before now. segments is in the order of archive.List. The relation
// is a strict order, so followers that act on different listings never remove each other's replacements without having a better
// one.
func replaced(segments []archive.Segment, now time.Time) (all []replacement) {
	var open []archive.Segment // segments that span the start of the current one
	next := 0
	for _, s := range segments {
		for ; next < len(segments) && segments[next].After <= s.After; next++ {
			open = append(open, segments[next])
		}
		open = slices.DeleteFunc(open, func(o archive.Segment) bool { return o.Last < s.After })
		keep := keepReplaced
		if s.After == s.Last {
			keep = keepEmpty
		}
		if i := slices.IndexFunc(open, func(o archive.Segment) bool { return covers(o, s) && now.Sub(o.Until) >= keep }); i >= 0 {
			all = append(all, replacement{s, open[i]})
		}
	}
	return all
}

// covers reports whether a is a strict superset of b.
func covers(a, b archive.Segment) bool {
	return a.After <= b.After && a.Last >= b.Last && !a.Until.Before(b.Until) && (a.After < b.After || a.Last > b.Last || a.Until.After(b.Until))
}

// removeReplaced removes replaced segments until the next round is due. What remains is only a waste of space, so a failure is
// logged and tried again later.
func (f *follower) removeReplaced(ctx context.Context, due time.Time) {
	if time.Since(f.unremoved) < relistEvery {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, max(time.Until(due), hurry))
	defer cancel()
	all := replaced(f.view.segments, time.Now())
	if len(all) == 0 {
		return
	}
	// The process that wrote a replacement may have been killed before it was durable.
	var names []string
	for _, r := range all {
		names = append(names, r.by.Name())
	}
	err := f.Store.Sync(ctx, names)
	for i := 0; i < len(all) && err == nil && ctx.Err() == nil; i++ {
		err = f.Store.Remove(ctx, all[i].old.Name())
		if err == nil {
			f.view.segments = slices.DeleteFunc(f.view.segments, func(s archive.Segment) bool { return s == all[i].old })
		}
	}
	if err != nil && ctx.Err() == nil {
		f.Log("segments that were merged into others were not removed: " + err.Error())
		f.unremoved = time.Now()
	}
}
