package table

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"time"

	"encoding/json/jsontext"
)

// These messages are appended to the offending value to form a sentence.
var (
	errNotNumber    = errors.New("is not a number")
	errCode         = errors.New("would lose digits as a number")
	errEitherMark   = errors.New(`could have a decimal mark or a thousands separator; choose with --decimal . or --decimal ,`)
	errNotBoolean   = errors.New("is neither true nor false")
	errNotDate      = errors.New("is not a date")
	errNotScalar    = errors.New("is an object or an array, where text is expected; name a value within it by a path, such as user.id")
	errSingleQuotes = errors.New("is in single quotes; pass --quote single, or --quote double if they are text")
	errNotVector    = errors.New("is not a list of numbers")
)

// convert sets the value of f from a cell. It leaves f.JSON nil if the cell has no value.
func (r *Reader) convert(f *Field, c *cell) error {
	col, text := c.column, bytes.TrimSpace(c.text)
	for _, placeholder := range col.placeholders {
		if bytes.EqualFold(text, []byte(placeholder)) {
			return nil
		}
	}

	if col.Type == Empty && !IsMissing(text) {
		var e evidence
		e.add(1, c, &r.opts)
		col.Type, col.holdsCodes = e.infer(col.Name, col.mark), e.areDigitCodes(col.Name)
		col.holdsSerials = e.areSerials()
	}
	out, zoned := r.values, false
	if r.opts.addsZone() && col.isLocalTime(text) {
		out, zoned = r.appendZoned(out, col, text)
	}
	var err error
	switch t := col.Type; {
	case zoned:
	case t == Skip, c.json == nil && (len(text) == 0 || string(text) == `\N`):
		return nil
	case c.isJSON() && (c.json[0] == '{' || c.json[0] == '[') && (t == Any || t == List || t == Vector || t == Text && c.typed && !col.chosen):
		out, err = jsontext.AppendFormat(out, r.withZones(col, c.json), jsontext.PreserveRawStrings(true))
	case t == Any && c.json != nil, t == Text && c.json != nil && !c.isJSON(), t == Number && c.isJSON() && isDigit(text[len(text)-1]):
		f.JSON = c.json
		return nil
	case t == Text && c.isJSON() && (c.json[0] == '{' || c.json[0] == '['):
		return errNotScalar
	case t == Text && !col.keepsPlaceholders() && IsMissing(text):
		return nil
	case t == Text:
		f.Text = r.textOf(c)
		out, err = jsontext.AppendQuote(out, f.Text)
	case t == List:
		out, err = appendList(out, text, r.opts.ListSeparator)
		if err == nil && r.opts.addsZone() {
			out = append(out[:len(r.values)], r.withZones(col, out[len(r.values):])...)
		}
	case t == Any:
		out, err = r.appendQuantity(out, col, text)
		if errors.Is(err, errNotNumber) || errors.Is(err, errCode) {
			out, err = jsontext.AppendQuote(out, c.text)
		}
	case IsMissing(text):
		return nil
	case t == Number:
		out, err = r.appendAmount(out, col, text)
	case t == Boolean:
		value, ok := parseBoolean(text)
		if !ok {
			return errNotBoolean
		}
		out = strconv.AppendBool(out, value)
	case t == Vector:
		out, err = appendVector(out, text, col.mark)
	case t == Time:
		f.Time, err = parseTime(text, col.order, &r.opts)
		out = append(f.Time.AppendFormat(append(out, '"'), time.RFC3339Nano), '"')
	case t == Date:
		out, err = appendDate(out, col, text)
	}
	if err == nil && len(out) > len(r.values) {
		f.JSON, r.values = out[len(r.values):len(out):len(out)], out
	}
	return err
}

// textOf returns the string that a cell of a Text column stands for.
func (r *Reader) textOf(c *cell) []byte {
	if r.stored.has(c.column.Name, c.text) {
		return c.text
	}
	if whole, ok := c.floatInteger(bytes.TrimSpace(c.text)); ok {
		return whole
	}
	return c.withBreaks(&r.opts)
}

// appendAmount appends a cell of a Number column as a JSON number.
func (r *Reader) appendAmount(dst []byte, c *column, text []byte) ([]byte, error) {
	amount, err := c.amount(text)
	if err != nil {
		return dst, err
	}

	hasUnit := len(amount) < len(text)
	if !c.chosen && !hasUnit && c.seen.code.rejects(c.Name, amount) {
		return dst, errCode
	}
	return r.appendQuantity(dst, c, amount)
}

// appendQuantity appends text as a JSON number. If c's decimal mark is still unknown, the first unambiguous
// number sets it.
func (r *Reader) appendQuantity(dst []byte, c *column, text []byte) ([]byte, error) {
	mark := c.mark
	if mark == 0 {
		mark = '.'
	}
	out, kind := appendNumber(dst, text, mark)
	if c.mark == 0 && bytes.ContainsAny(text, ".,") {
		var buf [maxTimeLength]byte
		switch _, byComma := appendNumber(buf[:0], text, ','); {
		case kind == notNumber && byComma == notNumber:
		case kind == notNumber:
			c.mark = ','
			out, kind = appendNumber(dst, text, ',')
		case byComma == notNumber:
			c.mark = '.'
		case c.doubtsDots, c.seen.units.symbol != "": // An amount such as 1.299 € is formatted for people, whatever the delimiter.
			return dst, errEitherMark
		case r.delimiter != ',' || bytes.IndexByte(text, ',') >= 0: // Locales with decimal commas do not write comma-delimited files.
			return dst, errEitherMark
		}
	}
	switch {
	case kind == notNumber && c.mark != 0 && bytes.ContainsAny(text, ".,"):
		return dst, fmt.Errorf("%w with the decimal mark %q (see --decimal)", errNotNumber, string(c.mark))
	case kind == notNumber:
		return dst, errNotNumber
	case kind == code && (!c.chosen || c.Type != Number):
		return dst, errCode
	}
	return out, nil
}

// appendVector appends text as a JSON array of numbers. Commas are normally separators. They are decimal
// marks if the numbers are separated by semicolons, bars or spaces, unless mark is '.'.
func appendVector(dst, text []byte, mark byte) ([]byte, error) {
	text = bytes.TrimSpace(bytes.Trim(text, "[]{}()"))
	commas := bytes.Count(text, []byte(","))
	spaced := bytes.Contains(text, []byte(" ")) && !bytes.Contains(text, []byte(", "))
	if commas > 0 && mark != '.' && (spaced || bytes.ContainsAny(text, ";|")) {
		mark = ','
	} else {
		mark = '.'
	}
	out, next := dst, byte('[')
	for len(text) > 0 {
		end := 0
		for end < len(text) && text[end] > ' ' && text[end] != ';' && text[end] != '|' && (text[end] != ',' || mark == ',') {
			end++
		}
		var kind numberKind
		part := bytes.TrimSuffix(text[:end], []byte(".")) // NumPy prints 1.0 as "1.".
		out, kind = appendNumber(append(out, next), part, mark)
		if kind == notNumber || mark == ',' && bytes.Contains(part, []byte(".")) {
			return dst, errNotVector
		}
		next, text = ',', bytes.TrimSpace(text[end:])
		if len(text) > 0 && (text[0] == ',' || text[0] == ';' || text[0] == '|') {
			text = bytes.TrimSpace(text[1:])
		}
	}
	if next == '[' {
		return dst, nil
	}
	return append(out, ']'), nil
}
