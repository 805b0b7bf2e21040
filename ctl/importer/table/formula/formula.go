// Package formula protects CSV cells against spreadsheet formula injection, and reverses that protection.
//
// A spreadsheet that expects a different delimiter ignores the quotes around a cell, so a cell can start
// after any delimiter or line break in the text. All functions run in linear time.
package formula

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

const (
	// signs start a formula. Some spreadsheets also accept their full-width forms.
	signs = "=+-@＝＋－＠"
	// dividers may end a cell or a row.
	dividers = ",;\t|\r\n\v\f\u0085\u2028\u2029"
)

// skipped reports whether a sign after r still counts as the start of a cell. Some spreadsheets skip spaces and quotes. An apostrophe
// counts too, so that text which has one already gets a second one, and Unguard can tell them apart.
func skipped(r rune) bool { return r == '"' || r == '\'' || unicode.In(r, unicode.Z, unicode.C) }

// find calls found for each sign that may begin a formula, with its offset and those at which its cell may begin.
func find(text string, found func(sign int, starts []int)) {
	starts := []int{0} // the possible starts of a cell that only skipped characters have followed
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

// unescaper removes what GuardJSON adds.
var unescaper = func() *strings.Replacer {
	pairs := []string{"\n", "", `\\`, `\\`}
	for _, r := range signs {
		pairs = append(pairs, escape(r), string(r))
	}
	return strings.NewReplacer(pairs...)
}()

// UnguardJSON reverses GuardJSON. It returns any other cell as it is, so it is safe for files of any origin.
func UnguardJSON(cell []byte) []byte {
	if len(cell) == 0 || cell[0] != '[' && cell[0] != '{' || !slices.Contains(cell, '\n') && !slices.Contains(cell, '\\') {
		return cell
	}
	if text := unescaper.Replace(string(cell)); GuardJSON(text) == string(cell) && json.Valid(cell) {
		return []byte(text)
	}
	return cell
}
