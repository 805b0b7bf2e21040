package timeline

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/journal"
)

// noticeTime is how long a member may take to notice that an outage has begun or ended.
const noticeTime = 5 * time.Second

// Outage is a period in which the cluster could not commit writes, or committed them too late. It combines the
// members' records that overlap or are less than api.ShortestOutage apart.
type Outage struct {
	api.Outage
	Ongoing bool
	Damage  Damage
}

// Rounded returns the outage's duration in whole seconds. An upper bound is rounded up.
func (o Outage) Rounded() time.Duration {
	if o.UpperBound {
		return (o.Duration() + time.Second - 1).Truncate(time.Second)
	}
	return o.Duration().Round(time.Second)
}

// outages returns the recorded outages and the ongoing one in st, in order. st may be nil.
func (l Log) outages(st *api.Status) (merged []Outage) {
	var all []Outage
	for _, r := range l.records {
		switch f := r.fact.(type) {
		case journal.ClusterOutage:
			all = append(all, Outage{Outage: api.Outage(f)})
		case journal.WritesTimedOut:
			all = append(all, Outage{Outage: api.Outage(f)})
		}
	}

	// The status may have been read just before the outage was recorded.
	if st != nil && st.Outage != nil && !slices.ContainsFunc(all, func(o Outage) bool { return o.concludes(*st.Outage) }) {
		all = append(all, Outage{Outage: *st.Outage, Ongoing: true})
	}
	slices.SortStableFunc(all, func(a, b Outage) int { return a.StartedAt.Compare(b.StartedAt) })

	for _, o := range all {
		if n := len(merged); n > 0 && o.StartedAt.Sub(merged[n-1].EndedAt()) < api.ShortestOutage {
			merged[n-1].absorb(o)
		} else {
			merged = append(merged, o)
		}
	}
	return merged
}

// concludes reports whether o is the final record of ongoing. Commits and timeouts are measured separately.
func (o Outage) concludes(ongoing api.Outage) bool {
	isSameMeasure := (o.Cause == api.OutageTimeouts) == (ongoing.Cause == api.OutageTimeouts)
	return isSameMeasure && o.EndedAt().Sub(ongoing.StartedAt) >= time.Second
}

// absorb extends o to include next, which does not start earlier.
func (o *Outage) absorb(next Outage) {
	o.Ongoing = o.Ongoing || next.Ongoing
	if next.EndedAt().After(o.EndedAt()) {
		o.DurationMS = next.EndedAt().Sub(o.StartedAt).Milliseconds()
	}

	// Timeouts are only the symptom of whatever stopped the commits.
	if next.Cause != "" && (o.Cause == "" || o.Cause == api.OutageTimeouts) {
		o.Cause = next.Cause
		o.Members = next.Members
	}
}

// containing returns the index of the outage that spans roughly the period from start to end, or -1.
func containing(outages []Outage, start, end time.Time) int {
	return slices.IndexFunc(outages, func(o Outage) bool {
		// A frozen member only receives the writes of an outage as that ends.
		overlaps := !end.Before(o.StartedAt) && (o.Ongoing || start.Sub(o.EndedAt()) < time.Second)
		return overlaps && o.StartedAt.Sub(start) < noticeTime && (o.Ongoing || end.Sub(o.EndedAt()) < noticeTime)
	})
}

// lines returns the lines for the start and the end of o. The last of them reports the damage.
func (o Outage) lines() []Line {
	key := fmt.Sprint("outage/", o.StartedAt.UnixMilli())
	stopped := Line{
		At: o.StartedAt, Level: journal.LevelError, Member: WholeCluster, Text: "writes stopped",
		Kind: string(journal.KindOutageBegun), Key: key + "/stopped", Lasts: o.Ongoing, Outage: &o,
	}
	resumed := Line{
		At: o.EndedAt(), Level: journal.LevelInfo, Member: WholeCluster, Text: "writes resumed after " + o.Rounded().String(),
		Kind: string(journal.KindOutageEnded), Key: key + "/resumed", Outage: &o, Damage: o.Damage,
	}

	if o.UpperBound {
		stopped.Text += " at this time or later"
		resumed.Text = "writes resumed after at most " + o.Rounded().String()
	}
	if why := o.Why(); why != "" {
		stopped.Text += ": " + why
	}

	if o.Ongoing {
		stopped.Damage = o.Damage
		stopped.Damage.Partial = true
		stopped.Text += stopped.Damage.clause()
		return []Line{stopped}
	}
	resumed.Text += o.Damage.clause()
	return []Line{stopped, resumed}
}

// rejectionLines returns the lines for members that could not accept writes outside of outages, usually because
// they were partitioned from the others.
func (l Log) rejectionLines(outages []Outage) (lines []Line) {
	rejecting := map[string]int{} // the index of each member's OutageBegun record, until that outage ends
	for i, r := range l.records {
		switch f := r.fact.(type) {
		case journal.OutageBegun:
			rejecting[r.Member] = i
		case journal.Started, journal.Stopping, journal.Removed:
			delete(rejecting, r.Member)
		case journal.OutageEnded:
			_, wasRejecting := rejecting[r.Member]
			delete(rejecting, r.Member)

			took := milliseconds(f.DurationMS)
			onlyStarted := f.Cause == journal.CauseRestart && !wasRejecting
			if !onlyStarted && containing(outages, r.At.Add(-took), r.At) < 0 {
				line := rejectionLine(r, "accepts writes again, after "+lasted(took))
				line.MayBeOutage = f.Unmeasured
				lines = append(lines, line)
			}
		}
	}

	for _, i := range slices.Sorted(maps.Values(rejecting)) {
		r := l.records[i]
		begun, _ := r.fact.(journal.OutageBegun)
		start := r.At.Add(-milliseconds(begun.DurationMS))
		if containing(outages, start, l.records[len(l.records)-1].At) >= 0 {
			continue
		}

		line := rejectionLine(r, "has no leader and is rejecting writes")
		if begun.Cause == journal.CauseDiskFull {
			line.Text = "is rejecting writes for lack of disk space"
		}
		line.At = start
		line.Lasts = true
		lines = append(lines, line)
	}
	return lines
}

func rejectionLine(r record, text string) Line {
	line := r.line()
	line.Level = journal.LevelWarn
	line.Text = text
	line.topic = "gap/" + r.Member
	return line
}
