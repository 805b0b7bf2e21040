package viewmodel

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// WholeCluster is the Member of an Event that is about all members.
const WholeCluster = "cluster"

// noticeTime is how long a member may take to notice that it has lost or regained its leader.
const noticeTime = 5 * time.Second

// Outage is one of the cluster's measured outages.
type Outage struct {
	api.Outage
	Ongoing bool
}

// Rounded returns the outage's duration in whole seconds. An upper bound is rounded up.
func (o Outage) Rounded() time.Duration {
	if o.UpperBound {
		return (o.Duration() + time.Second - 1).Truncate(time.Second)
	}
	return o.Duration().Round(time.Second)
}

// outages returns the recorded outages in order, followed by the ongoing one in st, which may be nil.
func (j journal) outages(st *api.Status) (all []Outage) {
	for i := range j {
		var o Outage
		if j[i].Kind == api.EventClusterOutage && json.Unmarshal(j[i].Fields, &o.Outage) == nil {
			all = append(all, o)
		}
	}
	slices.SortStableFunc(all, func(a, b Outage) int { return a.StartedAt.Compare(b.StartedAt) })

	// Every member has a copy of each record. If a leader failed before it could spread its record, its successor's
	// covers the same period.
	var distinct []Outage
	for _, o := range all {
		n := len(distinct)
		if n == 0 || distinct[n-1].EndedAt().Sub(o.StartedAt) < clockSlack {
			distinct = append(distinct, o)
		} else if o.EndedAt().After(distinct[n-1].EndedAt()) {
			distinct[n-1].DurationMS = o.EndedAt().Sub(distinct[n-1].StartedAt).Milliseconds()
		}
	}

	if st == nil || st.Outage == nil {
		return distinct
	}

	// The status may have been read just before the outage ended.
	if n := len(distinct); n > 0 && distinct[n-1].EndedAt().Sub(st.Outage.StartedAt) >= clockSlack {
		return distinct
	}
	return append(distinct, Outage{Outage: *st.Outage, Ongoing: true})
}

// covered reports whether one of outages spans roughly the period from start to end.
func covered(outages []Outage, start, end time.Time) bool {
	return slices.ContainsFunc(outages, func(o Outage) bool {
		return o.StartedAt.Sub(start) < noticeTime && (o.Ongoing || end.Sub(o.EndedAt()) < noticeTime)
	})
}

// lines returns the timeline entries for the start and the end of o.
func (o Outage) lines() []Event {
	key := fmt.Sprint("outage/", o.StartedAt.UnixMilli())
	stopped := Event{
		At: o.StartedAt, Severity: Crit, Member: WholeCluster, Text: "writes stopped",
		Kind: "outage_begun", Key: key + "/stopped", Lasts: o.Ongoing, Outage: &o,
	}
	resumed := Event{
		At: o.EndedAt(), Member: WholeCluster, Text: "writes resumed after " + o.Rounded().String(),
		Kind: "outage_ended", Key: key + "/resumed", Outage: &o,
	}

	if o.UpperBound {
		stopped.Text += " at this time or later"
		resumed.Text = "writes resumed after at most " + o.Rounded().String()
	}
	if why := o.Why(); why != "" {
		stopped.Text += ": " + why
	}

	if o.Ongoing {
		return []Event{stopped}
	}
	return []Event{stopped, resumed}
}

// rejectionLines returns the timeline entries for members that rejected writes outside of outages, usually because
// they were partitioned from the others.
func (j journal) rejectionLines(outages []Outage) (lines []Event) {
	rejecting := map[string]*report{} // each member's outage_begun report, until it ends
	for i := range j {
		switch r := &j[i]; r.Kind {
		case "outage_begun":
			rejecting[r.Member] = r
		case "started", "stopping", "removed":
			delete(rejecting, r.Member)
		case "outage_ended":
			onlyStarted := r.fields.Cause == "restart" && rejecting[r.Member] == nil
			if !onlyStarted && !covered(outages, r.At.Add(-r.duration()), r.At) {
				line := rejectionLine(r, "accepts writes again; it rejected writes for "+lasted(r.duration()))
				line.MayBeOutage = r.fields.Unmeasured
				lines = append(lines, line)
			}
			delete(rejecting, r.Member)
		}
	}

	for i := range j {
		r := &j[i]
		start := r.At.Add(-r.duration())
		if rejecting[r.Member] != r || covered(outages, start, j[len(j)-1].At) {
			continue
		}

		line := rejectionLine(r, "has no leader and is rejecting writes")
		if r.fields.Cause == api.OutageDiskFull {
			line.Text = "is rejecting writes for lack of disk space"
		}
		line.At = start
		line.Lasts = true
		lines = append(lines, line)
	}
	return lines
}

func rejectionLine(r *report, text string) Event {
	return Event{At: r.At, Severity: Warn, Member: r.Member, Text: text, Kind: r.Kind, Key: r.key(), topic: "gap/" + r.Member}
}

// lasted formats d in whole seconds, with a minimum of one.
func lasted(d time.Duration) string { return max(time.Second, d.Round(time.Second)).String() }
