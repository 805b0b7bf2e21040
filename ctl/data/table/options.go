package table

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Options overrides Open's automatic detection. The zero value detects everything. Error messages refer to
// each field by its `tidalctl import` flag, shown below. Column names are matched as in Reader.Find.
type Options struct {
	Format    string // --format: csv, tsv, json or ndjson.
	Delimiter string // --delimiter: one ASCII character, or "tab".
	Encoding  string // --encoding: such as windows-1252. The default is UTF-8, and a byte order mark overrides it.
	Quote     string // --quote: double, single or none.
	Escape    string // --escape: backslash or none.

	// HeaderLine (--header-line) is the 1-based line number of the header.
	HeaderLine int
	// Header (--header) names the columns of a file that has no header.
	Header []string
	// KeepCase (--keep-case) keeps names such as Title and TITLE, which otherwise become title.
	KeepCase bool
	// Array (--array) is the member of a JSON object that holds the rows.
	Array string

	Decimal   string         // --decimal: "." or ",".
	DateOrder string         // --date-order: dmy, mdy or ymd.
	TimeUnit  string         // --time-unit: s, ms, us, ns, or excel for spreadsheet serial dates.
	Location  *time.Location // --time-zone: the zone of times without an offset. Nil is UTC.

	Text          []string // --text: columns that stay text.
	Numbers       []string // --number: numeric columns. Rows with other values in them are rejected.
	Dates         []string // --date: columns of dates. Rows with other values in them are rejected.
	Lists         []string // --list: columns whose cells are lists of text.
	ListSeparator string   // --list-separator: defaults to the one used for earlier files, or "|".

	// Each enables wildcard paths such as items.*.sku, which produce one row per array element.
	Each bool

	// Unguard (--unguard) removes the apostrophe that protects a cell such as '=1+1 from being run as a formula.
	Unguard bool
	// DetectGuards is like Unguard, but only for the cells whose apostrophe can be nothing but a guard.
	DetectGuards bool
	// Notations (--notation) lists the notations to decode. See the Notations function for valid names.
	Notations []string

	// Earlier holds the guesses for earlier files, by Guess.Key. They resolve anything that this file leaves
	// ambiguous.
	Earlier map[string]string

	zoneGiven bool
}

// normalize validates the options and fills in their defaults.
func (o *Options) normalize() error {
	o.Format = strings.Replace(strings.ToLower(o.Format), "jsonl", "ndjson", 1)
	o.DateOrder, o.TimeUnit = strings.ToLower(o.DateOrder), strings.ToLower(o.TimeUnit)
	characters := map[string]string{"tab": "\t", `\t`: "\t", "comma": ",", "semicolon": ";", "point": ".", `"`: "double", "'": "single", `\`: "backslash"}
	o.Quote, o.Escape = cmp.Or(characters[o.Quote], o.Quote), cmp.Or(characters[o.Escape], o.Escape)
	o.Delimiter, o.Decimal = cmp.Or(characters[o.Delimiter], o.Delimiter), cmp.Or(characters[o.Decimal], o.Decimal)
	for _, f := range []struct {
		flag, value string
		allowed     []string
	}{
		{"--format", o.Format, []string{"csv", "tsv", "json", "ndjson"}},
		{"--quote", o.Quote, []string{"double", "single", "none"}},
		{"--escape", o.Escape, []string{"backslash", "none"}},
		{"--decimal", o.Decimal, []string{".", ","}},
		{"--date-order", o.DateOrder, []string{"dmy", "mdy", "ymd"}},
		{"--time-unit", o.TimeUnit, []string{"s", "ms", "us", "ns", "excel"}},
	} {
		if f.value != "" && !slices.Contains(f.allowed, f.value) {
			return fmt.Errorf("%s %q is unknown; use one of %q", f.flag, f.value, f.allowed)
		}
	}
	for _, name := range o.Notations {
		if !slices.Contains(Notations(), name) {
			return fmt.Errorf("--notation %q is unknown; use one of %q", name, Notations())
		}
	}
	if len(o.Delimiter) > 1 || o.Delimiter != "" && !isDelimiter(o.Delimiter[0]) {
		return fmt.Errorf("--delimiter %q must be tab, or one ASCII character other than a quote or a line break", o.Delimiter)
	}
	if o.HeaderLine < 0 {
		return fmt.Errorf("--header-line %d must be at least 1", o.HeaderLine)
	}
	if o.Format == "tsv" {
		o.Delimiter = cmp.Or(o.Delimiter, "\t")
	}
	o.zoneGiven = o.Location != nil
	o.Location, o.ListSeparator = cmp.Or(o.Location, time.UTC), cmp.Or(o.ListSeparator, o.Earlier["list-separator"], "|")
	return nil
}
