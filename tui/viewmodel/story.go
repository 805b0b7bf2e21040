package viewmodel

import (
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

const (
	// shortStory is the length up to which a timeline is shown in full. That many lines fit on a screen, so
	// repetition hides nothing.
	shortStory = 20

	// mostAlike is the longest series of lines on one topic that is shown in full. A gap longer than
	// samePhase starts a new series.
	mostAlike = 9
	samePhase = time.Hour

	// together is the window within which identical lines from different members are merged.
	together = 10 * time.Second
)

// Story merges events from any members into the console's timeline, oldest first. st may be nil, but an
// ongoing outage then looks like a partitioned member.
func Story(events []api.Event, st *api.Status, _ time.Time) []Event {
	return journal(nil).with(events).story(st)
}

// Condense shortens a timeline. It merges identical, simultaneous events from different members and, if the
// timeline is long, keeps only the first and last line of each recurring event.
func Condense(lines []Event) []Event {
	if whole := joinMembers(lines); len(whole) <= shortStory {
		return whole
	}
	return joinMembers(dropRepetitions(lines))
}

// dropRepetitions keeps only the first and last line of each long series.
func dropRepetitions(lines []Event) []Event {
	var all []*[]int
	current := map[string]*[]int{} // The series of each topic, as indexes of lines.
	for i, e := range lines {
		if e.topic == "" {
			continue
		}

		series := current[e.topic]
		if series == nil || e.At.Sub(lines[(*series)[len(*series)-1]].At) > samePhase {
			series = &[]int{}
			current[e.topic] = series
			all = append(all, series)
		}
		*series = append(*series, i)
	}

	lines = slices.Clone(lines)
	dropped := map[int]bool{}
	for _, series := range all {
		if len(*series) <= mostAlike {
			continue
		}

		last := len(*series) - 1
		for _, i := range (*series)[1:last] {
			dropped[i] = true
		}
		first, final := &lines[(*series)[0]], lines[(*series)[last]]
		first.Text += fmt.Sprintf(" (the first of %d like it within %s)", len(*series), lasted(final.At.Sub(first.At)))
	}

	var kept []Event
	for i, e := range lines {
		if !dropped[i] {
			e.afterGap = dropped[i-1]
			kept = append(kept, e)
		}
	}
	return kept
}

// joinMembers merges adjacent lines that differ only in their member. It does not merge across omitted lines,
// which may have shown that one member recovered before the next one failed.
func joinMembers(lines []Event) (joined []Event) {
	var members []string
	for _, e := range lines {
		if n := len(joined); n > 0 {
			previous := &joined[n-1]
			alike := previous.Text == e.Text && e.At.Sub(previous.At) < together
			if alike && !e.afterGap && !slices.Contains(members, e.Member) {
				members = append(members, e.Member)
				slices.Sort(members)
				previous.Member = List(members, 2)
				continue
			}
		}

		members = []string{e.Member}
		joined = append(joined, e)
	}
	return joined
}

// topicOf returns a key that groups recurring events, such as those from a flapping member or a scheduled
// job. It returns "" for events that are always shown.
func (j journal) topicOf(e Event, r *report) string {
	// Either end of a link may be the first to report it.
	link := func(a, b string) string { return min(a, b) + "/" + max(a, b) }

	switch {
	case len(e.lost) == 1:
		return "lost/" + link(e.Member, e.lost[0])
	case len(e.lost) > 1:
		return "lost/" + e.Member
	}

	switch e.Kind {
	case "peer_connected":
		return e.Kind + "/" + link(r.Member, r.fields.Name)
	case "leader_elected":
		how, _ := j.successionOf(r)
		return fmt.Sprint(e.Kind, "/", e.Member, "/", how)
	case "trouble_begun", "trouble_ended":
		return e.Kind + "/" + e.Member + "/" + r.fields.Condition
	case "clock_skewed":
		return e.Kind + "/" + link(e.Member, r.fields.Name)
	case "request_refused":
		return e.Kind + "/" + e.Member + "/" + r.fields.Code + "/" + r.KeyName
	case "data_downloaded":
		return e.Kind + "/" + e.Member + "/" + r.KeyName
	case "started":
		// Shutdowns are always shown, so without its start the member would appear to have stayed down.
		if j.endsShutdown(r) {
			return ""
		}
		return e.Kind + "/" + e.Member
	case "handed_over":
		return e.Kind + "/" + e.Member
	}
	return ""
}

// endsShutdown reports whether start follows a planned shutdown rather than a crash.
func (j journal) endsShutdown(start *report) bool {
	for _, r := range slices.Backward(j.between(time.Time{}, start.At)) {
		own := r.Member == start.Member
		switch {
		case own && r.Kind == "stopping", r.Kind == "peer_stopping" && r.fields.Name == start.Member:
			return true
		case own && r.Kind == "started" && r.At.Before(start.At):
			return false
		}
	}
	return false
}
