package importer

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/data/table"
	"github.com/tidaldb/tidal/daemon/api"
)

// checkAbsent checks for JSON fields that were named in flags but occur in no row. Call it after reading all
// rows. It returns warnings, or a *ColumnError if a name looks more like a typo than a field that this file
// happens to lack.
func (m *Mapping) checkAbsent(r *table.Reader) (warnings []string, _ error) {
	absent := r.Absent()
	for _, role := range m.Kind.Roles() {
		names := alternativesIn(m.Columns[role])
		if !m.has(role) || slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(absent, name) }) {
			continue
		}

		isOptional := role == User || role == Weight
		isKnown := m.choices.Earlier[role.flag()] == m.Columns[role]
		hasOther := len(api.Nearest(names[0], m.present)) > 0 || fitting(m.Unused, usualNames(m.Kind, role)) != nil
		if !isOptional || hasOther && !isKnown {
			return nil, m.noColumn(role, names[0])
		}
	}

	for _, name := range absent {
		warning := fmt.Sprintf("no row has the field %q", name)
		near := api.Nearest(name, m.present)
		if len(near) > 0 && !m.hasRoleFor(name) {
			return nil, columnError("there is no column %q; the file has %s", name, m.listing)
		}
		if len(near) > 0 {
			warning += fmt.Sprintf(", but some have %q", api.Shortened(near[0]))
		}
		warnings = append(warnings, warning)
	}
	return warnings, nil
}

// hasRoleFor reports whether name is a role's column or one of its fallbacks, as opposed to a column that
// appears only in a type flag.
func (m *Mapping) hasRoleFor(name string) bool {
	for _, list := range m.Columns {
		if slices.Contains(alternativesIn(list), name) {
			return true
		}
	}
	return false
}

// alternativesIn returns the names in a list such as user_id,visitor_id.
func alternativesIn(list string) (names []string) {
	for name := range strings.SplitSeq(list, ",") {
		names = append(names, strings.TrimSpace(name))
	}
	return names
}

func (m *Mapping) noColumn(role Role, name string) error {
	return columnError("--%s: there is no column %q; the file has %s", role.flag(), name, m.listing)
}

// finish completes the first pass over the file, adding the warnings and doubts that depend on all rows. Errors are of
// type *ColumnError.
func (f *File) finish() error {
	warnings, err := f.checkAbsent(f.reader)
	f.Warnings = append(f.Warnings, warnings...)

	late := f.reader.Late()
	for _, role := range f.Kind.Roles() {
		f.doubtUnmapped(role, fitting(late, usualNames(f.Kind, role)))
	}
	return err
}
