package importer

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/data/table"
	"github.com/tidaldb/tidal/daemon/api"
)

// The names in usualNames always select the signal column. The names in this file select it only if its
// values look like signal types, because a file with such a column must remain importable if they do not.

const (
	// fewValues is the highest number of distinct values for which an unused column is reported.
	fewValues = 12
	// maxLikelyTypes is the highest number of distinct values in a likely signal column. It leaves room
	// for the collection's other types, and for values after the look-ahead.
	maxLikelyTypes = maxTypes / 2
	// maxTypeWords distinguishes a signal type from a comment.
	maxTypeWords = 4
)

var (
	// typeColumns lists the names that mean a signal type.
	typeColumns = strings.Fields(`feedbacktype feedbackkind behaviortype behaviourtype actiontype actionname activitytype
		engagementtype reactiontype eventkind eventaction interactionkind interactionname signalname`)
	// vagueColumns lists the names that may also mean a comment or a property of the item.
	vagueColumns = strings.Fields("feedback behavior behaviour activity engagement reaction verb useraction btag")

	// commonType matches the bare names of common events.
	commonType = regexp.MustCompile(`^(?:pv|pageview|view|click|read|star|like|love|fav|favou?rite|buy|purchase|order|cart|addtocart|` +
		`play|watch|share|save|bookmark|skip|thumbsup|upvote|positive)(?:s|d|ed|red)?$`)
)

// isCommonType reports whether value is a familiar name for a signal type.
func isCommonType(value string) bool {
	return commonType.MatchString(bare(value)) || usualType(value).Means == "dislike" || bare(value) == "impression"
}

// likelySignalColumns returns the columns in free whose names and values both suggest signal types.
func likelySignalColumns(r *table.Reader, free []string) []string {
	isTooLong := func(value string) bool { return len(value) > api.MaxIDBytes }
	isComment := func(value string) bool { return len(strings.Fields(value)) > maxTypeWords }

	var candidates []string
	for _, name := range free {
		d := r.Distinct(name)
		areLabels := d.Numbers < d.Cells && !d.Nested && !slices.ContainsFunc(d.Values, isTooLong)
		areFamiliar := slices.ContainsFunc(d.Values, isCommonType) && !slices.ContainsFunc(d.Values, isComment)
		isConvincing := slices.Contains(typeColumns, bare(name)) || areFamiliar
		if areLabels && isConvincing && len(d.Values) <= maxLikelyTypes {
			candidates = append(candidates, name)
		}
	}
	return fitting(candidates, [][]string{typeColumns, vagueColumns})
}

// findLikelySignal returns the column of free that should decide the signal type, or "" if there is none. It
// warns about a likely column that gives way to another.
func (m *Mapping) findLikelySignal(r *table.Reader, free []string) string {
	_, signalGiven := m.choices.Columns[Signal]
	if m.Kind != Signals || signalGiven || m.choices.Signal != "" || m.choices.AsBefore {
		return ""
	}

	fit := likelySignalColumns(r, free)
	const notImported = "%s decides the signal type, and the column %q is not imported; --signal-column %s uses it instead"
	switch {
	case len(fit) == 0:
	case m.has(Rating):
		if _, ratingGiven := m.choices.Columns[Rating]; !ratingGiven {
			m.Warnings = append(m.Warnings, fmt.Sprintf(notImported, "the rating", fit[0], words.Quote(fit[0])))
		}
	case m.has(Signal):
		if bare(m.Columns[Signal]) == "type" {
			m.Warnings = append(m.Warnings, fmt.Sprintf(notImported, fmt.Sprintf("the column %q", m.Columns[Signal]), fit[0], words.Quote(fit[0])))
		}
	case len(fit) == 1:
		return fit[0]
	}
	return ""
}

// checkAllViews warns if every row becomes a view by default although an unused column could hold the type.
func (m *Mapping) checkAllViews(r *table.Reader) {
	if m.Kind != Signals || m.decided(Signal) {
		return
	}

	for _, name := range m.Unused {
		d := r.Distinct(name)
		hasFewValues := len(d.Values) >= 2 && len(d.Values) <= fewValues && d.Cells > len(d.Values)
		hasCommonType := !d.More && slices.ContainsFunc(d.Values, isCommonType)
		if d.Nested || !hasFewValues && !hasCommonType {
			continue
		}

		advice := "--signal-column " + words.Quote(name) + " uses them as signal types"
		if d.Numbers == d.Cells {
			advice += ", --rating-column " + words.Quote(name) + " as ratings"
		}
		m.Warnings = append(m.Warnings, fmt.Sprintf("every row becomes a %q signal, but the unused column %q has only %s (%s); %s, and --signal %[1]s confirms the default",
			typeView, name, words.Plural(len(d.Values), "distinct value"), quoted(d.Values), advice))
	}
}
