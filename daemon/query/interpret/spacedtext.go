package interpret

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// This file searches a string for the parts of a spacing. A regular expression would be a hundred times
// slower, because it cannot skip ahead to occurrences of the first part.

// maxUnitLetters is the maximum length of a unit before a multiplication sign.
const maxUnitLetters = 6

// isIn reports whether the lower-case string s contains the parts in order, and not inside a longer word or
// number. For example, 2 does not match in "1/2" or "1.2".
func (w spacing) isIn(s string) bool {
	first := w.before + w.parts[0]
	for at := 0; ; at++ {
		next := strings.Index(s[at:], first)
		if next < 0 {
			return false
		}
		at += next

		if w.goesOn(s[at+len(first):], 1) && endsWord(s[:at]) {
			return true
		}
	}
}

// goesOn reports whether s starts with w.parts[i:], after any separators.
func (w spacing) goesOn(s string, i int) bool {
	if i == len(w.parts) {
		rest, ok := strings.CutPrefix(s, w.after)
		return w.open || ok && beginsWord(rest)
	}
	if w.isTimes(i) {
		return w.goesOnWithUnit(skipSpaces(s), i)
	}

	for !w.isTimes(i-1) && s != "" && (isSpace(s[0]) || s[0] == '.' || s[0] == '-') {
		s = s[1:]
	}
	rest, ok := strings.CutPrefix(s, w.parts[i])
	return ok && w.goesOn(rest, i+1)
}

// goesOnWithUnit implements goesOn for a multiplication sign, which may be preceded by a unit.
func (w spacing) goesOnWithUnit(s string, i int) bool {
	if w.goesOnWithSign(s, i) {
		return true
	}
	if mark, size := utf8.DecodeRuneInString(s); strings.ContainsRune(`"'′″`, mark) {
		return w.goesOnWithSign(s[size:], i)
	}

	// The sign is a letter too, so the unit may end after any of them.
	for range maxUnitLetters {
		letter, size := utf8.DecodeRuneInString(s)
		if !unicode.IsLetter(letter) {
			break
		}
		s = s[size:]
		if w.goesOnWithSign(strings.TrimPrefix(s, "."), i) {
			return true
		}
	}
	return false
}

// goesOnWithSign is goesOnWithUnit for the text after the unit.
func (w spacing) goesOnWithSign(s string, i int) bool {
	s = skipSpaces(s)
	sign, size := utf8.DecodeRuneInString(s)
	return strings.ContainsRune("x×*", sign) && w.goesOn(skipSpaces(s[size:]), i+1)
}

// endsWord reports whether s ends with a word boundary.
func endsWord(s string) bool {
	last, size := utf8.DecodeLastRuneInString(s)
	beyond, _ := utf8.DecodeLastRuneInString(s[:len(s)-size])
	return isBoundary(last, beyond)
}

// beginsWord reports whether s starts with a word boundary.
func beginsWord(s string) bool {
	first, size := utf8.DecodeRuneInString(s)
	beyond, _ := utf8.DecodeRuneInString(s[size:])
	return isBoundary(first, beyond)
}

// isBoundary reports whether next, the character adjacent to a word, is a word boundary. beyond is the
// character after that. Either is utf8.RuneError past the end of the text.
func isBoundary(next, beyond rune) bool {
	if next == '.' || next == '/' {
		return !isDigit(beyond)
	}
	return !unicode.IsLetter(next) && !isDigit(next)
}

func isDigit(r rune) bool { return r >= '0' && r <= '9' }

func isSpace(b byte) bool { return b == ' ' || b == '\t' || b == '\n' || b == '\f' || b == '\r' }

func skipSpaces(s string) string {
	for s != "" && isSpace(s[0]) {
		s = s[1:]
	}
	return s
}
