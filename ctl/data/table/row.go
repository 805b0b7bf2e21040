package table

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Type is the type of a column's values.
type Type string

// Column types. ID, Time, List, Vector and Skip are never inferred.
const (
	Text    Type = "text"
	ID      Type = "id" // Only for SetType. Like Text, but the number 7.0 becomes 7, as it does on the server.
	Number  Type = "number"
	Boolean Type = "boolean"
	List    Type = "list"   // An array of strings.
	Vector  Type = "vector" // An array of numbers, written as [1, 2], {1,2}, 1 2 or 1|2.
	Time    Type = "time"   // Field.Time is set, and Field.JSON is an RFC 3339 string in UTC.
	Date    Type = "date"   // Non-ISO 8601 dates, which become strings such as 2025-04-03.
	Empty   Type = "empty"  // The look-ahead has no value; the first value decides the type.
	Any     Type = "any"    // Each value has its own type, as in a JSON file.
	Skip    Type = "skip"   // The column is left out of the rows.
)

// Column is a column in a delimited file, or an object member in a JSON file.
type Column struct {
	Name string `json:"name"`
	Type Type   `json:"type"`
}

// Description describes a file's format and columns.
type Description struct {
	Format     string   `json:"format"` // csv, tsv, json or ndjson.
	Gzip       bool     `json:"gzip,omitempty"`
	Encoding   string   `json:"encoding"`
	Delimiter  string   `json:"delimiter,omitempty"`
	Quote      string   `json:"quote,omitempty"`  // See Options.Quote.
	Escape     string   `json:"escape,omitempty"` // See Options.Escape.
	Decimal    string   `json:"decimal,omitempty"`
	HeaderLine int      `json:"header_line,omitempty"` // Zero if the file has no header.
	Columns    []Column `json:"columns"`               // For JSON, the members that occur in the look-ahead.
	// Notes explains decisions that the user should know about, such as skipped lines and renamed columns.
	Notes []string `json:"notes,omitempty"`
}

// Field is one value of a row.
type Field struct {
	Name string    // The Name of its Column.
	Text []byte    // The cell without quotes and padding, the content of a JSON string, or any other JSON value.
	JSON []byte    // The value as JSON on one line.
	Time time.Time // Set in a column of type Time.
}

// Row is one record. Its slices are valid until the next call to Reader.Next. Use Clone to retain them.
type Row struct {
	Line   int     // The 1-based line number on which the row starts.
	Raw    []byte  // The row's text as UTF-8, without the last line ending.
	Fields []Field // In file order, omitting empty cells and nulls.
}

// Field returns the field with exactly this name, or nil.
func (r Row) Field(name string) *Field {
	for i := range r.Fields {
		if r.Fields[i].Name == name {
			return &r.Fields[i]
		}
	}
	return nil
}

// Clone returns a deep copy of r.
func (r Row) Clone() Row {
	c := Row{Line: r.Line, Raw: bytes.Clone(r.Raw), Fields: make([]Field, len(r.Fields))}
	for i, f := range r.Fields {
		c.Fields[i] = Field{Name: f.Name, Text: bytes.Clone(f.Text), JSON: bytes.Clone(f.JSON), Time: f.Time}
	}
	return c
}

// RowError reports an invalid row. The caller may continue reading.
type RowError struct {
	Line   int
	Raw    string // Like Row.Raw, but truncated if the row exceeds MaxRow.
	Reason string
	// LeftOut is set if the row is valid but has nothing to import.
	LeftOut bool
}

func (e *RowError) Error() string { return fmt.Sprintf("line %d: %s", e.Line, e.Reason) }

func refuse(line int, raw []byte, reason string) *RowError {
	return &RowError{Line: line, Raw: strings.ToValidUTF8(string(raw), "\ufffd"), Reason: reason}
}

// excerpt truncates and quotes user input for a message, escaping control characters.
func excerpt(text []byte) string {
	const limit = 60
	if len(text) > limit {
		return strconv.Quote(strings.ToValidUTF8(string(text[:limit]), "") + "…")
	}
	return strconv.Quote(string(text))
}
