package value

import (
	"cmp"
	"math"
	"strconv"
	"strings"
)

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

// parseNumber parses a decimal number. Values that overflow a float64 become infinite.
func parseNumber(s string) (float64, bool) {
	for i := range len(s) {
		c := s[i]
		if !isDigit(c) && c != '.' && c != '-' && c != '+' && c != 'e' && c != 'E' {
			return 0, false
		}
		if c == '-' && i > 0 && isDigit(s[i-1]) {
			return 0, false // ParseFloat would allocate an error for every date.
		}
	}
	f, err := strconv.ParseFloat(s, 64)
	return f, err == nil || math.IsInf(f, 0)
}

// Amount returns the number in a quantity such as "750 ml" or "-5%": a decimal number, followed by a unit that has no
// digits. It returns false for other strings, such as "1,5 l" and "3 for 2", whose first number is not their value.
func (v *Value) Amount() (Value, bool) {
	unsigned := strings.TrimPrefix(v.Text, "-")
	if unsigned == "" || !isDigit(unsigned[0]) {
		return Value{}, false
	}

	unit := strings.TrimLeft(unsigned, "0123456789.")
	if strings.ContainsAny(unit, "0123456789") {
		return Value{}, false
	}

	amount := Read(strings.TrimSuffix(v.Text, unit))
	return amount, amount.Kind == KindNumber
}

// compareNumbers compares a and b numerically, falling back to their decimal digits when they are too large
// for a float64 to distinguish.
func compareNumbers(a, b *Value) int {
	if order := cmp.Compare(a.number, b.number); order != 0 || math.Abs(a.number) < 1<<53 {
		return order
	}
	aDigits, aPoint := decimal(a.Text)
	bDigits, bPoint := decimal(b.Text)
	order := cmp.Or(cmp.Compare(aPoint, bPoint), strings.Compare(aDigits, bDigits))
	if a.number < 0 {
		return -order
	}
	return order
}

// decimal returns the significant digits of the non-zero number s, and the position of the decimal point
// relative to the first of them.
func decimal(s string) (digits string, point int64) {
	s = strings.ToLower(strings.TrimLeft(s, "+-"))
	if strings.HasPrefix(s, "inf") {
		return "", math.MaxInt64
	}
	mantissa, exponent, _ := strings.Cut(s, "e")
	point, _ = strconv.ParseInt(exponent, 10, 32) // 0 if absent, clamped if out of range
	whole, fraction, _ := strings.Cut(mantissa, ".")
	digits = strings.TrimLeft(whole+fraction, "0")
	return strings.TrimRight(digits, "0"), point + int64(len(digits)-len(fraction))
}
