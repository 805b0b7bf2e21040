package viewmodel

import (
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// WholeCluster is the Member of an Event that is about all members.
const WholeCluster = "cluster"

// outageLines returns the timeline entries for write outages.
//
// A partitioned member reports the same gap as one that has survived the loss of quorum. A gap is therefore
// attributed to the whole cluster only if it ends the way an outage does, and no report shows that there was
// a leader in the meantime. Any other gap is attributed to its member.
func (j journal) outageLines(st *api.Status, now time.Time) []Event {
	gaps := j.gaps(now)
	if len(gaps) == 0 {
		return nil
	}

	var lines []Event
	told := map[*gap]bool{}
	led := j.timesWithLeader()

	var resumed time.Time
	for _, end := range endsOf(gaps) {
		ledAt := latestBefore(led, end)
		if end.IsZero() && st != nil && st.Leader != nil {
			ledAt = later(ledAt, st.At.Add(-clockSlack))
		}

		sharing := gapsUntil(gaps, end)
		since := later(resumed, ledAt.Add(-clockSlack))
		candidates := slices.DeleteFunc(slices.Clone(sharing), func(g *gap) bool { return g.start.Before(since) })
		if len(candidates) == 0 {
			continue
		}

		first := j.firstOfOutage(candidates, end)
		if !end.IsZero() && !j.endsOutage(first, sharing, end) {
			continue
		}

		lines = append(lines, clusterLines(first, sharing, end)...)
		resumed = end
		for _, g := range sharing {
			told[g] = true
		}
	}

	for _, g := range gaps {
		switch {
		case g.diskFull():
			lines = append(lines, clusterLines(g, nil, g.end)...)
		case !told[g]:
			lines = append(lines, memberLines(g)...)
		}
	}
	return lines
}

// endsOf returns the gaps' end times in order, followed by a zero time that represents ongoing gaps.
func endsOf(gaps []*gap) []time.Time {
	var ends []time.Time
	for _, g := range gaps {
		if !g.lasts() {
			ends = append(ends, g.end)
		}
	}
	slices.SortFunc(ends, time.Time.Compare)
	return append(ends, time.Time{})
}

// gapsUntil returns the leaderless gaps that were open just before end or, if end is zero, that are still
// open.
func gapsUntil(gaps []*gap, end time.Time) (found []*gap) {
	for _, g := range gaps {
		open := g.lasts()
		if !end.IsZero() {
			open = g.start.Before(end) && (g.lasts() || !g.end.Before(end))
		}
		if open && !g.diskFull() {
			found = append(found, g)
		}
	}
	return found
}

// timesWithLeader returns, in order, the times at which the cluster is known to have had a leader: a member
// either learned of one, or reported a problem with a peer without losing its leader.
func (j journal) timesWithLeader() (times []time.Time) {
	leaderless := map[string]bool{}
	for i := range j {
		r := &j[i]
		switch r.Kind {
		case "leader_elected":
			leaderless[r.Member] = false
			times = append(times, r.At)
		case "started", "leader_lost", "outage_begun", "quarantined", "removed":
			leaderless[r.Member] = true
		case "peer_lost", "trouble_begun":
			sameMember := func(x *report) bool { return x.Member == r.Member }
			if !leaderless[r.Member] && j.between(r.At, r.At.Add(noticeTime)).find("leader_lost", sameMember) == nil {
				times = append(times, r.At)
			}
		}
	}
	return times
}

// latestBefore returns the last of the sorted times that precedes the election at end, or zero if there is
// none. A zero end means no limit.
func latestBefore(times []time.Time, end time.Time) time.Time {
	n := len(times)
	if !end.IsZero() {
		n, _ = slices.BinarySearchFunc(times, end.Add(-shortestOutage), time.Time.Compare)
	}
	if n == 0 {
		return time.Time{}
	}
	return times[n-1]
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// firstOfOutage returns the gap that marks the start of an outage. It belongs to the last member to lose its
// leader, because any earlier one was merely partitioned. Frozen members are skipped because they noticed
// late, and restarted members because their start time is unknown.
func (j journal) firstOfOutage(gaps []*gap, end time.Time) *gap {
	during := j.between(gaps[0].start.Add(-oneLoss), end)
	for _, g := range slices.Backward(gaps) {
		if !g.restart && !during.wasSilent(g.member) {
			return g
		}
	}

	return gaps[max(0, slices.IndexFunc(gaps, func(g *gap) bool { return !g.restart }))]
}

// wasSilent reports whether a peer found member connected but unresponsive, which indicates a frozen process.
func (j journal) wasSilent(member string) bool {
	return j.find("trouble_begun", func(r *report) bool {
		return r.fields.Name == member && r.fields.Condition == api.TroubleSilent
	}) != nil
}

// endsOutage reports whether sharing, the gaps that were open just before end, amount to a cluster-wide
// outage that started with first.
func (j journal) endsOutage(first *gap, sharing []*gap, end time.Time) bool {
	if !first.restart && end.Sub(first.start) < shortestOutage {
		return false
	}

	during := j.between(first.start.Add(-oneLoss), end.Add(shortestOutage))
	election := j.around(end, shortestOutage)
	won := election.find("leader_elected", func(r *report) bool { return r.Member == r.fields.Name && !r.fields.Earlier })
	if won == nil {
		return j.thawed(first, during)
	}

	// A member that took part in the election without a gap has had a leader until just before it.
	witness := election.find("leader_elected", func(r *report) bool {
		hadGap := slices.ContainsFunc(sharing, func(g *gap) bool { return g.member == r.Member })
		return !hadGap && !during.wasSilent(r.Member) && !j.isFirstLeader(r)
	})
	return witness == nil
}

// thawed reports whether g ended because frozen members resumed, which needs no election. Such a member has
// reports from before the gap, and timesWithLeader has found none from within it.
func (j journal) thawed(g *gap, during journal) bool {
	before := j.between(time.Time{}, g.start)
	return during.find("trouble_begun", func(r *report) bool {
		silent := r.Member == g.member && r.fields.Condition == api.TroubleSilent
		return silent && slices.ContainsFunc(before, func(x report) bool { return x.Member == r.fields.Name })
	}) != nil
}

// isFirstLeader reports whether r announces the first leader that its member has seen since starting.
func (j journal) isFirstLeader(r *report) bool {
	for _, x := range slices.Backward(j.between(time.Time{}, r.At.Add(-time.Nanosecond))) {
		if x.Member == r.Member && slices.Contains([]string{"started", "leader_elected", "leader_lost"}, x.Kind) {
			return x.Kind == "started"
		}
	}
	return false
}

// clusterLines describes a cluster-wide outage that started with the gap first. end is zero if it is ongoing.
func clusterLines(first *gap, sharing []*gap, end time.Time) []Event {
	why := "there is no leader"
	switch first.cause {
	case "no_majority":
		why = "no quorum without " + List(first.away, 3)
	case "disk_full":
		why = "out of disk space"
	}

	stopped := Event{
		At: first.start, Severity: Crit, Member: WholeCluster, Text: "writes stopped: " + why,
		Kind: "outage_begun", Key: first.key + "/stopped", Lasts: end.IsZero(),
	}
	if first.restart {
		stopped.Text = "writes had stopped before " + first.member + " started: " + why
	}
	if end.IsZero() {
		return []Event{stopped}
	}

	resumed := Event{
		At: end, Member: WholeCluster, Text: "writes resumed after " + lasted(end.Sub(first.start)),
		Kind: "outage_ended", Key: first.key + "/resumed",
	}
	if !first.restart {
		return []Event{stopped, resumed}
	}

	resumed.Severity = Warn
	resumed.Text = "writes resumed; they had stopped while the members were down"
	if bound := shortestBound(sharing); bound > 0 {
		resumed.Text += ", for at most " + lasted(bound)
	}
	return []Event{resumed}
}

// shortestBound returns the tightest upper bound on the outage's duration that restarted members have
// reported, or 0 if there is none.
func shortestBound(gaps []*gap) (bound time.Duration) {
	for _, g := range gaps {
		if g.atMost > 0 && (bound == 0 || g.atMost < bound) {
			bound = g.atMost
		}
	}
	return bound
}

// memberLines describes one member's gap, during which the others may have kept working.
func memberLines(g *gap) []Event {
	e := Event{Severity: Warn, Member: g.member, topic: "gap/" + g.member}
	switch {
	case !g.recorded && (g.restart || g.lasts()): // It may only be replaying its log, or have died since.
		return nil
	case g.lasts():
		e.At = g.start
		e.Text = "has no leader and is rejecting writes"
		e.Kind = "outage_begun"
		e.Lasts = true
	default:
		e.At = g.end
		e.Text = "has a leader again; it rejected writes for " + lasted(g.end.Sub(g.start))
		e.Kind = "outage_ended"
	}

	e.Key = g.key + "/" + e.Kind
	return []Event{e}
}

// lasted formats d in whole seconds, with a minimum of one.
func lasted(d time.Duration) string { return max(time.Second, d.Round(time.Second)).String() }
