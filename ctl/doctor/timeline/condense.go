package timeline

import (
	"fmt"
	"slices"
	"time"
)

const (
	// shortStory is the length up to which a timeline is shown in full. That many lines fit on a screen, so
	// repetition hides nothing.
	shortStory = 20

	// mostAlike is the longest series of lines on one topic that is shown in full. A gap longer than
	// samePhase starts a new series.
	mostAlike = 9
	samePhase = time.Hour
)

// Condense shortens a timeline. It merges identical, simultaneous events from different members and, if the
// timeline is long, keeps only the first and last line of each recurring event.
func Condense(lines []Line) []Line {
	if whole := joinMembers(lines); len(whole) <= shortStory {
		return whole
	}
	return joinMembers(dropRepetitions(lines))
}

// dropRepetitions keeps only the first and last line of each long series.
func dropRepetitions(lines []Line) []Line {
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

	var kept []Line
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
func joinMembers(lines []Line) (joined []Line) {
	var members []string
	for _, e := range lines {
		if n := len(joined); n > 0 {
			previous := &joined[n-1]
			alike := previous.Text == e.Text && e.At.Sub(previous.At) < oneLine
			hasCounts := e.Damage.Failed > 0 // They would read as the members' total.
			if alike && !hasCounts && !e.afterGap && !slices.Contains(members, e.Member) {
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
