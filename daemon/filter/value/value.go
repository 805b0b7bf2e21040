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

	"github.com/tidaldb/tidal/daemon/entity"
)

// Kind is how a scalar is compared. Scalars of different kinds ascend in the order of these constants. Columns store them.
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

// Value is a scalar or a bound of a filter, read for comparisons.
type Value struct {
	Kind   Kind
	Quoted bool   // it is a JSON string
	Text   string // without quotes and escapes

	number float64
	time   time.Time
	vague  bool // it precedes its time, see ofSort
}

// Of reads a scalar in canonical JSON.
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

// ReadBound is Read for the bound of a range, which may also be an infinity such as -Inf.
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

// IsDate reports whether v is a day without a time of day. It is compared as the beginning of that day in UTC.
func (v *Value) IsDate() bool { return v.Kind == KindTime && len(v.Text) == len(time.DateOnly) }

// IsInstant reports whether v is a time with a time of day.
func (v *Value) IsInstant() bool { return v.Kind == KindTime && !v.IsDate() }

// Compare orders values: first numbers, then times, then other texts by their bytes, then false and true. It returns 0 for two
// spellings of one number or time.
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

// Compare orders scalars in canonical JSON as an ascending sort does.
func Compare(a, b []byte) int { return Ascending.Compare(a, b) }

// isPlainText reports whether raw is a string without escapes that is neither a number nor a timestamp, and
// so can be compared without copying. It may conservatively return false.
func isPlainText(raw []byte) bool {
	return len(raw) > 2 && raw[0] == '"' && raw[1] > '9' && bytes.IndexByte(raw, '\\') < 0
}
