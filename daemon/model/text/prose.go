package text

import (
	"slices"
	"strings"
)

// This file extracts the visible text from strings that may be HTML, Markdown or plain text. It is part of
// analyzer version 4, and must not change.
//
// Items do not declare their format. Indexing a tag name by mistake does little harm, whereas losing a
// paragraph does a lot. Each rule therefore strips only complete, well-formed markup, and treats anything
// else as text.

// Seen is the visible text of a string.
type Seen struct {
	Text    string
	Origins Origins

	code [][2]int // the ranges of Text that are code, in order
}

// Prose strips the tags from s and decodes its entities, in linear time. Markdown and BBCode code is kept
// verbatim, except for entities that encode a letter within a word.
func (how Reading) Prose(s string) Seen {
	has := func(c byte) bool { return strings.IndexByte(s, c) >= 0 }
	mayHaveLinksInCode := (has('`') || has('\n') || strings.Contains(s, "[/")) && mayHaveLinks(s)
	if !has('<') && !has('&') && !mayHaveLinksInCode {
		return Seen{Text: s}
	}
	r := readProse(markupReader{source: s, Reading: how})

	// Product feeds often escape all of their HTML.
	if !r.hasTags && r.hasEscapedTags && len(r.code) == 0 && isLaidOut(string(r.visible)) {
		r = readProse(markupReader{source: string(r.visible), Reading: how, earlier: r.origins})
	}

	visible := string(r.visible)
	if how.Title && strings.Trim(visible, " \n") == "" {
		whole := markupReader{source: s, Reading: how, keepsTags: true}
		whole.run()
		return Seen{Text: string(whole.visible), Origins: whole.origins}
	}
	return Seen{Text: visible, Origins: r.origins, code: r.code}
}

// layoutTags are common in formatted descriptions, but rare in articles about HTML.
var layoutTags = []string{"<br", "<BR", "</p>", "</li>", "</b>", "</strong>", "</span>"}

// isLaidOut reports whether the tags revealed by unescaping are real markup, rather than examples in an
// article about HTML.
func isLaidOut(unescaped string) bool {
	isElement := strings.HasPrefix(strings.TrimLeft(unescaped, spaces), "<") && strings.Contains(unescaped, "</")
	return isElement || slices.ContainsFunc(layoutTags, func(tag string) bool { return strings.Contains(unescaped, tag) })
}

// spaces lists the whitespace characters in HTML and Markdown.
const spaces = " \t\r\n"

// proseReader makes one pass over a string. Its read methods take an offset in the source and return the
// offset after what they consumed.
type proseReader struct {
	markupReader
	code [][2]int

	elements    map[string]element // elements with an end tag, by tag.key; nil until a tag is read
	depth       int                // how many elements are open
	tagEnd      int                // offset after the last stripped tag
	codeElement string             // key of the open <code> or <pre> element, if any
	codeStart   int                // where its content starts in the visible text

	lacksForumEnd bool // the remaining text has no forumCodeEnd, so do not search again
}

func readProse(from markupReader) *proseReader {
	r := &proseReader{markupReader: from, tagEnd: -1}
	s := r.source
	r.visible = make([]byte, 0, len(s))

	for at := r.readBlock(0); at < len(s); {
		switch s[at] {
		case '\n':
			at = r.readBlock(r.keep(at, at+1))
		case '`':
			at = r.readBackticks(at)
		case '[':
			at = r.readForumCode(at)
		case '&':
			at = r.readEntity(at)
		case '<':
			at = r.readBracket(at)
		default:
			at = r.keep(at, endOfPlain(s, at))
		}
	}
	r.endCodeElement()
	return r
}

// endOfPlain returns the first offset, starting from at, where markup may begin.
func endOfPlain(s string, at int) int {
	for ; at < len(s); at++ {
		if c := s[at]; c == '<' || c == '&' || c == '`' || c == '\n' || c == '[' {
			break
		}
	}
	return at
}

// keep copies source[from:to] to the visible text and returns to.
func (r *proseReader) keep(from, to int) int {
	if from < to {
		r.show(r.source[from:to], from, to)
	}
	return to
}

func (r *proseReader) readEntity(at int) int {
	characters, n := entityAt(r.source[at:])
	if n == 0 || r.byteAt(at-1) == '\\' {
		return r.keep(at, at+1)
	}

	// "&amp;copy;" is normally double-escaped, but in code it is an example of how to write the entity.
	const ampersand = "&amp;"
	if r.codeElement != "" && strings.HasPrefix(r.source[at:], ampersand) {
		characters, n = "&", len(ampersand)
	}
	r.hasEscapedTags = r.hasEscapedTags || characters == "<"
	r.show(characters, at, at+n)
	return at + n
}

// readBracket handles a "<". It consumes a tag and any hidden content, a comment, or just the literal
// character.
func (r *proseReader) readBracket(at int) int {
	rest := r.source[at:]
	if before := r.byteAt(at - 1); before == '\\' {
		return r.keep(at, at+1)
	}
	if n := declarationAt(rest); n > 0 && !r.Title {
		// Prose that mentions "<!--" must not be stripped up to a "-->" several paragraphs later, which may
		// just be an arrow.
		isSubject := r.isInSentence(at, at+len("<!--")) && hasBlankLine(rest[:n])
		if isSubject {
			return r.keep(at, at+1)
		}

		r.hide("")
		r.tagEnd = at + n
		return r.tagEnd
	}

	t, isTag := parseTag(rest)
	if !isTag {
		return r.keep(at, at+1)
	}
	if r.elements == nil {
		r.elements = endedElements(r.source)
	}
	if !r.isMarkupTag(t, at) {
		return r.keep(at, at+1)
	}

	r.hide(t.name)
	r.follow(t, at)
	r.tagEnd = at + t.length + r.scriptAfter(t, at)
	return r.tagEnd
}

func hasBlankLine(s string) bool {
	return strings.Contains(s, "\n\n") || strings.Contains(s, "\n\r\n")
}

// follow updates the set of open elements after t has been stripped.
func (r *proseReader) follow(t tag, at int) {
	e := r.elements[t.key]
	switch {
	case t.isEnd && e.open > 0:
		e.open--
		r.depth = max(r.depth-1, 0)
		if t.key == r.codeElement {
			r.endCodeElement()
		}
	case !t.isEnd && !t.isEmpty && e.lastEnd > at:
		e.open++
		r.depth++
		if r.codeElement == "" && (t.name == "code" || t.name == "pre") {
			r.codeElement = t.key
			r.codeStart = len(r.visible)
		}
	default:
		return
	}
	r.elements[t.key] = e
}

func (r *proseReader) endCodeElement() {
	if r.codeElement != "" {
		r.code = append(r.code, [2]int{r.codeStart, len(r.visible)})
		r.codeElement = ""
	}
}

// byteAt returns a byte of the source, or a line ending if at is out of range.
func (r *proseReader) byteAt(at int) byte {
	if at < 0 || at >= len(r.source) {
		return '\n'
	}
	return r.source[at]
}

// declarationAt returns the length of the comment or declaration, such as a doctype, at the start of s. It
// returns 0 if there is none or it is unterminated.
func declarationAt(s string) int {
	const commentStart, commentEnd, dataStart = "<!--", "-->", "<![CDATA["
	if len(s) < 2 || s[1] != '!' && s[1] != '?' {
		return 0
	}
	if strings.HasPrefix(s, dataStart) {
		return len(dataStart)
	}

	if strings.HasPrefix(s, commentStart) {
		// A terminator after the next comment start belongs to that comment. Stopping there also keeps the
		// scan linear.
		own, _, _ := strings.Cut(s[len("<!"):], commentStart)
		content, _, isClosed := strings.Cut(own, commentEnd)
		if !isClosed || endsInCode(content) {
			return 0
		}
		return len("<!") + len(content) + len(commentEnd)
	}

	own, _, _ := strings.Cut(s[1:], "<")
	content, _, isClosed := strings.Cut(own, ">")
	begins := func(start string) bool { return isWord(content[:min(len(content), len(start))], start) }
	isKnown := slices.ContainsFunc([]string{"!doctype ", "?xml", "![if ", "![endif]"}, begins)
	if !isClosed || !isKnown || strings.Count(content, "\n") > 1 {
		return 0
	}
	return len("<") + len(content) + len(">")
}

// scriptAfter returns the length of the script or style sheet that t opens, or 0 if it does not open one.
func (r *proseReader) scriptAfter(t tag, at int) int {
	isClosed := !t.isEnd && !t.isEmpty && r.elements[t.key].lastEnd > at
	if !isClosed || !slices.Contains(hiddenElements, t.name) || r.Title || r.isInSentence(at, at+t.length) {
		return 0
	}

	rest := r.source[at+t.length:]
	end := nextTagOf(t.name, rest)
	if !strings.HasPrefix(rest[end:], "</") { // The end tag belongs to a later script.
		return 0
	}

	content := rest[:end]
	isSentence := strings.HasPrefix(content, " ") && !strings.ContainsAny(content, "{=(")
	if isSentence || endsInCode(content) {
		return 0
	}
	return end
}

// nextTagOf returns the offset of the named element's first start or end tag in s, or len(s).
func nextTagOf(name, s string) int {
	for at := 0; ; at++ {
		next := strings.IndexByte(s[at:], '<')
		if next < 0 {
			return len(s)
		}
		at += next

		after := strings.TrimPrefix(s[at+1:], "/")
		if isWord(after[:min(len(after), len(name))], name) {
			return at
		}
	}
}
