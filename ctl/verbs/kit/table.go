package kit

import (
	"strings"

	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
)

// Table returns an empty table with the given column titles. See AddColumns for their syntax.
func Table(titles ...string) output.Section {
	var t output.Section
	AddColumns(&t, titles...)
	return t
}

// AdviceTable is like Table, but its cells can suggest commands, which get this command line's context.
func AdviceTable(titles ...string) output.Section {
	t := Table(titles...)
	t.HasCommands = true
	return t
}

// AddColumns adds columns to t. A trailing ">" in a title right-aligns the column, so titles must not come
// from user data.
func AddColumns(t *output.Section, titles ...string) {
	for _, title := range titles {
		name, right := strings.CutSuffix(title, ">")
		t.Columns = append(t.Columns, output.Column{Title: name, Right: right})
	}
}

// AddRow adds a row with a cell for each column.
func AddRow(t *output.Section, cells ...string) { t.Rows = append(t.Rows, cells) }

// ChecksTable returns a table of checks, or nil if there are none.
func ChecksTable(checks []api.Check) []output.Section {
	if len(checks) == 0 {
		return nil
	}
	t := AdviceTable("check", "ok", "measured>", "limit>", "detail")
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

// Details returns a two-column table from alternating names and values, skipping empty values.
func Details(pairs ...string) output.Section {
	t := Table("what", "value")
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			AddRow(&t, pairs[i], pairs[i+1])
		}
	}
	return t
}

// YesOrDash formats a boolean that is usually false as "yes" or "-".
func YesOrDash(yes bool) string {
	if yes {
		return "yes"
	}
	return "-"
}

// NamesOf maps each element of list to a string, for example for -o name.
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

// Age formats a duration given in milliseconds.
func Age(ms int64) string { return words.AgeOf(&ms) }

// YesOrNo formats a boolean as "yes" or "no".
func YesOrNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}
