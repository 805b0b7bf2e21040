package importer

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	"encoding/json/jsontext"

	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/ctl/data/table"
	"github.com/tidaldb/tidal/daemon/api"
)

// event is a parsed row from a signals file. Its slices alias the row.
type event struct {
	item, user, signal []byte
	rating             float64
	unrated            bool    // the row has no rating, and becomes a view
	weight             float64 // 0 if the row has none
	at                 time.Time
}

func refuseRow(row table.Row, format string, args ...any) error {
	return &table.RowError{Line: row.Line, Raw: string(row.Raw), Reason: fmt.Sprintf(format, args...)}
}

// required returns row's field for role, or a *table.RowError if it is missing.
func (m *Mapping) required(row table.Row, role Role) (*table.Field, error) {
	f := row.Field(m.Columns[role])
	if f == nil || len(f.Text) == 0 {
		return nil, refuseRow(row, "the %s (column %s) is empty", role, m.Columns[role])
	}
	if m.isPlaceholder(f, role) {
		return nil, refuseRow(row, "the %s (column %s) is %s, which is not an id", role, f.Name, f.Text)
	}
	return f, nil
}

// name returns the value of a required id or signal type field.
func (m *Mapping) name(row table.Row, role Role) ([]byte, error) {
	f, err := m.required(row, role)
	if err != nil {
		return nil, err
	}
	if len(f.Text) > api.MaxIDBytes {
		return nil, refuseRow(row, "the %s (column %s) has %d bytes, limit %d", role, f.Name, len(f.Text), api.MaxIDBytes)
	}
	return f.Text, nil
}

// signal returns the value of the signal column. A likely signal column may be empty, since a file with such
// rows was importable before that column was recognized.
func (m *Mapping) signal(row table.Row) ([]byte, error) {
	if m.likelySignal && !m.filled(row, Signal) {
		return []byte(typeView), nil
	}
	return m.name(row, Signal)
}

// number parses a required numeric field.
func (m *Mapping) number(row table.Row, role Role) (float64, error) {
	f, err := m.required(row, role)
	if err != nil {
		return 0, err
	}
	n, err := strconv.ParseFloat(string(f.JSON), 64)
	if err != nil {
		return 0, refuseRow(row, "the %s (column %s) is %q, expected a number", role, f.Name, api.Shortened(f.Text))
	}
	return n, nil
}

// filled reports whether the row has a value for an optional role.
func (m *Mapping) filled(row table.Row, role Role) bool {
	if !m.has(role) {
		return false
	}
	f := row.Field(m.Columns[role])
	return f != nil && len(f.Text) > 0 && !m.isPlaceholder(f, role)
}

// event parses a row from a signals file. Errors are of type *table.RowError.
func (m *Mapping) event(row table.Row) (e event, err error) {
	if m.isPlaceholder(row.Field(m.Columns[Item]), Item) {
		return e, &table.RowError{Line: row.Line, Raw: string(row.Raw), Reason: "the event has no item", LeftOut: true}
	}

	e.item, err = m.name(row, Item)
	if err == nil && m.filled(row, User) {
		e.user, err = m.name(row, User)
	}
	if err == nil && m.has(Signal) {
		e.signal, err = m.signal(row)
	}
	if err == nil && m.has(Rating) {
		e.rating, e.unrated, err = m.rating(row)
	}
	if err == nil && m.filled(row, Weight) {
		e.weight, err = m.number(row, Weight)
		if err == nil && (e.weight < api.MinWeight || e.weight > api.MaxWeight) {
			err = refuseRow(row, "the weight (column %s) is %v, expected %v to %d", m.Columns[Weight], e.weight, api.MinWeight, int(api.MaxWeight))
		}
	}
	// Require the timestamp. A row without one would be dated now, and outweigh the rest of an old file.
	if err == nil && m.has(Time) {
		var f *table.Field
		f, err = m.required(row, Time)
		if err == nil {
			e.at = f.Time
		}
	}
	return e, err
}

// check returns a *table.RowError if row cannot be converted to a line.
func (m *Mapping) check(row table.Row) error {
	_, err := newEncoder(m, Types{}).line(row)
	return err
}

// encoder converts rows into ingest lines, reusing a single buffer.
type encoder struct {
	*Mapping
	types Types
	buf   []byte
	start int // length of the prefix that all lines share
}

func newEncoder(m *Mapping, types Types) *encoder {
	kind := map[Kind]string{Items: api.KindItem, Signals: api.KindSignal, Embeddings: api.KindEmbedding}[m.Kind]
	buf := lineStart(kind, cmp.Or(m.choices.FormerName, m.choices.Collection))
	return &encoder{Mapping: m, types: types, buf: buf, start: len(buf)}
}

func lineStart(kind, collection string) []byte {
	return appendQuoted([]byte(`{"kind":"`+kind+`","collection":`), collection)
}

// WithoutFormerName strips the collection field from signal lines, so that they default to their source's
// collection. A plain text replacement is safe because the pattern contains unescaped quotes, and so cannot
// occur inside a JSON string.
func (c *Choices) WithoutFormerName(lines []byte) []byte {
	return bytes.ReplaceAll(lines, lineStart(api.KindSignal, c.FormerName), []byte(`{"kind":"signal"`))
}

// line encodes row. The result is valid until the next call. Errors are of type *table.RowError.
func (e *encoder) line(row table.Row) (line []byte, err error) {
	line = e.buf[:e.start]
	switch e.Kind {
	case Items:
		line, err = e.appendItem(line, row)
	case Signals:
		line, err = e.appendSignal(line, row)
	default:
		line, err = e.appendEmbedding(line, row)
	}
	if err != nil {
		return nil, err
	}
	e.buf = append(line, '}')
	return e.buf, nil
}

func (e *encoder) appendItem(b []byte, row table.Row) ([]byte, error) {
	id, err := e.name(row, ID)
	if err != nil {
		return nil, err
	}
	b = append(appendQuoted(append(b, `,"id":`...), id), `,"attrs":`...)
	return appendObject(b, row, e.isAttribute), nil
}

// appendObject appends row as a JSON object, keeping only the fields that wanted accepts.
func appendObject(b []byte, row table.Row, wanted func(name string) bool) []byte {
	b = append(b, '{')
	empty := len(b)
	for i := range row.Fields {
		if f := &row.Fields[i]; wanted(f.Name) {
			if len(b) > empty {
				b = append(b, ',')
			}
			b = append(append(appendQuoted(b, f.Name), ':'), f.JSON...)
		}
	}
	return append(b, '}')
}

// leastMillis is the smallest number that a member interprets as milliseconds rather than seconds.
const leastMillis = 100_000_000_000

// appendSignal appends the line for a signal. Its output identifies the file in the cluster, so it must never
// change: otherwise a file imported by an earlier version would be counted again.
func (e *encoder) appendSignal(b []byte, row table.Row) ([]byte, error) {
	ev, err := e.event(row)
	if err != nil {
		return nil, err
	}
	if s := e.types.scale; s != nil && !ev.unrated && !s.has(bandOf(ev.rating)) {
		return nil, refuseRow(row, "%s", e.outlier(api.Shortened(row.Field(e.Columns[Rating]).Text), *s))
	}
	signal, weight := e.types.of(ev)
	b = appendQuoted(append(b, `,"item":`...), ev.item)
	b = appendQuoted(append(b, `,"signal":`...), signal)
	if ev.user != nil {
		b = appendQuoted(append(b, `,"user":`...), ev.user)
	}
	if weight != 1 {
		b = strconv.AppendFloat(append(b, `,"weight":`...), weight, 'f', -1, 64)
	}
	switch ms := ev.at.UnixMilli(); {
	case !e.has(Time):
	case ms >= leastMillis:
		b = strconv.AppendInt(append(b, `,"ts":`...), ms, 10)
	default:
		b = append(time.UnixMilli(ms).UTC().AppendFormat(append(b, `,"ts":"`...), time.RFC3339Nano), '"')
	}
	return b, nil
}

func (e *encoder) appendEmbedding(b []byte, row table.Row) ([]byte, error) {
	item, err := e.name(row, Item)
	if err != nil {
		return nil, err
	}
	return e.appendVector(append(appendQuoted(append(b, `,"item":`...), item), `,"vector":`...), row)
}

func (m *Mapping) appendVector(b []byte, row table.Row) ([]byte, error) {
	if m.has(Vector) {
		f, err := m.required(row, Vector)
		if err != nil {
			return nil, err
		}
		return append(b, f.JSON...), nil
	}
	separator, next := byte('['), 0
	for _, name := range m.Components {
		// Components are usually in order. Searching for each would take quadratic time.
		for tried := 0; tried < len(row.Fields) && row.Fields[next].Name != name; tried++ {
			next = (next + 1) % len(row.Fields)
		}
		if row.Fields[next].Name != name {
			return nil, refuseRow(row, "the vector lacks a number: column %s is empty", name)
		}
		b, separator = append(append(b, separator), row.Fields[next].JSON...), ','
	}
	return append(b, ']'), nil
}

// appendQuoted appends s as a JSON string. The only possible error is invalid UTF-8, which table.Reader never
// returns.
func appendQuoted[T string | []byte](b []byte, s T) []byte {
	b, _ = jsontext.AppendQuote(b, s)
	return b
}

// Preview returns up to n lines from the start of the file, as JSON objects without the kind and collection
// fields.
func (f *File) Preview(types Types, n int) (lines []string, _ error) {
	start := newEncoder(f.Mapping, types).start
	for line, err := range f.Lines(types, func(Refusal) error { return nil }) {
		if err != nil || len(lines) == n {
			return lines, err
		}
		lines = append(lines, "{"+string(line.Text[start+1:]))
	}
	return lines, nil
}

// RefusalOf converts a line that the cluster rejected to a Refusal. For a future timestamp, the cluster
// reports only how far ahead it is, or just bad_request, so the reason is rebuilt from the line.
func RefusalOf(line load.Refusal) Refusal {
	r := Refusal{Line: int(line.Number), Reason: line.Detail, Row: string(line.Raw)}
	var signal struct{ TS int64 }
	if line.Code == api.CodeBadRequest && json.Unmarshal(line.Text, &signal) == nil && signal.TS > time.Now().UnixMilli() {
		r.Reason = fmt.Sprintf("the time %s is in the future by the leader's clock", time.UnixMilli(signal.TS).UTC().Format(time.RFC3339))
	}
	return r
}
