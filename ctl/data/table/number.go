package table

import (
	"bytes"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	iso4217 "golang.org/x/text/currency"
)

// numberKind classifies a cell when parsed with a given decimal mark.
type numberKind int

const (
	notNumber numberKind = iota
	quantity
	// code is a value that would lose information as a number, because it has a leading zero, a phone
	// number's plus sign, or more digits than a float64 can hold.
	code
)

const maxExactInteger = "9007199254740992" // 2^53

func isDigit(c byte) bool { return c-'0' < 10 }

func countDigits(b []byte) int {
	for i, c := range b {
		if !isDigit(c) {
			return i
		}
	}
	return len(b)
}

// groupSeparator returns the length of the thousands separator at the start of b, or 0.
func groupSeparator(b []byte, mark byte) int {
	if len(b) == 0 || b[0] == mark {
		return 0
	}
	for _, s := range [...]string{",", ".", " ", "'", "\u00a0", "\u202f", "\u2019"} {
		if bytes.HasPrefix(b, []byte(s)) {
			return len(s)
		}
	}
	return 0
}

// appendNumber parses b with the decimal mark '.' or ',', and appends it as a minimal JSON number. Digits are
// copied without loss of precision, except that a number with an exponent goes through a float64. If b is not
// a number, dst is returned unchanged.
func appendNumber(dst, b []byte, mark byte) ([]byte, numberKind) {
	b = withoutDashedFraction(b, mark)

	var buf [64]byte
	switch last := len(b) - 1; {
	case last < 2:
	case b[0] == '(' && b[last] == ')' && bytes.IndexByte(b, mark) > 0: // Accounting notation for negatives. Require a decimal mark, since (1995) is a year.
		b = append(append(buf[:0], '-'), b[1:last]...)
	case b[last] == '-' && bytes.IndexByte(b, mark) > 0:
		b = append(append(buf[:0], '-'), b[:last]...)
	case b[0] == 0xef:
		b = bytes.Map(func(r rune) rune {
			if r >= '＋' && r <= '９' { // Full-width forms are in ASCII order.
				return r - '０' + '0'
			}
			return r
		}, b)
	}
	return appendPlainNumber(dst, b, mark)
}

// dashes are the characters that stand for zero in prices.
const dashes = "-–—"

// withoutDashedFraction strips the end of a whole amount such as 2,- or 2.–.
func withoutDashedFraction(b []byte, mark byte) []byte {
	if len(b) == 0 || isDigit(b[len(b)-1]) {
		return b
	}

	rest := bytes.TrimRight(b, dashes)
	whole, hasMark := bytes.CutSuffix(rest, []byte{mark})
	if len(rest) == len(b) || !hasMark || bytes.IndexByte(whole, mark) >= 0 {
		return b
	}
	return whole
}

// appendLakhs moves the two-digit groups of an Indian number such as 1,24,999 from b to dst. b starts at the first comma.
// It does nothing unless exactly one group of three digits follows them.
func appendLakhs(dst, b []byte) (out, rest []byte) {
	hasGroup := func(b []byte, digits int) bool { return len(b) > 0 && b[0] == ',' && countDigits(b[1:]) == digits }

	out, rest = dst, b
	for hasGroup(rest, 2) {
		out, rest = append(out, rest[1:3]...), rest[3:]
	}
	if !hasGroup(rest, 3) || hasGroup(rest[4:], 3) {
		return dst, b
	}
	return out, rest
}

// maxCurrencyBytes is the maximum length of a currency symbol or code.
const maxCurrencyBytes = 16

// currencySign matches a currency symbol, optionally after a country prefix as in R$, or a common
// abbreviation. Legacy encodings lack most symbols, so their files use abbreviations.
var currencySign = regexp.MustCompile(`^(?:` + strings.Join([]string{
	`[A-Z]{0,3}\p{Sc}`,
	`\\`, // Shift JIS and code page 949 display this byte as the yen and won signs.
	`(?:[Kk]r|zł|Kč|Ft|lei|[Dd]in|TL|Rs|Rp|RM|Fr)\.?`,
	`(?:лв|р|руб|грн|дин|ден|тг)\.?`,
	`円|元|圓|圆|원|đ|บาท|ש["״]ח|ر\.س|د\.إ|ج\.م|ريال`,
}, "|") + `)$`)

// withoutCurrency splits b into an amount and a leading or trailing currency, if there is one.
func withoutCurrency(b []byte) (amount []byte, currency string) {
	start := bytes.IndexFunc(b, isOutsideAmount)
	if start < 0 || len(b) > maxTimeLength {
		return b, ""
	}
	last := bytes.LastIndexFunc(b, isOutsideAmount)
	_, size := utf8.DecodeRune(b[last:])
	end := last + size
	if bytes.HasPrefix(b[end:], []byte(".")) && currencySign.Match(b[start:end+1]) {
		end++
	}

	before, unit, after := bytes.TrimSpace(b[:start]), b[start:end], bytes.TrimSpace(b[end:])
	isInsideAmount := len(before) > 0 && len(after) > 0
	followsSign := string(before) == "-" || string(before) == "("
	isInBrackets := bytes.HasPrefix(before, []byte("(")) && string(after) == ")"
	if len(unit) > maxCurrencyBytes || isInsideAmount && !followsSign && !isInBrackets {
		return b, ""
	}

	amount = slices.Concat(before, after)
	isCode := isCurrencyCode(string(unit))
	if !isCode && !currencySign.Match(unit) {
		return b, ""
	}

	// Without a decimal mark, "PEN12" may be a SKU, and "12 AWG" is a wire gauge.
	isAttached := len(amount)+len(unit) == len(b)
	inLetters := unit[0] < utf8.RuneSelf && unit[0] != '\\' && !bytes.ContainsFunc(unit, unicode.IsSymbol)
	if !bytes.ContainsAny(amount, ".,") && (isAttached && inLetters || isOneOf(unit, "ALL", "AWG", "CUP", "GEL", "MOP", "PEN", "TOP")) {
		return b, ""
	}
	return plainAmount(amount), string(unit)
}

// plainAmount rewrites the spellings that are numbers only beside a currency.
func plainAmount(amount []byte) []byte {
	last := len(amount) - 1
	switch {
	case last < 0:
		return amount
	case len(bytes.Trim(amount, dashes)) == 0: // Excel's accounting format shows zero as "$ -".
		return []byte("0")
	case amount[0] == '(' && amount[last] == ')':
		return slices.Concat([]byte("-"), bytes.TrimSpace(amount[1:last]))
	}
	return bytes.TrimSuffix(amount, []byte("/-")) // Rupees are often written as Rs. 499/-.
}

// isCurrencyCode reports whether s is an ISO 4217 code, such as USD.
func isCurrencyCode(s string) bool {
	_, err := iso4217.ParseISO(s)
	return err == nil && s == strings.ToUpper(s)
}

func appendPlainNumber(dst, b []byte, mark byte) ([]byte, numberKind) {
	out, kind, plus := dst, quantity, false
	switch {
	case len(b) == 0:
	case b[0] == '-':
		out, b = append(out, '-'), b[1:]
	case b[0] == '+':
		plus, b = true, b[1:]
	case bytes.HasPrefix(b, []byte("\u2212")):
		out, b = append(out, '-'), b[len("\u2212"):]
	}
	start, n := len(out), countDigits(b)
	digits := b[:n]
	for len(digits) > 1 && digits[0] == '0' {
		digits, kind = digits[1:], code
	}
	mayGroup := n >= 1 && n <= 3 && b[0] != '0'
	out, b = append(out, digits...), b[n:]
	if mayGroup && n <= 2 && mark == '.' {
		out, b = appendLakhs(out, b)
	}
	if size := groupSeparator(b, mark); size > 0 && mayGroup {
		for separator := b[:size]; bytes.HasPrefix(b, separator); b = b[size+3:] {
			if countDigits(b[size:]) != 3 {
				return dst, notNumber
			}
			out = append(out, b[size:size+3]...)
		}
	}
	if whole := out[start:]; len(b) == 0 && (plus && len(whole) > 6 || len(whole) > len(maxExactInteger) ||
		len(whole) == len(maxExactInteger) && string(whole) > maxExactInteger) {
		kind = code
	}
	if len(b) > 1 && b[0] == mark && isDigit(b[1]) {
		if n == 0 {
			out = append(out, '0')
		}
		n = countDigits(b[1:])
		if fraction := bytes.TrimRight(b[1:1+n], "0"); len(fraction) > 0 {
			out = append(append(out, '.'), fraction...)
		}
		b = b[1+n:]
	}
	switch {
	case n == 0:
		return dst, notNumber
	case len(b) == 0:
		return out, kind
	case b[0] != 'e' && b[0] != 'E' || len(b) > 5 || !isDigit(b[len(b)-1]):
		return dst, notNumber
	}
	f, err := strconv.ParseFloat(string(append(out, b...)[len(dst):]), 64)
	if err != nil {
		return dst, notNumber
	}
	format := byte('f')
	if size := max(f, -f); size != 0 && (size < 1e-6 || size >= 1e21) {
		format = 'e'
	}
	return strconv.AppendFloat(dst, f, format, -1, 64), kind
}

// isOneOf reports whether b equals any of the ASCII words, ignoring case.
func isOneOf(b []byte, words ...string) bool {
	for _, w := range words {
		if len(b) == len(w) && strings.EqualFold(string(b), w) {
			return true
		}
	}
	return false
}

// IsMissing reports whether b is empty or a missing-value placeholder from a database, R, pandas, a
// spreadsheet or an analytics tool.
func IsMissing(b []byte) bool {
	isZeroDate := bytes.HasPrefix(b, []byte("0000-00-00")) && len(bytes.Trim(b, "0-: .")) == 0 // MySQL's zero date
	return len(b) == 0 || isZeroDate || !isDigit(b[0]) && isOneOf(b, "-", "na", "n/a", "nan", "nat", "null", "none", `\n`, "<na>",
		"#n/a", "#div/0!", "#value!", "#ref!", "#num!", "#name?", "undefined", "(not set)")
}

// parseBoolean parses true and false, including the German, French and Spanish words that spreadsheets use.
func parseBoolean(b []byte) (value, ok bool) {
	value = isOneOf(b, "true", "wahr", "vrai", "verdadero")
	return value, value || isOneOf(b, "false", "falsch", "faux", "falso")
}
