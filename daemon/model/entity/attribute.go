package entity

import (
	"bytes"
	"fmt"
	"math"
	"strconv"
	"strings"
)

// AttributeType is the type of the values of a declared attribute. A missing attribute, or null, fits every type.
type AttributeType uint8

// The types. A number is never given another meaning.
const (
	AttributeString  AttributeType = 1
	AttributeNumber  AttributeType = 2
	AttributeBool    AttributeType = 3
	AttributeStrings AttributeType = 4 // an array of strings
)

// AttributeTypes returns every type, by number.
func AttributeTypes() []AttributeType {
	return []AttributeType{AttributeString, AttributeNumber, AttributeBool, AttributeStrings}
}

// String returns the type's name in JSON.
func (t AttributeType) String() string {
	switch t {
	case AttributeString:
		return "string"
	case AttributeNumber:
		return "number"
	case AttributeBool:
		return "bool"
	case AttributeStrings:
		return "strings"
	}
	return fmt.Sprintf("type%d", uint8(t))
}

func (t AttributeType) valid() bool { return t >= AttributeString && t <= AttributeStrings }

// fits reports whether value, in canonical form, has type t.
func (t AttributeType) fits(value []byte) bool {
	switch c := value[0]; t {
	case AttributeString:
		return c == '"'
	case AttributeNumber:
		return c == '-' || '0' <= c && c <= '9'
	case AttributeBool:
		return c == 't' || c == 'f'
	case AttributeStrings:
		if c != '[' {
			return false
		}
		for v := range Elements(value) {
			if v[0] != '"' {
				return false
			}
		}
		return true
	}
	return false
}

// MismatchError reports that an item has a value of another type for a declared attribute.
type MismatchError Attribute

func (e *MismatchError) Error() string {
	return fmt.Sprintf("attribute %q is not of type %s", e.Name, e.Type)
}

// CheckAttributes returns a *MismatchError if an attribute of an item does not have its declared type. attrs is an object
// in canonical form.
func (s *Schema) CheckAttributes(attrs []byte) error {
	for _, a := range s.Attributes {
		v, ok := AttributeOf(attrs, AppendString(nil, a.Name))
		if ok && v[0] != 'n' && !a.Type.fits(v) {
			return &MismatchError{Name: a.Name, Type: a.Type}
		}
	}
	return nil
}

// The canonical form of JSON, in which attributes are stored: no white space, object members sorted by the bytes
// of their keys, strings with only the escapes that JSON requires, numbers as the client wrote them. The functions
// below read only that form; for other bytes they return nothing, and do not panic.

// AppendString appends v, valid UTF-8, as a string in the canonical form.
func AppendString[S string | []byte](b []byte, v S) []byte {
	const (
		hex   = "0123456789abcdef"
		short = "btn.fr" // of the bytes 8 to 13; the dot has none
	)
	b = append(b, '"')
	for i := range len(v) {
		switch c := v[i]; {
		case c == '"' || c == '\\':
			b = append(b, '\\', c)
		case c >= '\b' && c <= '\r' && c != '\v':
			b = append(b, '\\', short[c-'\b'])
		case c < ' ':
			b = append(b, '\\', 'u', '0', '0', hex[c>>4], hex[c&15])
		default:
			b = append(b, c)
		}
	}
	return append(b, '"')
}

// AttributeOf returns the value of an object's member; key is encoded by AppendString. The value aliases object,
// and is not empty.
func AttributeOf(object, key []byte) (value []byte, ok bool) {
	if len(key) < len(`""`) || key[0] != '"' || key[len(key)-1] != '"' {
		return nil, false
	}
	return Member(object, key[1:len(key)-1])
}

// Members iterates over the members of an object: their keys without quotes, and their values. They alias object. Values are
// not empty.
func Members(object []byte) func(yield func(key, value []byte) bool) {
	return func(yield func(key, value []byte) bool) {
		if len(object) == 0 || object[0] != '{' {
			return
		}
		for rest := object[1:]; ; {
			k := valueEnd(rest)
			if k < 2 || k >= len(rest) || rest[k] != ':' {
				return
			}
			key := rest[1 : k-1]
			rest = rest[k+1:]
			n := valueEnd(rest)
			if n == 0 || n >= len(rest) || !yield(key, rest[:n:n]) || rest[n] != ',' {
				return
			}
			rest = rest[n+1:]
		}
	}
}

// Elements iterates over the elements of an array, or over the single value if it is not an array. They alias
// value, and are not empty.
func Elements(value []byte) func(yield func([]byte) bool) {
	return func(yield func([]byte) bool) {
		if len(value) == 0 || value[0] != '[' {
			if len(value) > 0 {
				yield(value)
			}
			return
		}
		for rest := value[1:]; ; {
			n := valueEnd(rest)
			if n == 0 || !yield(rest[:n:n]) || n >= len(rest) || rest[n] != ',' {
				return
			}
			rest = rest[n+1:]
		}
	}
}

// SKUAttribute is the attribute whose values identify items in a search, as their ids do.
const SKUAttribute = "sku"

// MaxValueBytes bounds the values by which items can be filtered.
const MaxValueBytes = 128

// Value returns a value as a filter compares it: a string without its quotes, but with its escapes, or a number or a boolean
// as text. Numbers that are equal have the same text. ok is false for null, arrays and objects.
func Value(v []byte) (s []byte, isText, ok bool) {
	switch c := v[0]; {
	case c == '"':
		return v[1 : len(v)-1], true, true
	case c == 't' || c == 'f':
		return v, false, true
	case c == '-' || '0' <= c && c <= '9':
		return AppendNumber(nil, v), false, true
	}
	return nil, false, false
}

// AppendNumber appends the shortest form of a JSON number. Whole numbers are exact, others have the precision of a float64.
func AppendNumber(b, number []byte) []byte {
	if !bytes.ContainsAny(number, ".eE") {
		if string(number) == "-0" {
			number = number[1:]
		}
		return append(b, number...)
	}
	f, err := strconv.ParseFloat(string(number), 64)
	if err != nil {
		return append(b, number...) // too large
	}
	if f == math.Trunc(f) && math.Abs(f) < 1<<53 {
		return strconv.AppendInt(b, int64(f), 10)
	}
	return strconv.AppendFloat(b, f, 'g', -1, 64)
}

// Unescaped returns the text of a string without quotes.
func Unescaped(s []byte) string {
	at := bytes.IndexByte(s, '\\')
	if at < 0 {
		return string(s)
	}

	var b strings.Builder
	b.Grow(len(s))
	for at >= 0 && at+1 < len(s) {
		c, length := escapeAt(s[at:])
		b.Write(s[:at])
		b.WriteByte(c)

		s = s[at+length:]
		at = bytes.IndexByte(s, '\\')
	}
	b.Write(s)
	return b.String()
}

// escapeAt decodes the escape sequence at the start of s, which must have at least two bytes.
func escapeAt(s []byte) (c byte, length int) {
	switch s[1] {
	case 'b':
		return '\b', 2
	case 't':
		return '\t', 2
	case 'n':
		return '\n', 2
	case 'f':
		return '\f', 2
	case 'r':
		return '\r', 2
	case 'u': // another control character
		length = min(len(`\u0000`), len(s))
		if n, err := strconv.ParseUint(string(s[2:length]), 16, 8); err == nil {
			return byte(n), length
		}
		return 'u', length
	}
	return s[1], 2
}
