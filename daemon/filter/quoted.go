package filter

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// The escapes of JSON that have one character after the backslash, and what they stand for.
const (
	escapeLetters = `"\/bfnrt`
	escapedBytes  = "\"\\/\b\f\n\r\t"
)

// quotedText reads a text in double quotes and the spaces after it. Its escapes are those of JSON. Control characters need none.
func (p *parser) quotedText() (string, error) {
	start := p.at
	var b strings.Builder
	for p.at++; p.at < len(p.s) && p.s[p.at] != '"'; {
		if p.s[p.at] != '\\' || p.at+1 == len(p.s) {
			b.WriteByte(p.s[p.at])
			p.at++
			continue
		}

		r, err := p.escape()
		if err != nil {
			return "", err
		}
		b.WriteRune(r)
	}

	if !p.take(`"`) {
		return "", &Error{start, "a quote that does not end", `close it, and write \" for a quote within quotes`}
	}
	return b.String(), nil
}

// escape reads a backslash and what belongs to it. REQUIRES: a byte follows.
func (p *parser) escape() (rune, error) {
	start := p.at
	if i := strings.IndexByte(escapeLetters, p.s[start+1]); i >= 0 {
		p.at += len(`\n`)
		return rune(escapedBytes[i]), nil
	}

	r, ok := p.codeUnit()
	if !ok {
		letter, _ := utf8.DecodeRuneInString(p.s[start+1:])
		return 0, &Error{start, fmt.Sprintf("a backslash before %q is no escape", letter),
			`write \\ for a backslash; the escapes are those of JSON, such as \", \n and \u00fc`}
	}
	if !utf16.IsSurrogate(r) {
		return r, nil
	}

	second, _ := p.codeUnit()
	r = utf16.DecodeRune(r, second)
	if r == utf8.RuneError {
		return 0, &Error{start, p.s[start:start+len(`\u0000`)] + " is half of a character", `write both halves, as in \ud83d\ude00`}
	}
	return r, nil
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
