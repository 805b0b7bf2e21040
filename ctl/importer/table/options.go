package table

import "time"

// Options overrides what Open would detect. The zero value detects everything. Errors refer to a field by the flag of
// `tidalctl import` that its comment gives. Names of columns match as in Reader.Find.
type Options struct {
	Format    string // --format: csv, tsv, json or ndjson.
	Delimiter string // --delimiter: one ASCII character, or "tab".
	Encoding  string // --encoding: for example utf-8, utf-16le or windows-1252.

	// HeaderLine (--header-line) is the line of the column names, counted from 1.
	HeaderLine int
	// Header (--header) names the columns of a file that has no header.
	Header []string
	// KeepCase (--keep-case) keeps names such as Title and TITLE, which otherwise become title.
	KeepCase bool
	// Array (--array) is the member of a JSON object that holds the rows.
	Array string

	Decimal   string         // --decimal: "." or ",".
	DateOrder string         // --date-order: dmy, mdy or ymd.
	TimeUnit  string         // --time-unit: s, ms, us, ns, or excel for the day numbers of spreadsheets.
	Location  *time.Location // --time-zone: the zone of times without an offset. Nil is UTC.

	Text          []string // --text: columns that stay text.
	Numbers       []string // --number: columns of numbers. A row with any other value in them is refused.
	Lists         []string // --list: columns whose cells are lists of text.
	ListSeparator string   // --list-separator: "|" if empty.

	// Unguard (--unguard) removes the apostrophe that protects a cell such as '=1+1 from being run as a formula.
	Unguard bool
}
