package filter

import (
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// JSON's single-character escapes and their meanings.
const (
	escapeLetters = `"\/bfnrt`
	escapedBytes  = "\"\\/\b\f\n\r\t"
)

// quotedText reads a double-quoted string and any spaces after it. Unlike JSON, it allows unescaped control
// characters.
func (p *parser) quotedText() (string, error) {
	start := p.at
	var b strings.Builder
	for p.at++; p.at < len(p.s) && p.s[p.at] != '"'; {
		if p.s[p.at] != '\\' || p.at+1 == len(p.s) {
			b.WriteByte(p.s[p.at])
			p.at++
			continue
		}
		b.WriteRune(p.escape())
	}

	if !p.take(`"`) {
		return "", &Error{start, "unclosed quote", `close it, and write \" for a quote within quotes`}
	}
	return b.String(), nil
}

// escape reads a backslash escape. Anything that is not a JSON escape yields the character after the
// backslash, so clients can safely escape whatever might be an operator. REQUIRES: a byte follows.
func (p *parser) escape() rune {
	start := p.at
	if i := strings.IndexByte(escapeLetters, p.s[start+1]); i >= 0 {
		p.at += len(`\n`)
		return rune(escapedBytes[i])
	}
	if r, ok := p.codePoint(); ok {
		return r
	}

	r, size := utf8.DecodeRuneInString(p.s[start+1:])
	p.at = start + 1 + size
	return r
}

// codePoint reads a \u escape, or two that form a UTF-16 surrogate pair. It may consume input even when it
// returns false.
func (p *parser) codePoint() (rune, bool) {
	first, ok := p.codeUnit()
	if !ok || !utf16.IsSurrogate(first) {
		return first, ok
	}

	second, _ := p.codeUnit()
	r := utf16.DecodeRune(first, second)
	return r, r != utf8.RuneError
}

// codeUnit reads an escape such as \u00fc, if one is next.
func (p *parser) codeUnit() (rune, bool) {
	end := p.at + len(`\u0000`)
	if end > len(p.s) || !p.sees(`\u`) {
		return 0, false
	}
	unit, err := strconv.ParseUint(p.s[p.at+len(`\u`):end], 16, 16)
	if err != nil {
		return 0, false
	}
	p.at = end
	return rune(unit), true
}
