package filter

import (
	"bytes"
	"cmp"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/entity"
)

// kind is how a scalar is compared. Scalars of different kinds are sorted in this order.
type kind uint8

const (
	kindNumber kind = iota // also a text that is a number
	kindTime
	kindText
	kindBool
)

// scalar is a value or a bound, read for comparisons.
type scalar struct {
	kind   kind
	quoted bool   // it is a JSON string
	text   string // without quotes and escapes
	number float64
	time   time.Time
}

func scalarOf(raw []byte) scalar {
	switch {
	case len(raw) >= 2 && raw[0] == '"':
		v := read(entity.Unescaped(raw[1 : len(raw)-1]))
		v.quoted = true
		return v
	case len(raw) > 0 && (raw[0] == 't' || raw[0] == 'f'):
		return scalar{kind: kindBool, text: string(raw)}
	}
	return read(string(raw))
}

// Number returns the value of a scalar in canonical JSON that is a finite number, or a text that is one.
func Number(raw []byte) (float64, bool) {
	v := scalarOf(raw)
	return v.number, v.kind == kindNumber && !math.IsInf(v.number, 0)
}

// boundOf is read for a bound, which may also be an infinity such as -Inf.
func boundOf(text string) scalar {
	if f, err := strconv.ParseFloat(text, 64); err == nil && math.IsInf(f, 0) {
		return scalar{kind: kindNumber, text: text, number: f}
	}
	return read(text)
}

func read(text string) scalar {
	if f, ok := parseNumber(text); ok {
		return scalar{kind: kindNumber, text: text, number: f}
	}
	if t, ok := parseTime(text); ok {
		return scalar{kind: kindTime, text: text, time: t}
	}
	return scalar{kind: kindText, text: text}
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

// parseNumber reads a decimal number. One that is too large for a float64 is infinite.
func parseNumber(s string) (float64, bool) {
	for i := range len(s) {
		if c := s[i]; !isDigit(c) && c != '.' && c != '-' && c != '+' && c != 'e' && c != 'E' {
			return 0, false
		}
	}
	f, err := strconv.ParseFloat(s, 64)
	return f, err == nil || math.IsInf(f, 0)
}

func parseTime(s string) (time.Time, bool) {
	if len(s) < len("2006-01-02T15:04:05Z") || s[4] != '-' || s[10] != 'T' && s[10] != 't' {
		return time.Time{}, false
	}
	t, err := time.Parse(time.RFC3339, strings.ToUpper(s))
	return t, err == nil
}

// CompareValues orders scalars in canonical JSON: first numbers and texts that are numbers, then RFC 3339 times, then other
// texts by their bytes, then false and true. It returns 0 for two spellings of one number or time.
func CompareValues(a, b []byte) int {
	if isPlainText(a) && isPlainText(b) {
		return bytes.Compare(a[1:len(a)-1], b[1:len(b)-1])
	}

	x, y := scalarOf(a), scalarOf(b)
	switch {
	case x.kind != y.kind:
		return cmp.Compare(x.kind, y.kind)
	case x.kind == kindNumber:
		return compareNumbers(&x, &y)
	case x.kind == kindTime:
		return x.time.Compare(y.time)
	}
	return strings.Compare(x.text, y.text)
}

// isPlainText reports that a scalar is a text without escapes that is neither a number nor a time, so that it need not be copied to be
// compared. It may miss that.
func isPlainText(raw []byte) bool {
	return len(raw) > 2 && raw[0] == '"' && raw[1] > '9' && bytes.IndexByte(raw, '\\') < 0
}

// compare orders a value and a bound of x.
func (x *interval) compare(v, bound *scalar) int {
	switch {
	case x.numeric && v.kind == kindNumber:
		return compareNumbers(v, bound)
	case v.kind == kindTime && bound.kind == kindTime:
		return v.time.Compare(bound.time)
	}
	return strings.Compare(v.text, bound.text)
}

// compareNumbers uses the digits where a float64 cannot tell integers apart.
func compareNumbers(a, b *scalar) int {
	if order := cmp.Compare(a.number, b.number); order != 0 || math.Abs(a.number) < 1<<53 {
		return order
	}
	aDigits, aPoint := decimal(a.text)
	bDigits, bPoint := decimal(b.text)
	order := cmp.Or(cmp.Compare(aPoint, bPoint), strings.Compare(aDigits, bDigits))
	if a.number < 0 {
		return -order
	}
	return order
}

// decimal returns the significant digits of a number other than 0, and how many places precede its point.
func decimal(s string) (digits string, point int64) {
	s = strings.ToLower(strings.TrimLeft(s, "+-"))
	if strings.HasPrefix(s, "inf") {
		return "", math.MaxInt64
	}
	mantissa, exponent, _ := strings.Cut(s, "e")
	point, _ = strconv.ParseInt(exponent, 10, 32) // 0 if there is none, and the nearest if it is out of range
	whole, fraction, _ := strings.Cut(mantissa, ".")
	digits = strings.TrimLeft(whole+fraction, "0")
	return strings.TrimRight(digits, "0"), point + int64(len(digits)-len(fraction))
}
