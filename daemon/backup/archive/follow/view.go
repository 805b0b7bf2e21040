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

// view is what a follower knows of one history in the store.
type view struct {
	history  string
	base     backup.Backup     // the newest usable one; zero: there is none
	backups  []uint64          // the indexes of all backups, in ascending order
	segments []archive.Segment // in the order of archive.List

	start       uint64 // the log is copied after this index while it continues no backup
	lost        uint64 // an entry that the members no longer have; 0: none is known
	sealed      uint64 // the segments up to this index are not merged
	shardsBegan uint64 // see api.Snapshot
}

// chain returns the segments that continue the base. False: there is none, or a gap follows it, so they continue start.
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

// next returns the segments that the next one is to continue. That is the chain, unless the base is ahead of the log in the
// store: to go on after the base would then leave out the moments before it. The plan has only a last index in that case, which
// is the end of that log, or else the first later backup whose log the members may still have.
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

// mergeFrom returns the index after which the next segment begins. That is the end of p, unless it is time to merge the small
// segments there: the next one then has their entries again, from the log of a member. A merge crosses neither the backup of p
// nor sealed.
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

// replacement is a segment that is no longer needed, because another one has all its entries and moments.
type replacement struct{ old, by archive.Segment }

// replaced returns the segments that were replaced long enough before now. segments is in the order of archive.List. The relation
// is a strict order, so followers that act on different listings never remove each other's replacements without having a better
// one.
func replaced(segments []archive.Segment, now time.Time) (all []replacement) {
	var open []archive.Segment // begin at or before the current segment, and do not end before it begins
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

// covers reports whether a has everything that b has, and more.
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
	// Whoever wrote a replacement may have been killed before it was durable.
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
