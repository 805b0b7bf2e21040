package importer

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/data/table"
)

var (
	// timeOfDay matches a time without a date.
	timeOfDay = regexp.MustCompile(`^\d\d?:\d\d`)
	// calendarDate matches the start of a date such as 2025-04-03 or 3/4/2025.
	calendarDate = regexp.MustCompile(`^\d{4}[-/]\d\d?[-/]\d|^\d\d?[-./]\d\d?[-./]\d{4}`)
	// timeName and unixTime match the name and the values of a column of numeric timestamps.
	timeName, unixTime = regexp.MustCompile(`time|date|epoch|when|edat$`), regexp.MustCompile(`^\d{9}`)
	// personName matches the bare name of a column that identifies a person.
	personName = regexp.MustCompile(`(?:user|customer|visitor|member|buyer|shopper|reader|viewer|reviewer)(?:id|key|no|number|uuid|name)?$|email(?:address)?$`)
)

// checkSplitTime records a doubt if the time's fallback column holds the time of day.
func (m *Mapping) checkSplitTime(r *table.Reader) {
	names := alternativesIn(m.Columns[Time])
	if len(names) > 1 && slices.ContainsFunc(r.Distinct(names[1]).Values, timeOfDay.MatchString) {
		m.doubt("the columns %q and %q are not joined, so the events would lose their time of day; combine them in the file, or pass --time-column %s",
			names[0], names[1], words.Quote(names[0]))
	}
}

// checkUnmapped records a doubt if the events would lack a user or a time that an unused column seems to hold.
// The import cannot be repeated with that column, because signals cannot be undone.
func (m *Mapping) checkUnmapped(r *table.Reader) {
	if m.Kind != Signals {
		return
	}

	var users, times []string
	for _, name := range m.Unused {
		values := r.Distinct(name).Values
		switch {
		case len(values) == 0:
		case calendarDate.MatchString(values[0]), timeName.MatchString(bare(name)) && unixTime.MatchString(values[0]):
			times = append(times, name)
		case personName.MatchString(bare(name)), name == m.anonymousColumn():
			users = append(users, name)
		}
	}
	m.doubtUnmapped(User, users)
	m.doubtUnmapped(Time, times)
}

// doubtUnmapped records that role has no column, if there are candidates for it.
func (m *Mapping) doubtUnmapped(role Role, candidates []string) {
	if len(candidates) > 0 && !m.decided(role) {
		m.doubt(`the events would have no %s, but the column %q may hold it; pass --%s %s, or --%[3]s "" for none`,
			role, candidates[0], role.flag(), words.Quote(candidates[0]))
	}
}

// checkTypedNames warns if one of columns has a type in its name, as in Meilisearch's CSV files.
func (m *Mapping) checkTypedNames(columns []string) {
	if m.Kind != Items {
		return
	}

	for _, column := range columns {
		name, kind, _ := strings.Cut(column, ":")
		if kind == "number" || kind == "string" || kind == "boolean" {
			m.Warnings = append(m.Warnings, fmt.Sprintf("the type in %q becomes part of the attribute's name; to filter on %q, remove the types from the header row",
				column, name))
			return
		}
	}
}
