package archive

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
)

// Range is a recovery window: an inclusive span of a cluster's history that can be restored to any time or
// index.
type Range struct {
	ClusterID  string    `json:"cluster_id"`
	History    string    `json:"history"`
	From       time.Time `json:"from"`
	To         time.Time `json:"to"`
	FirstIndex uint64    `json:"first_index"`
	LastIndex  uint64    `json:"last_index"`
}

// Seconds returns the ends in UTC, rounded inwards so that both are in the range. One without a whole second is not rounded.
func (r Range) Seconds() (from, to time.Time) {
	from, to = r.From.Add(time.Second-1).Truncate(time.Second), r.To.Truncate(time.Second)
	if from.After(to) {
		from, to = r.From, r.To
	}
	return from.UTC(), to.UTC()
}

func (r Range) String() string {
	from, to := r.Seconds()
	return fmt.Sprintf("%s to %s (index %d to %d)", from.Format(time.RFC3339Nano), to.Format(time.RFC3339Nano), r.FirstIndex, r.LastIndex)
}

func (r Range) covers(t Target) bool {
	if t.Index > 0 {
		return r.FirstIndex <= t.Index && t.Index <= r.LastIndex
	}
	return !t.Moment.Before(r.From) && !t.Moment.After(r.To)
}

// Plan is a full backup and the log that continues it.
type Plan struct {
	Backup backup.Backup
	// Segments are in the order of the log. Each begins at or before the end of the one before it, so some entries may come twice.
	// They may go beyond the target.
	Segments []Segment
	// Range is what the backup and the segments cover.
	Range Range
}

// begin returns the plan that has no log.
func begin(b backup.Backup) Plan {
	from := later(b.Until, b.Stamp)
	return Plan{Backup: b, Range: Range{ClusterID: b.ClusterID, History: b.History, From: from, To: from, FirstIndex: b.Index, LastIndex: b.Index}}
}

func (p *Plan) add(s Segment) {
	p.Segments, p.Range.LastIndex, p.Range.To = append(p.Segments, s), s.Last, later(p.Range.To, s.Until)
}

// end returns the latest time that the plan covers. A backup from version 0.1.0 records only when it was
// taken.
func (p Plan) end() time.Time {
	if p.Range.To.IsZero() {
		return p.Backup.TakenAt
	}
	return p.Range.To
}

// Follows reports whether s covers entries or times after b in the same history. There may be a gap between
// them.
func (s Segment) Follows(b backup.Backup) bool {
	return s.History == b.History && (s.Last > b.Index || s.Last == b.Index && s.Until.After(later(b.Until, b.Stamp)))
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// Continue returns a plan with b and all of the contiguous log after it, and reports whether any segment
// follows b. segments must be ordered as by List.
func Continue(b backup.Backup, segments []Segment) (Plan, bool) {
	p := begin(b)
	if b.History == "" || p.Range.From.IsZero() {
		return p, false
	}
	r := &p.Range
	next, _ := slices.BinarySearchFunc(segments, b.History, func(s Segment, history string) int { return strings.Compare(s.History, history) })
	for {
		// Of the segments that begin within what is covered, the one that goes furthest is taken.
		best := Segment{Last: r.LastIndex, Until: r.To}
		for ; next < len(segments) && segments[next].History == b.History && segments[next].After <= r.LastIndex; next++ {
			if s := segments[next]; s.Last > best.Last || s.Last == best.Last && s.Until.After(best.Until) {
				best = s
			}
		}
		if best.History == "" {
			return p, len(p.Segments) > 0
		}
		p.add(best)
	}
}

// Ranges returns what can be restored from the backups and the segments of a store, the newest first. A backup that no
// segment continues is in no range.
func Ranges(backups []backup.Backup, segments []Segment) []Range {
	var each []Range
	for _, b := range backups {
		if p, ok := Continue(b, segments); ok {
			each = append(each, p.Range)
		}
	}
	slices.SortFunc(each, func(a, b Range) int { return a.From.Compare(b.From) })
	var all []Range
	for _, r := range each {
		i := slices.IndexFunc(all, func(o Range) bool {
			return o.History == r.History && r.FirstIndex <= o.LastIndex && !r.From.After(o.To)
		})
		if i < 0 {
			all = append(all, r)
			continue
		}
		all[i].FirstIndex, all[i].LastIndex = min(all[i].FirstIndex, r.FirstIndex), max(all[i].LastIndex, r.LastIndex)
		if r.To.After(all[i].To) {
			all[i].To = r.To
		}
	}

	age := func(r Range) int {
		return slices.IndexFunc(backups, func(b backup.Backup) bool { return b.History == r.History })
	}
	slices.SortStableFunc(all, func(a, b Range) int { return cmp.Or(cmp.Compare(age(a), age(b)), b.To.Compare(a.To)) })
	return all
}

// subtract returns the parts of the ranges that none of others covers, the newest first. Times have whole milliseconds.
func subtract(ranges, others []Range) []Range {
	for _, o := range others {
		var rest []Range
		for _, r := range ranges {
			if r.History != o.History || o.To.Before(r.From) || o.From.After(r.To) {
				rest = append(rest, r)
				continue
			}
			if o.To.Before(r.To) || o.LastIndex < r.LastIndex {
				after := r
				after.FirstIndex, after.From = min(max(o.LastIndex+1, r.FirstIndex), r.LastIndex), r.To
				if o.To.Before(r.To) {
					after.From = o.To.Add(time.Millisecond)
				}
				rest = append(rest, after)
			}
			if o.From.After(r.From) || o.FirstIndex > r.FirstIndex {
				before := r
				before.LastIndex, before.To = min(max(o.FirstIndex, r.FirstIndex+1)-1, r.LastIndex), later(r.From, o.From.Add(-time.Millisecond))
				rest = append(rest, before)
			}
		}
		ranges = rest
	}
	return ranges
}

// UncoveredError reports a target that is in no range of a store, or in several.
type UncoveredError struct {
	Target Target
	Ranges []Range // the newest first
	// Twice means that the target time is ambiguous, because all of Ranges cover it. They belong to different
	// histories, such as a cluster and its restored copy.
	Twice bool

	hasLog bool // The store has segments, even if Ranges is empty.
}

func (e *UncoveredError) Error() string {
	if len(e.Ranges) == 0 && e.hasLog {
		return fmt.Sprintf("%s cannot be restored: the store has no readable base backup for its log", e.Target)
	}
	if len(e.Ranges) == 0 {
		return fmt.Sprintf("%s cannot be restored: the store has no log (tidalctl backup follow archives it); specify a full backup instead", e.Target)
	}
	var each []string
	for _, r := range e.Ranges {
		text := r.String()
		if e.Twice || e.Target.History != "" {
			text += " in history " + api.ShortHistory(r.History)
		}
		each = append(each, text)
	}
	if e.Twice {
		return fmt.Sprintf("%s is in several histories in the store, with different writes: %s; specify index=N:HISTORY or a full backup from one of them", e.Target, strings.Join(each, ", and "))
	}
	return fmt.Sprintf("%s cannot be restored: the store covers %s", e.Target, strings.Join(each, ", and "))
}

// Choose returns a plan that reaches t from the newest possible backup, or an *UncoveredError. t.NeedsLog
// must be true, backups must be ordered newest first, and segments ordered as by List.
func Choose(backups []backup.Backup, segments []Segment, t Target) (Plan, error) {
	if !t.Moment.IsZero() {
		covering := slices.DeleteFunc(Ranges(backups, segments), func(r Range) bool { return !r.covers(t) })
		if slices.ContainsFunc(covering, func(r Range) bool { return r.History != covering[0].History }) {
			return Plan{}, &UncoveredError{Target: t, Ranges: covering, Twice: true}
		}
	}
	var latest Plan
	for _, b := range backups {
		p, continued := Continue(b, segments)
		switch {
		case !t.allows(b.History):
		case t.Latest && t.History == "" && !b.SameHistory(backups[0]): // A replaced cluster's follower may have kept running.
		case t.Latest:
			further := p.end().After(latest.end())
			if b.History != "" && b.History == latest.Backup.History && p.Range.LastIndex != latest.Range.LastIndex {
				further = p.Range.LastIndex > latest.Range.LastIndex // Several entries may have the same time.
			}
			if further || latest.Backup.ID == "" {
				latest = p
			}
		case continued && p.Range.covers(t), t.Index > 0 && t.Index == b.Index:
			return p, nil
		}
	}
	if latest.Backup.ID != "" {
		return latest, nil
	}
	return Plan{}, &UncoveredError{Target: t, Ranges: Ranges(backups, segments), hasLog: len(segments) > 0}
}
