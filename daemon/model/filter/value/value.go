// Package value classifies and compares the scalars in items. A string can be a number or a timestamp,
// because files and databases often write those as strings. The stored bytes are never changed.
package value

import (
	"bytes"
	"cmp"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/model/entity"
)

// Kind determines how a scalar is compared. Different kinds sort in the order of their constants, which are
// stored in columns and must not change.
type Kind uint8

// The kinds of scalars.
const (
	KindNumber Kind = iota // including numeric strings
	KindTime               // including dates
	KindText
	KindBool

	// Kinds is the number of kinds.
	Kinds = 4
)

// Value is a scalar or filter bound, parsed for comparison.
type Value struct {
	Kind   Kind
	Quoted bool   // parsed from a JSON string
	Text   string // unquoted and unescaped

	number float64
	time   time.Time
	vague  bool // sorts just before time; see ofSort
}

// Of parses a canonical JSON scalar.
func Of(raw []byte) Value {
	switch {
	case len(raw) >= 2 && raw[0] == '"':
		v := Read(entity.Unescaped(raw[1 : len(raw)-1]))
		v.Quoted = true
		return v
	case len(raw) > 0 && (raw[0] == 't' || raw[0] == 'f'):
		return Value{Kind: KindBool, Text: string(raw)}
	}
	return Read(string(raw))
}

// Read parses a string, which may be a number or a timestamp.
func Read(text string) Value {
	if f, ok := parseNumber(text); ok {
		return Value{Kind: KindNumber, Text: text, number: f}
	}
	if t, ok := parseTime(text); ok {
		return Value{Kind: KindTime, Text: text, time: t}
	}
	return Value{Kind: KindText, Text: text}
}

// ReadBound parses a range bound. It is like Read, but also accepts infinities such as -Inf.
func ReadBound(text string) Value {
	if f, err := strconv.ParseFloat(text, 64); err == nil && math.IsInf(f, 0) {
		return Value{Kind: KindNumber, Text: text, number: f}
	}
	return Read(text)
}

// Number returns the value of a canonical JSON scalar that is a finite number or a numeric string.
func Number(raw []byte) (float64, bool) {
	v := Of(raw)
	return v.number, v.Kind == KindNumber && !math.IsInf(v.number, 0)
}

// IsDate reports whether v is a date without a time of day. Dates compare as midnight UTC.
func (v *Value) IsDate() bool { return v.Kind == KindTime && len(v.Text) == len(time.DateOnly) }

// IsInstant reports whether v is a timestamp that includes a time of day.
func (v *Value) IsInstant() bool { return v.Kind == KindTime && !v.IsDate() }

// Compare compares v with other. Numbers sort first, then timestamps, other strings in byte order, false and
// true. Different representations of the same number or instant are equal.
func (v *Value) Compare(other *Value) int {
	switch {
	case v.Kind != other.Kind:
		return cmp.Compare(v.Kind, other.Kind)
	case v.Kind == KindNumber:
		return compareNumbers(v, other)
	case v.Kind == KindTime:
		return compareTimes(v, other)
	}
	return strings.Compare(v.Text, other.Text)
}

func compareTimes(a, b *Value) int {
	order := a.time.Compare(b.time)
	switch {
	case order != 0:
		return order
	case a.vague && b.vague:
		return strings.Compare(a.Text, b.Text)
	case a.vague:
		return -1
	case b.vague:
		return 1
	}
	return 0
}

// Compare compares two canonical JSON scalars in ascending sort order.
func Compare(a, b []byte) int { return Ascending.Compare(a, b) }

// isPlainText reports whether raw is a string without escapes that is neither a number nor a timestamp, and
// so can be compared without copying. It may conservatively return false.
func isPlainText(raw []byte) bool {
	return len(raw) > 2 && raw[0] == '"' && raw[1] > '9' && bytes.IndexByte(raw, '\\') < 0
}
