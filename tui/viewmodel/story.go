package viewmodel

import (
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

const (
	// shortStory is the most lines that are told in full. They fit on a screen, so a series among them hides nothing.
	shortStory = 20

	// mostAlike is how many lines of one topic are told singly, if each follows the previous one within samePhase.
	mostAlike = 3
	samePhase = time.Hour

	// together is how far apart the lines of several members may be that say the same.
	together = 10 * time.Second
)

// Story returns the lines of the console for the events of any members, oldest first. st may be nil, but an outage that still lasts is
// then harder to tell from a member that is cut off.
func Story(events []api.Event, st *api.Status, now time.Time) []Event {
	return journal(nil).with(events).story(st, now)
}

// Condense shortens a story. Members that do the same at one moment share a line, and of something that keeps happening, only the first
// and the last line stay in a long story.
func Condense(lines []Event) []Event {
	if whole := joinMembers(lines); len(whole) <= shortStory {
		return whole
	}
	return joinMembers(dropRepetitions(lines))
}

// dropRepetitions leaves the first and the last line of each long series.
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
			kept = append(kept, e)
		}
	}
	return kept
}

// joinMembers makes one line of neighbours that differ only in their member.
func joinMembers(lines []Event) (joined []Event) {
	var members []string
	for _, e := range lines {
		if n := len(joined); n > 0 {
			previous := &joined[n-1]
			alike := previous.Text == e.Text && e.At.Sub(previous.At) < together
			if alike && !slices.Contains(members, e.Member) {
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

// topicOf returns what the lines have in common that a member which flaps, or a regular job, causes again and again. It is empty for a
// line that is always told.
func topicOf(e Event, r *report) string {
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
		return e.Kind + "/" + link(e.Member, r.fields.Name)
	case "leader_elected":
		return e.Kind + "/" + e.Member
	case "trouble_begun", "trouble_ended":
		return e.Kind + "/" + e.Member + "/" + r.fields.Condition
	case "clock_skewed":
		return e.Kind + "/" + link(e.Member, r.fields.Name)
	case "request_refused":
		return e.Kind + "/" + e.Member + "/" + r.fields.Code + "/" + r.KeyName
	case "data_downloaded":
		return e.Kind + "/" + e.Member + "/" + r.KeyName
	case "stopping", "peer_stopping":
		return "stopping/" + e.Member
	case "started", "handed_over":
		return e.Kind + "/" + e.Member
	}
	return ""
}
