package text

import (
	"bytes"
	"html"
	"slices"
	"strings"
	"unicode/utf8"
)

// This file extracts the visible text from strings that contain HTML. It is part of analyzer version 3, and
// must not change. The HTML standard has declared its entity table final, so it is safe to decode entities
// with package html.
//
// An HTML parser would not work, because most strings are not HTML and it would treat "List<String>" and
// "a<b" as tags.

// joiner replaces an inline tag between two letters. Like a hyphen, it causes the parts to be indexed both
// separately and joined: "<b>W</b>ool" renders as one word, but "<span>soft</span><span>warm</span>" may
// render as two, depending on the style sheet.
const joiner = "\u200c"

// Common HTML elements. Inline elements do not break the line.
var (
	inlineElements = strings.Split("a abbr b bdi bdo big cite code del dfn em font i ins kbd mark q s samp small span strike strong sub sup "+
		"time tt u var wbr", " ")
	blockElements = strings.Split("article aside blockquote body br caption center col dd details div dl dt figcaption figure footer h1 h2 h3 "+
		"h4 h5 h6 head header hr html iframe img input li link meta ol p pre section source summary table tbody td th thead tr ul video", " ")
	// wordElements lists elements whose names are also ordinary words. In text without end tags, such a tag
	// is probably being discussed, as in "The <table> Element".
	wordElements = strings.Split("article aside body caption cite code details figure footer head header html iframe input link mark meta "+
		"section source span summary table time video", " ")
	// titleElements lists the block elements that may be used to style a title.
	titleElements = strings.Split("br h1 h2 h3 h4 h5 h6 p", " ")
	// hiddenElements have content that is not displayed.
	hiddenElements = []string{"script", "style"}
)

// Origins maps each byte of visible text to the byte range in the stored text that it came from. It is nil if
// the offsets are identical.
type Origins [][2]int32

// Of maps the visible range [start, end) to ranges in the stored text, excluding any tags within it.
func (o Origins) Of(start, end int) (ranges [][2]int) {
	if o == nil {
		return [][2]int{{start, end}}
	}

	for _, from := range o[start:end] {
		switch last := len(ranges) - 1; {
		case from[0] == from[1]: // This byte is a placeholder for a tag.
		case last >= 0 && int(from[0]) <= ranges[last][1]:
			ranges[last][1] = int(from[1])
		default:
			ranges = append(ranges, [2]int{int(from[0]), int(from[1])})
		}
	}
	return ranges
}

// Visible strips the tags from s and decodes its entities, in linear time.
func Visible(s string) string {
	visible, _ := Reading{}.Visible(s)
	return visible
}

// Reading holds the options for extracting visible text.
type Reading struct {
	// Title marks the text as a title, in which only styling tags are stripped. Other tags are its subject,
	// as in "Understanding <div> and </div>".
	Title bool
	// Traces requests Origins, for callers that need to locate words in the stored text.
	Traces bool
}

// Visible is like the Visible function, but uses the options in how.
func (how Reading) Visible(s string) (string, Origins) {
	if strings.IndexByte(s, '<') < 0 && strings.IndexByte(s, '&') < 0 {
		return s, nil
	}
	r := markupReader{source: s, Reading: how}
	r.run()

	// Product feeds often escape all of their HTML.
	if !r.hasTags && r.hasEscapedTags {
		r = markupReader{source: string(r.visible), Reading: how, earlier: r.origins}
		r.run()
	}

	if how.Title && len(bytes.Trim(r.visible, " \n")) == 0 {
		r = markupReader{source: s, Reading: how, keepsTags: true}
		r.run()
	}
	return string(r.visible), r.origins
}

// WithoutEntities decodes the entities in s, but keeps its tags.
func WithoutEntities(s string) string {
	if strings.IndexByte(s, '&') < 0 {
		return s
	}
	r := markupReader{source: s, keepsTags: true}
	r.run()
	return string(r.visible)
}

// markupReader extracts the visible text from a string in a single pass.
type markupReader struct {
	source    string
	keepsTags bool
	Reading
	earlier Origins // origins of source, if it came from an earlier pass

	visible        []byte
	origins        Origins
	hasTags        bool
	hasEscapedTags bool
	afterInline    bool // the last thing read was an inline tag
}

func (r *markupReader) run() {
	s := r.source
	r.visible = make([]byte, 0, len(s))
	hasEndTags, lastCommentEnd := strings.Contains(s, "</"), strings.LastIndex(s, "-->")

	for at := 0; at < len(s); {
		plain := strings.IndexAny(s[at:], "<&")
		if plain < 0 {
			plain = len(s) - at
		}
		if plain > 0 {
			r.show(s[at:at+plain], at, at+plain)
			at += plain
			continue
		}

		if characters, n := entityAt(s[at:]); n > 0 {
			r.hasEscapedTags = r.hasEscapedTags || characters == "<"
			r.show(characters, at, at+n)
			at += n
		} else if strings.HasPrefix(s[at:], "<!--") && !r.hidesComment(at <= lastCommentEnd) {
			// Check this before calling tagAt, which would scan the rest of the text for every unterminated
			// comment.
			r.show(s[at:at+1], at, at+1)
			at++
		} else if name, n := tagAt(s[at:], hasEndTags); n > 0 && r.isMarkup(at, at+n, name) {
			r.hide(name)
			at += n + hiddenContent(s[at:at+n], name, s[at+n:])
		} else {
			r.show(s[at:at+1], at, at+1)
			at++
		}
	}
}

// hidesComment reports whether a comment should be stripped. An unterminated comment is stripped only in
// markup, which an export may have truncated.
func (r *markupReader) hidesComment(ends bool) bool {
	return !r.keepsTags && !r.Title && (ends || r.hasTags)
}

// isMarkup reports whether the tag or comment at source[from:to] should be stripped.
func (r *markupReader) isMarkup(from, to int, name string) bool {
	if r.keepsTags || !r.Title {
		return !r.keepsTags
	}
	if name != "" && strings.Contains(r.source[from:to], "=") {
		return true
	}

	// A styling tag is adjacent to the words that it styles.
	standsAlone := (from == 0 || r.source[from-1] == ' ') && (to == len(r.source) || r.source[to] == ' ')
	return !standsAlone && (slices.Contains(inlineElements, name) || slices.Contains(titleElements, name))
}

// show appends characters to the visible text, with source[from:to] as their origin.
func (r *markupReader) show(characters string, from, to int) {
	if r.afterInline && len(r.visible) > 0 {
		_, size := utf8.DecodeLastRune(r.visible)
		before, _ := roleAt(string(r.visible[len(r.visible)-size:]))
		if after, _ := roleAt(characters); before == letter && after == letter {
			r.standIn(joiner)
		}
	}
	r.afterInline = false
	r.visible = append(r.visible, characters...)
	if !r.Traces {
		return
	}

	isCopy := characters == r.source[from:to]
	for i := range len(characters) {
		origin := [2]int32{int32(from), int32(to)}
		if isCopy {
			origin = [2]int32{int32(from + i), int32(from + i + 1)}
		}
		if r.earlier != nil {
			origin = [2]int32{r.earlier[origin[0]][0], r.earlier[origin[1]-1][1]}
		}
		r.origins = append(r.origins, origin)
	}
}

// hide skips a tag of the named element.
func (r *markupReader) hide(name string) {
	r.hasTags = true
	r.afterInline = slices.Contains(inlineElements, name)
	if !r.afterInline {
		r.standIn("\n")
	}
}

// standIn appends placeholder characters that have no origin in the source.
func (r *markupReader) standIn(characters string) {
	r.visible = append(r.visible, characters...)
	if r.Traces {
		r.origins = append(r.origins, make(Origins, len(characters))...)
	}
}

// entityAt decodes the entity at the start of s. length is 0 if there is none.
func entityAt(s string) (characters string, length int) {
	const longestEntity, escapedAmpersand, space = 34, "&amp;", "&nbsp"
	if s[0] != '&' {
		return "", 0
	}
	// Handle double-escaped entities such as "&amp;bull;".
	if rest, twice := strings.CutPrefix(s, escapedAmpersand); twice && !strings.HasPrefix(rest, escapedAmpersand[1:]) {
		if characters, n := entityAt("&" + rest[:min(len(rest), longestEntity)]); n > 0 {
			return characters, len(escapedAmpersand) + n - 1
		}
	}

	end := 1
	for end < min(len(s), longestEntity) && (isASCIILetter(s[end]) || end == 1 && s[end] == '#') {
		end++
	}
	switch {
	case end < len(s) && s[end] == ';':
		end++
	case s[:end] != space: // Other entities without their semicolon are more likely text, as in "this&not that".
		return "", 0
	}

	// UnescapeString also decodes a known prefix of an unknown name. A leftover semicolon reveals such a
	// partial match.
	characters = html.UnescapeString(s[:end])
	if characters == s[:end] || len(characters) > 1 && strings.HasSuffix(characters, ";") {
		return "", 0
	}
	return characters, end
}

// tagAt returns the lower-case element name and length of the tag or comment at the start of s. length is 0
// if there is none. hasEndTags means that the text is known to be markup. Otherwise a tag needs a known name
// or attributes with values.
func tagAt(s string, hasEndTags bool) (name string, length int) {
	if strings.HasPrefix(s, "<!--") {
		if end := strings.Index(s, "-->"); end >= 0 {
			return "", end + len("-->")
		}
		return "", len(s)
	}
	if len(s) < 3 || s[0] != '<' {
		return "", 0
	}

	start := 1
	if strings.IndexByte("/!?", s[1]) >= 0 {
		start++
	}
	end := start
	for end < len(s) && (isASCIILetter(s[end]) || s[end] == '-' || s[end] == ':') {
		end++
	}
	if end == start || !isASCIILetter(s[start]) || isDigit(s[start]) || end < len(s) && strings.IndexByte(" \t\r\n/>", s[end]) < 0 {
		return "", 0
	}

	name = Fold(s[start:end])
	attributes, isClosed := attributesAt(s[end:])
	isKnown := slices.Contains(inlineElements, name) || slices.Contains(blockElements, name)
	hasValues, isBare := strings.Contains(attributes, `="`) || strings.Contains(attributes, "='"), strings.Trim(attributes, " /") == ""
	length = end + len(attributes)
	switch {
	case isBare && !hasEndTags && slices.Contains(wordElements, name):
	case isClosed && (hasEndTags || hasValues || isKnown && (isBare || strings.Contains(attributes, "="))):
		return name, length + 1
	case length == len(s) && isKnown && hasValues: // The text was truncated inside the tag.
		return name, length
	}
	return "", 0
}

// attributesAt returns the text before the ">" that closes a tag. It gives up at the next "<", which keeps
// the overall scan linear.
func attributesAt(s string) (attributes string, isClosed bool) {
	if next := strings.IndexByte(s, '<'); next >= 0 {
		s = s[:next]
	}

	var quote byte
	for i := range len(s) {
		switch c := s[i]; {
		case c == quote:
			quote = 0
		case quote != 0:
		case c == '>':
			return s[:i], true
		case (c == '"' || c == '\'') && i > 0 && s[i-1] == '=':
			quote = c
		}
	}
	attributes, _, isClosed = strings.Cut(s, ">") // A quote was not closed.
	return attributes, isClosed
}

// hiddenContent returns the length of the script or style sheet at the start of rest, the text after tag, or
// 0 if tag does not open one.
func hiddenContent(tag, name, rest string) int {
	if !slices.Contains(hiddenElements, name) || tag[1] == '/' || strings.HasSuffix(tag, "/>") {
		return 0
	}
	for at := 0; ; at += len("</") {
		next := strings.Index(rest[at:], "</")
		if next < 0 {
			return len(rest)
		}
		at += next
		if after := rest[at+len("</"):]; isWord(after[:min(len(after), len(name))], name) {
			return at
		}
	}
}

// isWord reports whether s equals the lower-case ASCII word, ignoring case.
func isWord(s, word string) bool { return len(s) == len(word) && isASCII(s) && Fold(s) == word }
