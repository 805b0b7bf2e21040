package table

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"encoding/json/jsontext"
)

const jsonSpace = " \t\r\n"

// framing describes how a JSON file separates its rows.
type framing int

const (
	byLine   framing = iota // NDJSON. A broken row cannot affect the next.
	byBraces                // Concatenated multi-line objects, as printed by jq.
	inArray
	afterArray
)

// objects reads the records of a JSON or NDJSON file.
type objects struct {
	window
	framing framing
	wrapped int    // The number of objects around the array.
	array   string // The path of a wrapped array that was detected, not named by the user.
	columns map[string]*column

	keepsWrappers bool // See Reader.KeepWrappers.

	input    *bytes.Buffer
	decoder  *jsontext.Decoder
	cells    []cell
	unquoted []byte
}

func (o *objects) lookAhead() source {
	c := *o
	c.window = o.preview()
	return &c
}

// beginsJSON reports whether b begins like JSON rather than like a header such as [id],[name].
func beginsJSON(b []byte) bool {
	b = bytes.TrimLeft(b, jsonSpace)
	if len(b) == 0 || b[0] != '{' && b[0] != '[' {
		return false
	}
	rest := bytes.TrimLeft(b[1:], jsonSpace)
	return b[0] == '{' || len(rest) == 0 || bytes.ContainsAny(rest[:1], `{[]"-/0123456789`)
}

// jsonBelowText returns an error if b is JSON preceded by a comment or Markdown fence, which would otherwise
// be mistaken for a CSV header.
func jsonBelowText(b []byte) error {
	end := lineEnd(b)
	if below := b[afterLineEnd(b, end):]; beginsJSON(below) && (isComment(b) || bytes.HasPrefix(b, []byte("//")) || bytes.HasPrefix(b, []byte("```"))) {
		return fmt.Errorf("line 1: %s precedes the JSON; remove it", excerpt(b[:end]))
	}
	return nil
}

// openJSON finds the framing and leaves the source at the first row.
func (r *Reader) openJSON(w window) error {
	o := &objects{window: w, columns: map[string]*column{}, input: new(bytes.Buffer)}
	o.decoder = jsontext.NewDecoder(o.input)
	r.source, r.desc.Format = o, "json"
	b, err := o.skip(jsonSpace)
	if errors.Is(err, io.EOF) {
		return errEmpty
	} else if err != nil {
		return err
	}
	end, closed := new(nesting).scan(b)
	first := bytes.TrimRight(b[:lineEnd(b)], " \t")
	continues := bytes.HasSuffix(first, []byte("[")) || bytes.HasSuffix(first, []byte(","))
	below := b[afterLineEnd(b, lineEnd(b)):]
	alone := !closed || len(bytes.TrimLeft(b[end:], jsonSpace)) == 0
	oneLine := closed && end <= len(first)
	extension := strings.ToLower(filepath.Ext(strings.TrimSuffix(r.name, ".gz")))
	switch {
	case r.opts.Format == "ndjson":
	case b[0] == '[':
		o.framing = inArray
		o.advance(1)
		return nil
	case b[0] != '{':
		return fmt.Errorf("line %d: JSON must begin with [ or {, not with %s", o.line, excerpt(first))
	case r.opts.Array != "":
		return r.enterArray(o, b)
	case oneLine && (!alone || extension == ".ndjson" || extension == ".jsonl"):
	case !oneLine && bytes.HasPrefix(below, []byte("{")) && !continues: // The first line is broken.
	case alone:
		if err := r.enterArray(o, b); err != nil || o.framing == inArray {
			return err
		}
		if !oneLine {
			o.framing = byBraces
		}
	default:
		o.framing = byBraces
	}
	if o.framing == byLine {
		r.desc.Format = "ndjson"
	}
	return nil
}

// enterArray advances o into the array named by Options.Array or, by default, the first array of objects in
// b, if any.
func (r *Reader) enterArray(o *objects, b []byte) error {
	d := jsontext.NewDecoder(bytes.NewBuffer(b), jsontext.AllowInvalidUTF8(true))
	hasID := false
	for {
		token, err := d.ReadToken()
		if err != nil || d.StackDepth() == 0 {
			break // Any syntax error is reported later, when the object is read as a row.
		}
		hasID = hasID || d.StackDepth() == 1 && strings.EqualFold(string(d.StackPointer()), "/id")
		if token.Kind() != '[' || o.framing == inArray {
			continue
		}
		path := strings.Join(slices.Collect(d.StackPointer().Tokens()), ".")
		if path == r.opts.Array || r.opts.Array == "" && d.PeekKind() == '{' {
			o.framing, o.wrapped, o.array = inArray, d.StackDepth()-1, path
			o.advance(int(d.InputOffset()))
		}
		for d.PeekKind() != ']' && d.SkipValue() == nil {
		}
	}
	switch {
	case r.opts.Array != "" && o.framing != inArray:
		return fmt.Errorf("--array %q: the first %d MiB have no array with that name", r.opts.Array, windowSize>>20)
	case r.opts.Array != "":
		o.array = ""
	case o.framing == inArray && hasID:
		return fmt.Errorf("line %d: the object has an id and the array %q; use --array %[2]q if the array holds the rows, or --format ndjson if the object is a row",
			o.line, o.array)
	case o.framing == inArray:
		r.note("The rows are the elements of %q; --array chooses another array.", o.array)
	}
	return nil
}

// skip consumes any of the given ASCII characters and byte order marks, and returns the unread bytes.
func (o *objects) skip(characters string) ([]byte, error) {
	for {
		b, err := o.rest()
		if err != nil {
			return nil, err
		}
		n := len(b) - len(bytes.TrimPrefix(bytes.TrimLeft(b, characters), []byte(byteOrderMark)))
		if n == 0 {
			return b, nil
		}
		o.advance(n)
	}
}

// nesting finds the end of a JSON value without validating it. It can continue over several buffers.
type nesting struct {
	depth             int
	inString, escaped bool
	brokenString      bool // A string contains a line break, so its closing quote is missing.
	afterBracket      bool
	sawRows           bool // The value contains an array of objects.
}

func (n *nesting) scan(b []byte) (end int, closed bool) {
	for i, c := range b {
		switch {
		case n.escaped:
			n.escaped = false
		case n.inString:
			n.inString, n.escaped = c != '"', c == '\\'
			n.brokenString = n.brokenString || c == '\n'
		case c <= ' ':
		case c == '{' || c == '[':
			n.sawRows = n.sawRows || c == '{' && n.afterBracket
			n.depth, n.afterBracket = n.depth+1, c == '['
		case n.depth == 0 && (c == ',' || c == '}' || c == ']'):
			return max(i, 1), true // The end of a scalar, or a stray character.
		case c == '}' || c == ']':
			n.depth, n.afterBracket = n.depth-1, false
			if n.depth == 0 {
				return i + 1, true
			}
		default:
			n.inString, n.afterBracket = c == '"', false
		}
	}
	return len(b), false
}

// finish consumes the remainder of a value that began on the given line.
func (o *objects) finish(n *nesting, line int) error {
	for closed := false; !closed; {
		b, err := o.rest()
		if errors.Is(err, io.EOF) || n.brokenString {
			return unclosed(line)
		} else if err != nil {
			return err
		}
		var end int
		end, closed = n.scan(b)
		o.advance(end)
	}
	return nil
}

func unclosed(line int) error {
	return fmt.Errorf("line %d: the JSON is not closed; the file is cut off, or a quote or a bracket is missing", line)
}

// leaveArray consumes the end of the array and of the objects around it.
func (o *objects) leaveArray() error {
	o.advance(1)
	o.framing = afterArray
	if o.wrapped == 0 {
		return nil
	}
	n, line := nesting{depth: o.wrapped}, o.line
	if err := o.finish(&n, line); err != nil {
		return err
	}
	if n.sawRows && o.array != "" {
		return fmt.Errorf("line %d: another array of objects follows %q; choose the array that holds the rows with --array", line, o.array)
	}
	return nil
}

func (o *objects) next() (record, error) {
	for {
		b, err := o.skip(jsonSpace + ",")
		switch {
		case errors.Is(err, io.EOF) && o.framing == inArray:
			return record{}, unclosed(o.line)
		case err != nil:
			return record{}, err
		case o.framing == inArray && b[0] == ']':
			if err := o.leaveArray(); err != nil {
				return record{}, err
			}
		case o.framing == afterArray && b[0] == '[' && o.wrapped == 0: // Several pages of results concatenated into one file.
			o.framing = inArray
			o.advance(1)
		case o.framing == afterArray:
			return record{}, fmt.Errorf("line %d: %s follows the end of the JSON", o.line, excerpt(b[:lineEnd(b)]))
		default:
			return o.read(b)
		}
	}
}

// read reads the row at the start of b.
func (o *objects) read(b []byte) (record, error) {
	line, row := o.line, b[:min(len(b), MaxRow+1)]
	if o.framing == byLine {
		row = row[:lineEnd(row)]
		if len(row) > MaxRow {
			return record{}, o.refuseLongLine(b)
		}
		o.advance(len(row))
		row = bytes.TrimRight(row, " \t,")
	} else {
		var n nesting
		end, closed := n.scan(row)
		o.advance(end)
		if n.brokenString {
			return record{}, unclosed(line)
		}
		if !closed {
			refusal := tooLong(line, b)
			if err := o.finish(&n, line); err != nil {
				return record{}, err
			}
			return record{}, refusal
		}
		row = row[:end]
	}
	if err := o.members(row); err != nil {
		return record{}, refuse(line, row, "the row is not a valid JSON object: "+strings.TrimPrefix(err.Error(), "jsontext: "))
	}
	return record{line: line, raw: row, cells: o.cells}, nil
}

// members validates an object and reads its members into o.cells.
func (o *objects) members(raw []byte) error {
	if raw[0] != '{' {
		return fmt.Errorf("it begins with %s", excerpt(raw))
	}
	*o.input = *bytes.NewBuffer(raw) // The decoder reads a bytes.Buffer in place.
	d := o.decoder
	d.Reset(o.input)
	o.cells, o.unquoted = o.cells[:0], o.unquoted[:0]
	value := func() ([]byte, error) {
		v, err := d.ReadValue()
		end := int(d.InputOffset())
		return raw[end-len(v) : end : end], err // v itself is valid only until the next call.
	}
	if _, err := d.ReadToken(); err != nil {
		return err
	}
	for d.PeekKind() != '}' {
		name, err := value()
		if err != nil {
			return err
		}
		v, err := value()
		if err != nil {
			return err
		}
		if len(o.cells) == maxColumns {
			return fmt.Errorf("it has more than the limit of %d members", maxColumns)
		}
		o.cells = append(o.cells, o.cell(o.column(o.unquote(name)), v))
	}
	if _, err := d.ReadToken(); err != nil {
		return err
	}
	if rest := raw[d.InputOffset():]; len(rest) > 0 {
		return fmt.Errorf("%s follows it", excerpt(rest))
	}
	return nil
}

// cell returns the cell for the value of a member.
func (o *objects) cell(of *column, v []byte) cell {
	c := cell{column: of}
	if !o.keepsWrappers || of.chosen {
		start := len(o.unquoted)
		o.unquoted, c.unwrapped = appendUnwrapped(o.unquoted, v)
		if c.unwrapped && !of.hasWrappers {
			of.hasWrappers, of.wrapperPath = true, firstWrapperPath(v)
		}
		if c.unwrapped {
			v = slices.Clip(o.unquoted[start:])
		}
	}

	switch v[0] {
	case '"':
		c.text, c.json = o.unquote(v), v
	case 'n':
	default:
		c.text, c.json = v, v
	}
	return c
}

func (o *objects) unquote(valid []byte) []byte {
	if bytes.IndexByte(valid, '\\') < 0 {
		return valid[1 : len(valid)-1]
	}
	start := len(o.unquoted)
	o.unquoted, _ = jsontext.AppendUnquote(o.unquoted, valid) // The decoder has validated the string.
	return o.unquoted[start:]
}

// column returns the column for the named member. The cache is bounded, because a file that uses data as keys
// can have any number of distinct names.
func (o *objects) column(name []byte) *column {
	c := o.columns[string(name)]
	if c == nil {
		c = &column{Column: Column{Name: string(name), Type: Any}}
		if len(o.columns) < maxColumns && (o.frozen || len(name) <= 256) {
			o.columns[c.Name] = c
		}
	}
	return c
}
