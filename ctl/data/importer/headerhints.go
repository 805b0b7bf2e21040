package importer

import (
	"fmt"
	"strings"

	"github.com/tidaldb/tidal/ctl/data/table"
)

// checkSplitTime warns if the time has fallback columns that look like a date and a time of day.
func (m *Mapping) checkSplitTime(r *table.Reader) {
	names := alternativesIn(m.Columns[Time])
	if len(names) < 2 {
		return
	}

	// Real fallbacks fill different rows.
	if filled := r.Filled(names[0]); filled > 0 && filled == r.Filled(names[1]) {
		m.Warnings = append(m.Warnings, fmt.Sprintf("the columns %q and %q are not joined: the second is read only where the first is empty; "+
			"if they are a date and a time of day, combine them in the file", names[0], names[1]))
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
