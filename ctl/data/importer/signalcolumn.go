package importer

import (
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

	// ratingName matches the bare name of a column that may hold ratings.
	ratingName = regexp.MustCompile(`(?:rating|score|stars|vote|grade)$|^overall$`)

	// commonType matches the bare names of common events.
	commonType = regexp.MustCompile(`^(?:pv|pageview|view|click|read|star|like|love|fav|favou?rite|buy|purchase|order|cart|addtocart|` +
		`play|watch|share|save|bookmark|skip|up|down|thumbsup|upvote|positive)(?:s|d|ed|red)?$`)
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
// records a doubt if a likely column competes with another.
func (m *Mapping) findLikelySignal(r *table.Reader, free []string) string {
	_, signalGiven := m.choices.Columns[Signal]
	if m.Kind != Signals || signalGiven || m.choices.Signal != "" || m.choices.AsBefore {
		return ""
	}

	fit := likelySignalColumns(r, free)
	switch {
	case len(fit) == 0:
	case m.has(Rating):
		m.doubtRatingOr(fit[0], m.Columns[Rating])
	case m.has(Signal):
		if bare(m.Columns[Signal]) == "type" && !m.isChosen(Signal) {
			m.doubt("the columns %q and %q could each be the signal type; choose one with --signal-column", m.Columns[Signal], fit[0])
		}
	case len(fit) == 1:
		return fit[0]
	}
	return ""
}

// doubtRatingOr records that both a signal column and a rating column could decide the signal type.
func (m *Mapping) doubtRatingOr(signal, rating string) {
	if m.isChosen(Signal) || m.isChosen(Rating) {
		return
	}
	m.doubt("the signal type could come from the column %q or from the ratings in %q; pass --signal-column %s or --rating-column %s",
		signal, rating, words.Quote(signal), words.Quote(rating))
}

// holdsSignalTypes reports whether a column's values are signal types. A single familiar word among others is
// not enough, because a product category can be "Watch".
func holdsSignalTypes(d table.Distinct) bool {
	common := 0
	for _, value := range d.Values {
		if isCommonType(value) {
			common++
		}
	}

	isConvincing := 2*common > len(d.Values) || common >= 2
	return isConvincing && !d.Nested && len(d.Values) <= maxLikelyTypes
}

// checkAllViews records a doubt if every row would become a view by default, although an unused column seems
// to hold the type or a rating.
func (m *Mapping) checkAllViews(r *table.Reader) {
	if m.Kind != Signals || m.decided(Signal) || m.choices.AsBefore {
		return
	}

	for _, name := range m.Unused {
		d := r.Distinct(name)
		if !slices.ContainsFunc(d.Values, func(value string) bool { return bare(value) != typeView }) {
			continue
		}

		areLabels := !d.More && d.Cells > len(d.Values)
		isNamedLikeType := slices.Contains(typeColumns, bare(name)) || areLabels && slices.Contains(vagueColumns, bare(name))

		var flag string
		switch {
		case holdsSignalTypes(d) || isNamedLikeType:
			flag = Signal.flag()
		case d.Numbers == d.Cells && ratingName.MatchString(bare(name)):
			flag = Rating.flag()
		default:
			continue
		}
		m.doubt("every row would become a %q, but the column %q has values such as %s; pass --%s %s to use them, or --signal TYPE to give all rows one type",
			typeView, name, quoted(d.Values[:min(len(d.Values), 3)]), flag, words.Quote(name))
		return
	}
}
