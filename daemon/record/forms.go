package record

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"time"
	"unsafe"

	"encoding/json/jsontext"
	"encoding/json/v2"

	"github.com/tidaldb/tidal/daemon/api"
)

// This file handles the alternative ways in which clients write values, and explains why input is not valid
// JSON.

// TrimBOM removes the UTF-8 byte order mark that Windows programs put at the start of a file.
func TrimBOM(text []byte) []byte { return bytes.TrimPrefix(text, []byte("\ufeff")) }

// Blank reports whether a line of a stream is empty, except for white space and a byte order mark.
func Blank(line []byte) bool {
	return len(line) == 0 || line[0] != '{' && len(bytes.TrimSpace(TrimBOM(line))) == 0
}

// null reports whether f is null, which is equivalent to omitting an optional field.
func (f field) null() bool { return f.value[0] == 'n' }

// exactFloatDigits is the number of decimal digits that survive in a 64-bit float.
const exactFloatDigits = 15

var errInexactID = errors.New("a numeric id must be an integer, written with all its digits; or send it as a string")

// numericID converts a JSON number to an id, keeping all its digits. A client that stores ids as floats
// writes 7.0, which is accepted as 7 unless the float may have lost precision. The result aliases v.
func numericID(v jsontext.Value) (string, error) {
	if whole, ok := bytes.CutSuffix(v, []byte(".0")); ok && len(whole) <= exactFloatDigits {
		v = whole
	}
	if bytes.ContainsAny(v, ".eE") {
		return "", errInexactID
	}
	return unsafe.String(unsafe.SliceData(v), len(v)), nil
}

// numberIn returns text as a JSON number, or false if it is not one.
func numberIn(text string) (jsontext.Value, bool) {
	v := jsontext.Value(strings.TrimSpace(text))
	return v, v.Kind() == '0' && v.IsValid()
}

// unquotedNumber returns the number in a string like "2.5", and any other value as it is.
func unquotedNumber(v jsontext.Value) jsontext.Value {
	if v.Kind() == '"' {
		if number, ok := numberIn(unquote(v)); ok {
			return number
		}
	}
	return v
}

// idFields are the fields of request bodies whose strings may be written as integers.
var idFields = []string{"id", "ids", "item", "user", "exclude", "like", "q", "pin", "hide"}

// usualForms lets Object read ids and times as a Decoder does.
var usualForms = json.WithUnmarshalers(json.JoinUnmarshalers(json.UnmarshalFromFunc(unmarshalID), json.UnmarshalFromFunc(unmarshalTime)))

func unmarshalID(dec *jsontext.Decoder, id *string) error {
	if dec.PeekKind() != '0' {
		return errors.ErrUnsupported
	}
	name, _, _ := strings.Cut(strings.TrimPrefix(string(dec.StackPointer()), "/"), "/")
	if !slices.Contains(idFields, name) {
		return errors.ErrUnsupported
	}
	v, err := dec.ReadValue()
	if err == nil {
		*id, err = numericID(v.Clone())
	}
	return err
}

func unmarshalTime(dec *jsontext.Decoder, t *time.Time) error {
	if k := dec.PeekKind(); k != '"' && k != '0' {
		return errors.ErrUnsupported
	}
	v, err := dec.ReadValue()
	if err != nil || t.UnmarshalJSON(v) == nil { // RFC 3339 keeps its zone and its nanoseconds
		return err
	}
	ms, err := parseTime(v)
	*t = time.UnixMilli(ms).UTC()
	return err
}

// OtherFormat returns an error that identifies the format of text if it is clearly not UTF-8 JSON, and nil
// otherwise. A parser error would only point at the first byte.
func OtherFormat(text []byte) error {
	start := bytes.TrimSpace(TrimBOM(text))
	start = start[:min(len(start), 256)]
	begins := func(prefix string) bool { return bytes.HasPrefix(start, []byte(prefix)) }
	switch {
	case begins("\x1f\x8b"):
		return api.BadField("", "the text is compressed with gzip; send it uncompressed, or use tidalctl import")
	case begins("PK\x03\x04"):
		return api.BadField("", "the text is a ZIP archive or a spreadsheet, not JSON")
	case begins("\xff\xfe"), begins("\xfe\xff"), bytes.IndexByte(start[:min(len(start), 2)], 0) >= 0:
		return api.BadField("", "the text is in UTF-16 or UTF-32; save it as UTF-8")
	case !begins("{") && !begins("[") && bytes.ContainsAny(start, ",;\t") && !bytes.Contains(start, []byte(`":`)):
		return api.BadField("", "the text looks like CSV, not JSON; tidalctl import reads CSV")
	}
	return nil
}

// NoLine returns an error that explains why start cannot be the beginning of a record line, or nil if it can
// be.
func NoLine(start []byte) error {
	if err := OtherFormat(start); err != nil {
		return err
	}
	if bytes.HasPrefix(bytes.TrimSpace(TrimBOM(start)), []byte("[")) {
		return api.BadField("", "expected an object, not an array: a stream has one record per line; send an array to /items or /signals, or convert it with jq -c '.[]'")
	}
	return nil
}

// lineRefusal returns a more helpful version of err for a line that is not a single JSON object.
func lineRefusal(line []byte, err error) error {
	if cause := NoLine(line); cause != nil {
		return cause
	}
	line = bytes.TrimSpace(TrimBOM(line))
	switch {
	case string(line) == "{":
		return api.BadField("", "the object continues on the next line: a stream has one record per line; convert it with jq -c")
	case bytes.HasSuffix(line, []byte("},")):
		return api.BadField("", "a comma follows the object, as in an array: a stream has one record per line, without commas between them")
	case bytes.Contains(line, []byte("}\r{")):
		return api.BadField("", "the lines end with a carriage return alone; end them with a line feed")
	}
	return refusal(err)
}

// bodyRefusal returns a more helpful version of err for an invalid request body.
func bodyRefusal(body []byte, err error) error {
	if err == nil {
		return nil
	}
	if cause := OtherFormat(body); cause != nil {
		return cause
	}
	return refusal(err)
}
