package table

import (
	"bytes"
	"regexp"
	"slices"

	"encoding/json/jsontext"
)

// This file contains the decoders for all notations except "times".

var (
	// textFormula matches ="00123".
	textFormula = regexp.MustCompile(`^="((?:[^"]|"")*)"$`)
	// alterable matches text that a spreadsheet would interpret as a number, date or formula, as well as
	// upper-case codes that contain a digit.
	alterable = regexp.MustCompile(`^(?:(?:\(\d+\) ?)?\d[\d .,/:-]*|[=+@-].+|[A-Z\d._/-]*\d[A-Z\d._/-]*)$`)
	// These match the text after a genuine apostrophe: shortYears for '71 and '98-99, and decade for '80s and
	// '80s-rock.
	shortYears = regexp.MustCompile(`^\d\d(?:[-/]\d\d)?$`)
	decade     = regexp.MustCompile(`^\d0[sS]\b`)
)

// decodeSpreadsheetText strips the markers that force a spreadsheet to treat a value as text, as in '00123
// and ="00123".
func decodeSpreadsheetText(c *cell, text []byte, _ *Options) match {
	if text[0] == '=' {
		found := textFormula.FindSubmatch(text)
		if found == nil {
			return noMatch
		}
		c.setText(bytes.ReplaceAll(found[1], []byte(`""`), []byte(`"`)))
		c.guarded = true
		return fullMatch
	}

	rest, hasApostrophe := bytes.CutPrefix(text, []byte("'"))
	isQuotation := bytes.IndexByte(rest, '\'') >= 0
	if !hasApostrophe || len(rest) == 0 || isQuotation || c.guarded {
		return noMatch
	}

	c.setText(rest)
	c.guarded = true
	isCodeColumn := codeName.MatchString(c.column.Name)
	switch {
	case decade.Match(rest):
		return noMatch
	case isCodeColumn && bytes.IndexByte(rest, ' ') < 0:
		return fullMatch
	case shortYears.Match(rest):
		return weakMatch
	case alterable.Match(rest):
		return fullMatch
	case isCodeColumn:
		return weakMatch
	}
	return noMatch
}

// mongoCall matches the constructor syntax used by mongoexport and the MongoDB shells. Long and Double
// require a quoted argument, because they are also ordinary words.
var mongoCall = regexp.MustCompile(`^(?:(ObjectI[dD]|ISODate|Number(?:Int|Long|Decimal))\(["']?([\w:.+-]+)["']?\)|` +
	`(UUID|Long|Double|Decimal128)\(["']([\w.+-]+)["']\))$`)

// decodeMongoDB decodes values such as ObjectId(65aa…), and the Extended JSON that mongoexport uses for
// arrays and objects in cells.
func decodeMongoDB(c *cell, text []byte, _ *Options) match {
	if isContainer(text) && mayHaveWrappers(text) && jsontext.Value(text).IsValid() {
		plain, found := appendUnwrapped(nil, text)
		switch {
		case !found:
			return noMatch
		case plain[0] == '"':
			plain, _ = jsontext.AppendUnquote(nil, plain) // Validated above.
			c.setText(plain)
		case isContainer(plain):
			c.setText(plain)
		default:
			c.setJSON(plain)
		}
		return fullMatch
	}

	if text[len(text)-1] != ')' {
		return noMatch
	}
	found := mongoCall.FindSubmatch(text)
	if found == nil {
		return noMatch
	}

	argument := slices.Concat(found[2], found[4])
	switch string(found[1]) + string(found[3]) {
	case "ObjectId", "ObjectID", "UUID":
		c.setText(argument)
		c.guarded = true // Keep an all-digit id from becoming a number.
	case "ISODate":
		c.setText(argument)
	default:
		number := plainNumber(argument)
		if number == nil {
			return noMatch
		}
		c.setJSON(number)
	}
	return fullMatch
}

// decodeNull decodes the NULL that database clients write. It leaves "Null" alone, because that is a surname.
func decodeNull(c *cell, text []byte, _ *Options) match {
	isNull := string(text) == "NULL" || string(text) == "null"
	if !isNull || c.literal || c.guarded || c.json != nil {
		return noMatch
	}

	c.text = nil
	return fullMatch
}

// decodeJSON decodes a cell that is a JSON object, such as a GeoJSON point, or an array that contains
// objects. Other arrays are handled by --list.
func decodeJSON(c *cell, text []byte, _ *Options) match {
	if !isContainer(text) || !jsontext.Value(text).IsValid() {
		return noMatch
	}

	c.setJSON(text)
	first := bytes.TrimLeft(text, "["+jsonSpace)
	if first[0] == '{' && bytes.TrimLeft(first[1:], jsonSpace)[0] == '"' {
		return fullMatch
	}
	return weakMatch
}

// decodeArray decodes the arrays that appendList treats as text: Java's [red, blue], and PostgreSQL's
// {'80s,"hard rock"}, which starts like a Python set.
func decodeArray(c *cell, text []byte, _ *Options) match {
	if !isContainer(text) || !isUnknownArray(text) {
		return noMatch
	}

	if last := len(text) - 1; text[0] == '[' && text[last] == ']' {
		text = slices.Concat([]byte("{"), text[1:last], []byte("}"))
	}
	list, rest, ok := appendPostgresArray(nil, text, 0)
	if !ok || len(rest) > 0 {
		return noMatch
	}

	c.setText(list)
	return fullMatch
}

// isContainer reports whether text, which must not be empty, starts like an object or array.
func isContainer(text []byte) bool { return text[0] == '{' || text[0] == '[' }
