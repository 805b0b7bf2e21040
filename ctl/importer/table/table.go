// Package table reads the rows of CSV, TSV, JSON and NDJSON files as people save them, in constant memory.
package table

import (
	"bufio"
	"bytes"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// MaxRow is the size limit of a row in bytes of UTF-8.
const MaxRow = 1 << 20

// Reader reads the rows of one file.
type Reader struct {
	desc  Description
	opts  Options
	csv   *csv.Reader
	lines *bufio.Scanner
	line  int
}

// Open reads the beginning of a file and detects its form. The name is used in errors.
func Open(in io.Reader, name string, opts Options) (*Reader, error) {
	b := bufio.NewReaderSize(in, MaxRow)
	head, _ := b.Peek(MaxRow) // The next read returns the error again.
	r := &Reader{opts: opts, desc: Description{Format: "csv", Encoding: "utf-8"}}
	if bytes.HasPrefix(head, []byte("{")) {
		var first map[string]json.RawMessage
		if err := json.NewDecoder(bytes.NewReader(head)).Decode(&first); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		for _, k := range slices.Sorted(maps.Keys(first)) {
			r.desc.Columns = append(r.desc.Columns, Column{k, Any})
		}
		r.desc.Format, r.lines = "ndjson", bufio.NewScanner(b)
		r.lines.Buffer(nil, MaxRow)
		return r, nil
	}
	r.csv = csv.NewReader(b)
	names, err := r.csv.Read()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	r.desc.Delimiter, r.desc.HeaderLine = ",", 1
	for _, n := range names {
		r.desc.Columns = append(r.desc.Columns, Column{n, Any})
	}
	return r, nil
}

// Describe reports how the file is read.
func (r *Reader) Describe() Description { return r.desc }

// Find returns the name of the column that matches the earliest of the given names. An exact match is preferred;
// otherwise letter case, spaces, hyphens and underscores are ignored, so user_id finds userId and "User ID".
func (r *Reader) Find(names ...string) (string, bool) {
	loose := strings.NewReplacer(" ", "", "_", "", "-", "")
	for _, n := range names {
		for _, c := range r.desc.Columns {
			if strings.EqualFold(loose.Replace(c.Name), loose.Replace(n)) {
				return c.Name, true
			}
		}
	}
	return "", false
}

// SetType replaces the inferred type of a column. Call it before the first Next: with Text for ids, which keeps their
// spelling, and with Time for the time of an event.
func (r *Reader) SetType(name string, t Type) error {
	for i, c := range r.desc.Columns {
		if c.Name == name {
			r.desc.Columns[i].Type = t
			return nil
		}
	}
	return fmt.Errorf("there is no column %q", name)
}

// Next returns the next row, or io.EOF after the last. After a *RowError the caller may go on; any other error is final.
func (r *Reader) Next() (Row, error) {
	var row Row
	if r.csv != nil {
		cells, err := r.csv.Read()
		if err != nil {
			return row, err
		}
		row.Line, _ = r.csv.FieldPos(0)
		row.Raw = []byte(strings.Join(cells, ","))
		for i, c := range cells {
			f := Field{Name: r.desc.Columns[i].Name, Text: []byte(c), JSON: []byte(c)}
			if _, err := strconv.ParseFloat(c, 64); err != nil || !json.Valid(f.JSON) {
				f.JSON, _ = json.Marshal(c) // A string always has an encoding.
			}
			if c != "" {
				row.Fields = append(row.Fields, f)
			}
		}
	} else {
		if !r.lines.Scan() {
			if err := r.lines.Err(); err != nil {
				return row, err
			}
			return row, io.EOF
		}
		r.line++
		row.Line, row.Raw = r.line, r.lines.Bytes()
		var members map[string]json.RawMessage
		if err := json.Unmarshal(row.Raw, &members); err != nil {
			return Row{}, &RowError{row.Line, string(row.Raw), err.Error()}
		}
		for _, k := range slices.Sorted(maps.Keys(members)) {
			f := Field{Name: k, Text: members[k], JSON: members[k]}
			if s := ""; json.Unmarshal(f.JSON, &s) == nil {
				f.Text = []byte(s)
			}
			row.Fields = append(row.Fields, f)
		}
	}
	for _, c := range r.desc.Columns {
		switch f := row.Field(c.Name); {
		case f != nil && c.Type == Text:
			f.JSON, _ = json.Marshal(string(f.Text)) // A string always has an encoding.
		case f != nil && c.Type == Time:
			var err error
			if f.Time, err = ParseTime(string(f.Text), r.opts); err != nil {
				return Row{}, &RowError{row.Line, string(row.Raw), err.Error()}
			}
			f.JSON = strconv.AppendQuote(nil, f.Time.Format(time.RFC3339Nano))
		}
	}
	return row, nil
}

// ParseTime reads one time and returns it in UTC.
func ParseTime(s string, _ Options) (time.Time, error) {
	if n, err := strconv.ParseInt(s, 10, 64); err == nil {
		if n < 1e11 {
			n *= 1000
		}
		return time.UnixMilli(n).UTC(), nil
	}
	t, err := time.Parse(time.RFC3339, s)
	return t.UTC(), err
}
