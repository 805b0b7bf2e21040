// Package table reads real-world CSV, TSV, JSON and NDJSON files in constant memory.
//
// Open infers a file's format and column types from a bounded look-ahead. Any remaining ambiguity, such as
// the date order of 03/04/2025, is reported as an error before the first row. A later row that contradicts
// the inferred format is rejected with a RowError rather than reinterpreted, so the same file and options
// always produce the same rows. See docs/reference/import-files.md for the rules.
package table

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"encoding/json/jsontext"
)

const (
	// MaxRow is the maximum row size in bytes.
	MaxRow = 1 << 20

	maxColumns    = 1 << 14 // As in Excel.
	lookAheadRows = 10_000
)

var errEmpty = errors.New("the file is empty")

// source yields the records of a file.
type source interface {
	// next returns io.EOF after the last record. A record is valid until the following call.
	next() (record, error)
	// lookAhead returns a source of the buffered records. Reading it does not consume them.
	lookAhead() source
}

// record is a row before its cells are converted.
type record struct {
	line  int
	raw   []byte
	cells []cell
}

type cell struct {
	column  *column
	text    []byte
	json    []byte // Nil for null, and in a delimited file unless a notation has set it.
	quoted  bool
	padded  bool // The cell has leading whitespace.
	guarded bool // A formula guard or a notation has marked the cell as text.
	literal bool // It is quoted although the file does not quote every cell, so it is not a placeholder.
	typed   bool // A notation decoded it to a non-string JSON value.

	unwrapped bool // It contained Extended JSON values.
}

func (c cell) filled() bool { return len(bytes.TrimSpace(c.text)) > 0 }

// isJSON reports whether the cell is a JSON value other than a string.
func (c *cell) isJSON() bool { return c.json != nil && c.json[0] != '"' }

// Reader reads the rows of one file. It is not safe for concurrent use.
type Reader struct {
	name      string
	opts      Options
	desc      Description // Without the columns and their notes, which SetType can change.
	charset   charset
	delimiter byte // Zero for JSON.
	source    source
	columns   []*column
	derived   []*column // See findDerived.
	absent    []*column // See Expect.
	stored    Spellings // See KeepSpellings.

	sawAll, sawWrappers bool // in the look-ahead

	nested      jsontext.Decoder // Reused to look up paths within cells.
	nestedInput bytes.Buffer

	trial cell // Scratch space for try. A local variable would escape to the heap for every cell.

	started bool
	err     error  // The sticky error that ended reading.
	cells   []cell // The last row's cells.
	record  record // The last record read.
	element int    // The array element for the next row, or 0 to read a new record.
	fields  []Field
	values  []byte // Backing storage for each Field.JSON.
}

// Open reads the start of a file and detects its format. name is used in errors, and its extension matters
// only if the file consists of a single JSON object. Open blocks until it has read 4 MiB or the whole input.
func Open(in io.Reader, name string, opts Options) (*Reader, error) {
	if err := opts.normalize(); err != nil {
		return nil, err
	}
	r := &Reader{name: name, opts: opts}
	if err := r.open(in); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return r, nil
}

func (r *Reader) open(in io.Reader) error {
	in, head, packed, err := unpack(in)
	if err != nil {
		return err
	}
	r.desc.Gzip = packed
	r.charset, err = charsetOf(head, r.opts.Encoding)
	if err != nil {
		return err
	}
	if text, _ := r.charset.NewDecoder().Bytes(head); isBinary(text) { // The decoder replaces invalid bytes, and never fails.
		return fmt.Errorf("line 1: the file is not text in %s; use CSV, TSV, JSON or NDJSON, or name its encoding, such as --encoding utf-16le", r.charset.name)
	}

	w := window{in: r.charset.decode(in), charset: r.charset, line: 1}
	if err := w.fill(); err != nil {
		return err
	}
	b := bytes.TrimPrefix(w.buf, []byte(byteOrderMark))
	w.advance(len(w.buf) - len(b))
	if strings.HasSuffix(r.opts.Format, "json") || r.opts.Format == "" && r.opts.Delimiter == "" && beginsJSON(b) {
		err = r.openJSON(w)
	} else {
		if err := jsonBelowText(b); err != nil {
			return err
		}
		err = r.openDelimited(w)
	}
	if err != nil {
		return err
	}
	if err := r.sample(); err != nil {
		return err
	}
	r.settle()
	r.shareBreaks()
	r.quotingNotes()
	return r.applyTypes()
}

// sample collects type evidence for each column from the look-ahead.
func (r *Reader) sample() error {
	ahead := r.source.lookAhead()
	for range lookAheadRows {
		rec, err := ahead.next()
		r.sawAll = errors.Is(err, io.EOF)
		if r.sawAll || errors.Is(err, errLookAheadEnds) {
			break
		} else if _, refused := errors.AsType[*RowError](err); err != nil && !refused {
			return err
		}
		for i := range rec.cells {
			c := &rec.cells[i]
			if r.delimiter == 0 && !c.column.listed && len(r.columns) < maxColumns {
				r.columns, c.column.listed = append(r.columns, c.column), true
			}
			r.observe(rec.line, *c)
			r.sawWrappers = r.sawWrappers || c.unwrapped
		}
	}
	return nil
}

// applyTypes applies the column types set in the options.
func (r *Reader) applyTypes() error {
	for _, o := range []struct {
		flag  string
		names []string
		to    Type
	}{{"--text", r.opts.Text, Text}, {"--number", r.opts.Numbers, Number}, {"--date", r.opts.Dates, Date}, {"--list", r.opts.Lists, List}} {
		for _, name := range o.names {
			r.Expect(name) // SetType below reports unknown columns.
			if c := r.find(name); c != nil && c.chosen && c.Type != o.to {
				return fmt.Errorf("%s: another flag gives column %q the type %s", o.flag, c.Name, c.Type)
			}
			if err := r.SetType(name, o.to); err != nil {
				return fmt.Errorf("%s: %w", o.flag, err)
			}
		}
	}
	return nil
}

func (r *Reader) note(format string, args ...any) {
	r.desc.Notes = append(r.desc.Notes, fmt.Sprintf(format, args...))
}

// Describe returns the file's format and columns.
func (r *Reader) Describe() Description {
	d := r.desc
	d.Encoding, d.Columns, d.Notes = r.charset.name, []Column{}, slices.Clone(d.Notes)
	for _, c := range r.columns {
		if slices.Contains(r.derived, c) {
			d.Notes = append(d.Notes, c.notes(&r.opts)...)
		} else if !c.renamed || c.Type != Empty {
			d.Columns, d.Notes = append(d.Columns, c.Column), append(d.Notes, c.notes(&r.opts)...)
		}
	}
	d.Notes = append(d.Notes, r.notationNotes()...)
	return d
}

// ListSeparator returns the separator used to split list cells.
func (r *Reader) ListSeparator() string { return r.opts.ListSeparator }

// Find tries names in order and returns the name of the first matching column. It prefers an exact match, and
// otherwise ignores case, spaces, hyphens and underscores, so user_id matches userId and "User ID". A name
// can also be a path into a JSON column, such as properties.sku, in which case Find adds a derived column.
func (r *Reader) Find(names ...string) (string, bool) {
	for _, name := range names {
		if c := r.find(name); c != nil {
			return c.Name, true
		}
	}
	return "", false
}

func (r *Reader) find(name string) *column {
	if c := r.findNamed(name); c != nil {
		return c
	}
	return r.findDerived(name)
}

func (r *Reader) findNamed(name string) *column {
	loose := looseName(name)
	for _, matches := range []func(*column) bool{
		func(c *column) bool { return c.Name == name },
		func(c *column) bool { return c.written == name && name != "" },
		func(c *column) bool { return looseName(c.Name) == loose },
	} {
		if i := slices.IndexFunc(r.columns, matches); i >= 0 {
			return r.columns[i]
		}
	}
	return nil
}

// SetType overrides a column's inferred type. Use ID for ids, to preserve them as written, and Time for event
// timestamps. Call it before the first Next.
func (r *Reader) SetType(name string, t Type) error {
	if !slices.Contains([]Type{Text, ID, Number, Boolean, List, Vector, Time, Date, Any, Skip}, t) {
		return fmt.Errorf("a column cannot be given the type %q", t)
	}
	c := r.find(name)
	if c == nil {
		var names []string
		for _, c := range r.columns[:min(len(r.columns), 20)] {
			names = append(names, c.Name)
		}
		return fmt.Errorf("there is no column %q among %q", name, names)
	}
	if t == ID { // An explicit --text disables id normalization.
		c.Type, c.chosen, c.id = Text, true, c.id || !c.chosen || c.Type != Text
		return nil
	}
	c.Type, c.chosen = t, true
	return nil
}

// AddPlaceholder makes the named column read text as an empty cell, ignoring case. Call it before the first
// Next.
func (r *Reader) AddPlaceholder(name, text string) {
	if c := r.find(name); c != nil {
		c.placeholders = append(c.placeholders, text)
	}
}

// Next returns the next row, or io.EOF at the end. After a *RowError, the returned row holds any fields that
// could be read and the caller may continue. Any other error is permanent. The first call fails if the
// look-ahead leaves a column's values ambiguous.
func (r *Reader) Next() (Row, error) {
	if !r.started {
		r.started = true
		for _, c := range r.columns {
			if err := r.ambiguity(c); err != nil {
				return r.fail(err)
			}
		}
	}
	if r.err != nil {
		return Row{}, r.err
	}
	if r.element == 0 {
		var err error
		r.record, err = r.source.next()
		if _, refused := errors.AsType[*RowError](err); refused {
			return Row{}, err
		} else if err != nil {
			return r.fail(err)
		}
	}

	rec, next := r.record, 0
	r.cells, r.fields, r.values = rec.cells, r.fields[:0], r.values[:0]
	for _, c := range r.derived {
		derived, ok, more := r.cellOf(c, r.cells, r.element)
		if ok {
			rec.cells = append(rec.cells, derived)
		}
		if more {
			next = r.element + 1
		}
	}
	r.element = next

	var refusal error
	var decoded cell
	for i := range rec.cells {
		c := &rec.cells[i]
		if len(r.opts.Notations) > 0 {
			decoded = r.decode(*c) // Decode a copy, because Cells needs the original.
			c = &decoded
		}
		c.column.occurs = true
		f := Field{Name: c.column.Name, Text: c.text}
		if err := r.convert(&f, c); err != nil && refusal == nil {
			refusal = refuse(rec.line, rec.raw, r.explain(*c, err))
		}
		if f.JSON != nil {
			r.fields = append(r.fields, f)
		}
	}
	return Row{Line: rec.line, Raw: rec.raw, Fields: r.fields}, refusal
}

// Cells returns the raw non-empty cells of the row that Next just returned, including skipped columns.
func (r *Reader) Cells() (cells []string) {
	for _, c := range r.cells {
		if c.filled() {
			cells = append(cells, string(bytes.TrimSpace(c.text)))
		}
	}
	return cells
}

// Peek returns the first row's cells by column name, or nil if that row cannot be read. Call it before the
// first Next.
func (r *Reader) Peek() map[string]string {
	rec, err := r.source.lookAhead().next()
	if err != nil {
		return nil
	}
	cells := map[string]string{}
	for _, c := range rec.cells {
		cells[c.column.Name] = string(c.text)
	}
	return cells
}

func (r *Reader) fail(err error) (Row, error) {
	r.err = err
	if !errors.Is(err, io.EOF) {
		r.err = fmt.Errorf("%s: %w", r.name, err)
	}
	return Row{}, r.err
}
