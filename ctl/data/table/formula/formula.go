// Package formula protects CSV cells against spreadsheet formula injection, and reverses that protection.
//
// A spreadsheet that expects a different delimiter ignores the quotes around a cell, so a cell can start
// after any delimiter or line break in the text. All functions run in linear time.
package formula

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

const (
	// signs lists the characters that start a formula, including the full-width forms that some spreadsheets
	// accept.
	signs = "=+-@＝＋－＠"
	// dividers lists the characters that may end a cell or row.
	dividers = ",;\t|\r\n\v\f\u0085\u2028\u2029"
)

// skipped reports whether a sign after r still counts as being at the start of a cell. Some spreadsheets skip
// leading spaces and quotes. Apostrophes are skipped too, so that Guard doubles an existing one and Unguard
// restores the original text.
func skipped(r rune) bool { return r == '"' || r == '\'' || unicode.In(r, unicode.Z, unicode.C) }

// find calls found for each sign that may start a formula, passing its offset and the offsets at which its
// cell could start.
func find(text string, found func(sign int, starts []int)) {
	starts := []int{0} // possible cell starts followed only by skipped characters so far
	for i, r := range text {
		if len(starts) > 0 && strings.ContainsRune(signs, r) {
			found(i, starts)
		}
		if !skipped(r) {
			starts = starts[:0]
		}
		if strings.ContainsRune(dividers, r) && !strings.HasPrefix(text[i:], "\r\n") {
			starts = append(starts, i+utf8.RuneLen(r))
		}
	}
}

// Guard returns text with an apostrophe at the start of each possible cell that would be a formula.
func Guard(text string) string {
	var out strings.Builder
	copied := 0
	find(text, func(_ int, starts []int) {
		for _, start := range starts {
			out.WriteString(text[copied:start])
			out.WriteByte('\'')
			copied = start
		}
	})
	return out.String() + text[copied:]
}

// Unguard reverses Guard.
func Unguard(text string) string {
	var out strings.Builder
	copied := 0
	find(text, func(_ int, starts []int) {
		for _, start := range starts {
			if text[start] == '\'' {
				out.WriteString(text[copied:start])
				copied = start + 1
			}
		}
	})
	return out.String() + text[copied:]
}

// IsGuarded reports whether cell has a guard, and Guard could have produced it.
func IsGuarded(cell string) bool {
	text := Unguard(cell)
	return text != cell && Guard(text) == cell
}

// closingQuote matches an apostrophe at the end of a word or phrase.
var closingQuote = regexp.MustCompile(`\S'(?:$|[^\pL\pN])`)

// MayBeQuotation reports whether the guard in cell could also be an opening quote, as in '-ism' or '@ada'.
func MayBeQuotation(cell string) bool {
	return IsGuarded(cell) && closingQuote.MatchString(Unguard(cell))
}

// GuardJSON is like Guard, for a compact JSON array or object, which an apostrophe would change or break. The
// result is JSON with the same value. Signs in strings are escaped. A negative number is a formula only if a
// bracket follows it, so a line break is inserted between them.
func GuardJSON(text string) string {
	var out strings.Builder
	copied, scanned, inString := 0, 0, false
	find(text, func(sign int, _ []int) {
		for ; scanned < sign; scanned++ {
			switch text[scanned] {
			case '\\':
				scanned++
			case '"':
				inString = !inString
			}
		}
		if inString {
			r, size := utf8.DecodeRuneInString(text[sign:])
			out.WriteString(text[copied:sign] + escape(r))
			copied = sign + size
			return
		}
		if rest := strings.TrimLeft(text[sign:], "+-.0123456789eE"); strings.HasPrefix(rest, "]") {
			end := len(text) - len(rest)
			out.WriteString(text[copied:end] + "\n")
			copied = end
		}
	})
	return out.String() + text[copied:]
}

func escape(r rune) string { return fmt.Sprintf(`\u%04x`, r) }

// unescaper reverses the escaping done by GuardJSON.
var unescaper = func() *strings.Replacer {
	pairs := []string{"\n", "", `\\`, `\\`}
	for _, r := range signs {
		pairs = append(pairs, escape(r), string(r))
	}
	return strings.NewReplacer(pairs...)
}()

// UnguardJSON reverses GuardJSON. Any cell that GuardJSON could not have produced is returned unchanged, so
// it is safe to use on any file.
func UnguardJSON(cell []byte) []byte {
	if len(cell) == 0 || cell[0] != '[' && cell[0] != '{' || !slices.Contains(cell, '\n') && !slices.Contains(cell, '\\') {
		return cell
	}
	if text := unescaper.Replace(string(cell)); GuardJSON(text) == string(cell) && json.Valid(cell) {
		return []byte(text)
	}
	return cell
}
