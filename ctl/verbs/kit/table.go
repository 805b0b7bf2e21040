package kit

import (
	"strings"

	"github.com/tidaldb/tidal/ctl/output"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/words"
)

// Table begins a section with these columns, as AddColumns takes them.
func Table(titles ...string) output.Section {
	var t output.Section
	AddColumns(&t, titles...)
	return t
}

// AddColumns adds columns to a table. A title that ends with ">" is that of numbers, which are right-aligned, so a title must not
// come from the data.
func AddColumns(t *output.Section, titles ...string) {
	for _, title := range titles {
		name, right := strings.CutSuffix(title, ">")
		t.Columns = append(t.Columns, output.Column{Title: name, Right: right})
	}
}

// AddRow adds a row with a cell for each column.
func AddRow(t *output.Section, cells ...string) { t.Rows = append(t.Rows, cells) }

// ChecksTable shows checks; without any, there is no table.
func ChecksTable(checks []api.Check) []output.Section {
	if len(checks) == 0 {
		return nil
	}
	t := Table("check", "ok", "measured>", "limit>", "detail")
	number := func(v *float64, unit string) string {
		switch {
		case v == nil:
			return "-"
		case unit == "ms" || unit == "bytes":
			return words.Quantity(*v, unit)
		}
		return words.Count(uint64(max(*v, 0)))
	}
	for _, c := range checks {
		ok := "yes"
		switch {
		case !c.OK:
			ok = "NO"
		case c.Warning:
			ok = "WARN"
		}
		AddRow(&t, c.Code, ok, number(c.Measured, c.Unit), number(c.Threshold, c.Unit), c.Detail)
	}
	return []output.Section{t}
}

// Details makes a table of pairs of a name and a value, without those whose value is empty.
func Details(pairs ...string) output.Section {
	t := Table("what", "value")
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			AddRow(&t, pairs[i], pairs[i+1])
		}
	}
	return t
}

// YesOrDash returns the cell for a flag that is usually not set.
func YesOrDash(yes bool) string {
	if yes {
		return "yes"
	}
	return "-"
}

// NamesOf returns a text for each element of a list, such as what -o name prints.
func NamesOf[T any](list []T, name func(T) string) []string {
	names := make([]string, len(list))
	for i, one := range list {
		names[i] = name(one)
	}
	return names
}

// OrUnknown returns a name, or words.Unknown if it is nil or empty.
func OrUnknown(name *string) string {
	if name == nil {
		return words.Unknown
	}
	return words.Or(*name)
}

// Age prints milliseconds.
func Age(ms int64) string { return words.AgeOf(&ms) }
