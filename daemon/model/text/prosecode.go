package text

import (
	"strings"
	"unicode/utf8"
)

// This file finds Markdown code, in which tags, entities and links are literal text. It is part of analyzer
// version 4, and must not change.

const (
	// minFence is the length of the shortest fence.
	minFence = 3
	// maxSpanTicks limits the backticks that can open an inline code span. The rest of a paragraph is scanned
	// unsuccessfully at most once per length.
	maxSpanTicks = 4
	// codeIndent is the indentation that marks an indented code block.
	codeIndent = "    "
)

// readBlock reads the code block that starts on the line at the given offset, if any.
func (r *proseReader) readBlock(at int) int {
	if r.codeElement != "" {
		return at
	}

	rest := r.source[at:]
	if n := fencedAt(rest); n > 0 {
		return r.keepCode(at, at+n)
	}
	if strings.HasPrefix(rest, "# ") || strings.HasPrefix(rest, "##") { // A Markdown heading is never inside an element.
		r.depth = 0
	}
	if n := r.indentedAt(at); n > 0 {
		return r.keepCode(at, at+n)
	}
	return at
}

// fenceIn splits the first line of s into a margin, a code fence of backticks or tildes, and an info string.
// All are empty if the line is not a fence.
func fenceIn(s string) (margin, fence, info string) {
	start := 0
	for start < len(s) && (isDigit(s[start]) || strings.IndexByte(" \t>-*+.", s[start]) >= 0) { // A block may be in a quotation or a list.
		start++
	}
	if start == len(s) || s[start] != '`' && s[start] != '~' {
		return "", "", ""
	}

	fence = s[start : start+runAt(s[start:])]
	info, _, _ = strings.Cut(s[start+len(fence):], "\n")
	isSpan := fence[0] == '`' && strings.Contains(info, "`")
	isOrnament := fence[0] == '~' && strings.ContainsAny(info, "<~")
	if len(fence) < minFence || isSpan || isOrnament {
		return "", "", ""
	}
	return s[:start], fence, info
}

// runAt returns the length of the run of identical bytes at the start of s.
func runAt(s string) (n int) {
	for n < len(s) && s[n] == s[0] {
		n++
	}
	return n
}

// fencedAt returns the length of the fenced block at the start of s, excluding its final line ending, or 0 if
// there is none. An unclosed block extends to the end of the text, which is then indexed verbatim.
func fencedAt(s string) int {
	margin, opening, _ := fenceIn(s)
	if opening == "" {
		return 0
	}

	for end := lengthOfLine(s); end < len(s); {
		indent, fence, info := fenceIn(s[end+1:])
		end += 1 + lengthOfLine(s[end+1:])

		isNested := len(indent) >= len(margin)+len(codeIndent)
		if strings.HasPrefix(fence, opening) && strings.Trim(info, spaces) == "" && !isNested {
			return end
		}
	}
	return len(s)
}

func lengthOfLine(s string) int {
	if end := strings.IndexByte(s, '\n'); end >= 0 {
		return end
	}
	return len(s)
}

func isIndented(line string) bool {
	return strings.HasPrefix(line, codeIndent) || strings.HasPrefix(line, "\t")
}

// indentedAt is like fencedAt, for an indented block at the given offset. HTML is indented too, so such a
// block counts as code only next to Markdown prose.
func (r *proseReader) indentedAt(at int) int {
	rest := r.source[at:]
	if r.depth > 0 || !isIndented(rest) {
		return 0
	}
	first := strings.TrimLeft(rest[:lengthOfLine(rest)], spaces)
	if first == "" || strings.HasPrefix(first, "- ") || strings.HasPrefix(first, "* ") { // This is a nested list item, not code.
		return 0
	}

	before := strings.TrimRight(r.source[:at], spaces)
	if before == "" {
		n := indentedLines(rest)
		after := strings.TrimLeft(rest[n:], spaces)
		if after == "" || after[0] == '<' {
			return 0
		}
		return n
	}

	followsBlankLine := strings.Count(r.source[len(before):at], "\n") > 1
	followsHeading := strings.HasPrefix(before[strings.LastIndexByte(before, '\n')+1:], "#")
	if len(before) == r.tagEnd || !followsBlankLine && !followsHeading {
		return 0
	}
	return indentedLines(rest)
}

// indentedLines returns the length of the indented lines at the start of s, including any blank lines between
// them.
func indentedLines(s string) (length int) {
	for at := 0; at < len(s); {
		line := s[at : at+lengthOfLine(s[at:])]
		isBlank := strings.Trim(line, spaces) == ""
		if !isBlank && !isIndented(line) {
			break
		}
		if !isBlank {
			length = at + len(line)
		}
		at += len(line) + 1
	}
	return length
}

// readBackticks reads an inline code span, or backticks that do not open one.
func (r *proseReader) readBackticks(at int) int {
	ticks := runAt(r.source[at:])
	isApostrophe := ticks == 1 && endsInLetter(r.source[:at])
	if r.codeElement != "" || ticks > maxSpanTicks || isApostrophe || r.byteAt(at-1) == '\\' && ticks == 1 {
		return r.keep(at, at+ticks)
	}

	n := spanAt(r.source[at:], ticks)
	if n == 0 {
		return r.keep(at, at+ticks)
	}
	return r.keepCode(at, at+n)
}

// forumCodeEnd closes a BBCode code block. It is matched case-insensitively.
const forumCodeEnd = "[/code]"

// readForumCode reads a BBCode [code] or [code=php] block, or just the bracket if there is none.
func (r *proseReader) readForumCode(at int) int {
	hasAt := func(at int, word string) bool { return isWord(r.source[at:min(at+len(word), len(r.source))], word) }
	opens := r.byteAt(at+1)|0x20 == 'c' && (hasAt(at, "[code]") || hasAt(at, "[code="))
	if !opens || r.codeElement != "" || r.lacksForumEnd {
		return r.keep(at, at+1)
	}

	for end := at + 1; ; end++ {
		next := strings.Index(r.source[end:], "[/")
		if next < 0 {
			r.lacksForumEnd = true
			return r.keep(at, at+1)
		}
		end += next
		if hasAt(end, forumCodeEnd) {
			return r.keepCode(at, end+len(forumCodeEnd))
		}
	}
}

func endsInLetter(s string) bool {
	_, size := utf8.DecodeLastRuneInString(s)
	if size == 0 {
		return false
	}
	kind, _ := roleAt(s[len(s)-size:])
	return kind == letter
}

// spanAt returns the length of the code span opened by ticks backticks at the start of s, or 0 if it is not
// closed within its paragraph.
func spanAt(s string, ticks int) int {
	for at := ticks; at < len(s); at++ {
		switch s[at] {
		case '`':
			n := runAt(s[at:])
			if n == ticks {
				return at + n
			}
			at += n - 1
		case '\n':
			next := strings.TrimLeft(s[at+1:], " \t\r")
			_, fence, _ := fenceIn(next)
			if strings.HasPrefix(next, "\n") || fence != "" && len(fence) != ticks {
				return 0
			}
		}
	}
	return 0
}

// keepCode is like keep, but marks the range as code. It still decodes entities that encode a letter within a
// word, in case the text is really HTML.
func (r *proseReader) keepCode(from, to int) int {
	start := len(r.visible)
	for at := from; at < to; at++ {
		if r.source[at] != '&' {
			continue
		}
		characters, n := entityAt(r.source[at:to])
		if n > 0 && endsInLetter(characters) && (isASCIILetter(r.byteAt(at-1)) || isASCIILetter(r.byteAt(at+n))) {
			r.keep(from, at)
			r.show(characters, at, at+n)
			from = at + n
			at = from - 1
		}
	}
	r.keep(from, to)

	r.code = append(r.code, [2]int{start, len(r.visible)})
	return to
}

// endsInCode reports whether the terminator after a comment's or script's content is inside Markdown code,
// and so does not close it.
func endsInCode(content string) bool {
	lastLine := content[strings.LastIndexByte(content, '\n')+1:]
	return strings.Count(lastLine, "`")%2 == 1 || strings.Count(content, "\n```")%2 == 1
}
