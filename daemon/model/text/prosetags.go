package text

import (
	"slices"
	"strings"
)

// This file distinguishes tags from other text in angle brackets, such as "List<String>", "<your-token>" and
// "a<b and c>d". It is part of analyzer version 4, and must not change.

var (
	// breakElements need no end tag and are rarely mentioned in prose.
	breakElements = strings.Split("br hr li p wbr", " ")
	// flagAttributes lists boolean attributes, which need no value.
	flagAttributes = strings.Split("allowfullscreen async autofocus autoplay checked controls crossorigin defer disabled download hidden "+
		"itemscope loop multiple muted noshade nowrap open playsinline readonly required reversed scoped selected setup", " ")
	// flagPrefixes are the prefixes of other attributes that need no value.
	flagPrefixes = []string{"aria-", "data-", "ng-", "v-"}
)

// maxStrays is the maximum number of non-attribute words in a tag, as in <font size="2" face=Times New
// Roman>.
const maxStrays = 2

// tag is a piece of text with the syntax of an HTML tag.
type tag struct {
	name   string // in lower case
	key    string // used to pair start and end tags
	length int

	isEnd   bool
	isEmpty bool // self-closing
	isCut   bool // truncated by the end of the text

	values, quoted int  // number of attributes with a value, and with a quoted value
	strays         int  // see maxStrays
	beginsWithWord bool // a stray word precedes the first value
	quotesBracket  bool // a quoted value contains ">"
}

func (t *tag) isKnown() bool {
	return slices.Contains(inlineElements, t.name) || slices.Contains(blockElements, t.name) || slices.Contains(hiddenElements, t.name)
}

// element tracks all occurrences of one element name.
type element struct {
	lastEnd int // offset of the last end tag
	open    int
}

// endedElements returns the elements that have an end tag in s.
func endedElements(s string) map[string]element {
	all := map[string]element{}
	for at := 0; ; at += len("</") {
		next := strings.Index(s[at:], "</")
		if next < 0 {
			return all
		}
		at += next

		if written := nameAt(s[at+len("</"):]); written != "" {
			_, key := namesOf(written)
			all[key] = element{lastEnd: at}
		}
	}
}

// nameAt returns the element name at the start of s, or "" if there is none.
func nameAt(s string) string {
	if s == "" || !isASCIILetter(s[0]) || isDigit(s[0]) {
		return ""
	}
	end := 1
	for end < len(s) && (isASCIILetter(s[end]) || s[end] == '-' || s[end] == ':') {
		end++
	}
	return s[:end]
}

// namesOf returns tag.name and tag.key. A mixed-case name is a type or component, so "<Link>" is distinct
// from "<link>".
func namesOf(written string) (name, key string) {
	name = lowerASCII(written)
	if name == written || !hasLowerCase(written) {
		return name, name
	}
	return name, written
}

// lowerASCII lower-cases the ASCII letters in s.
func lowerASCII(s string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'A' && r <= 'Z' {
			return r + ('a' - 'A')
		}
		return r
	}, s)
}

// parseTag parses the tag at the start of s. It gives up at the next "<", which keeps the overall scan
// linear.
func parseTag(s string) (t tag, ok bool) {
	own, _, hasNext := strings.Cut(s[1:], "<")
	rest, isEnd := strings.CutPrefix(own, "/")
	written := nameAt(rest)
	rest = rest[len(written):]
	if written == "" || rest != "" && strings.IndexByte(spaces+"/>", rest[0]) < 0 {
		return t, false
	}
	t.isEnd = isEnd
	t.name, t.key = namesOf(written)

	for t.strays <= maxStrays {
		next := strings.TrimLeft(rest, spaces+"/")
		gap := rest[:len(rest)-len(next)]
		t.length = len("<") + len(own) - len(next)
		switch {
		case strings.Count(gap, "\n") > 1: // A tag cannot span paragraphs.
			return t, false
		case next == "":
			t.isCut = true
			return t, !hasNext
		case next[0] == '>':
			t.length++
			t.isEmpty = strings.HasSuffix(gap, "/")
			return t, true
		}

		var isOpen bool
		rest, isOpen = t.readAttribute(next)
		if isOpen { // The text after an unclosed quote may be prose, so keep it.
			t.length = len("<") + len(own) - len(rest)
			t.isCut = true
			return t, !hasNext
		}
	}
	return t, false
}

// readAttribute counts the attribute at the start of s and returns the remaining text. If its quote is
// unclosed and no ">" follows on that line, isOpen is true and rest starts after the opening quote.
func (t *tag) readAttribute(s string) (rest string, isOpen bool) {
	name := s[:1+lengthBefore(s[1:], spaces+"=>/")]
	rest = s[len(name):]

	afterSign, hasSign := strings.CutPrefix(strings.TrimLeft(rest, " "), "=")
	value := strings.TrimLeft(afterSign, " ")
	quote := quoteAt(value)
	if hasSign && quote != "" {
		t.values++
		t.quoted++
		return t.readQuoted(value[len(quote):], quote)
	}
	if strings.HasPrefix(rest, "=") {
		t.values++
		return rest[lengthBefore(rest, spaces+">"):], false
	}

	if !isFlag(name) {
		t.strays++
		t.beginsWithWord = t.beginsWithWord || t.values == 0
	}
	return rest, false
}

// readQuoted reads a quoted value for readAttribute. s starts after the opening quote.
func (t *tag) readQuoted(s, quote string) (rest string, isOpen bool) {
	if value, rest, isClosed := strings.Cut(s, quote); isClosed {
		t.quotesBracket = t.quotesBracket || strings.Contains(value, ">")
		return rest, false
	}

	line := s[:lengthBefore(s, "\n")]
	if end := strings.IndexByte(line, '>'); end >= 0 {
		return s[end:], false
	}
	return s, true
}

// quoteAt returns the opening quote at the start of s, or "" if there is none. It also accepts the doubled
// and backslash-escaped quotes that exports sometimes leave behind.
func quoteAt(s string) string {
	isDoubled := len(s) > 2 && strings.HasPrefix(s, `""`) && strings.IndexByte(spaces+"/>", s[2]) < 0
	switch {
	case isDoubled, strings.HasPrefix(s, `\"`):
		return s[:2]
	case strings.HasPrefix(s, `"`), strings.HasPrefix(s, "'"):
		return s[:1]
	}
	return ""
}

func isFlag(name string) bool {
	return slices.ContainsFunc(flagAttributes, func(flag string) bool { return isWord(name, flag) }) ||
		slices.ContainsFunc(flagPrefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// lengthBefore is like strings.IndexAny, but returns len(s) if there is no match.
func lengthBefore(s, characters string) int {
	if at := strings.IndexAny(s, characters); at >= 0 {
		return at
	}
	return len(s)
}

// isMarkupTag reports whether t, at the given offset, should be stripped.
func (r *proseReader) isMarkupTag(t tag, at int) bool {
	e, end := r.elements[t.key], at+t.length
	isPaired := e.lastEnd > at
	switch {
	case r.byteAt(at-1) == '`' && r.byteAt(end) == '`': // Inline code that was missed because of an earlier stray backtick.
		return false
	case t.isCut:
		return !t.isEnd && t.isKnown() && t.quoted > 0 && t.strays == 0
	case t.strays > 0:
		return !t.isEnd && t.isKnown() && !t.beginsWithWord && !t.quotesBracket && (t.quoted > 0 || isPaired)
	case t.isEnd && e.open > 0:
		return true
	case r.Title:
		return r.stylesTitle(t, at, isPaired)
	case slices.Contains(breakElements, t.name):
		return true
	case t.isEnd:
		return t.isKnown() && strings.IndexByte(spaces+`("'`, r.byteAt(at-1)) < 0
	case t.values > 0:
		return isPaired || t.quoted > 0 || t.isKnown()
	case isPaired && slices.Contains(hiddenElements, t.name):
		return r.byteAt(end) == '<' || r.scriptAfter(t, at) > 0
	case isPaired:
		return true
	}
	return r.opensContent(t, at)
}

// opensContent reports whether t, a start tag with no attribute values and no end tag, is markup anyway, as
// in truncated HTML.
func (r *proseReader) opensContent(t tag, at int) bool {
	if !t.isKnown() || t.key != t.name || slices.Contains(hiddenElements, t.name) {
		return false
	}

	end := at + t.length
	if at == r.tagEnd || r.byteAt(end) == '<' {
		return true
	}
	hasOwnLine := r.byteAt(at-1) == '\n' && (r.byteAt(end) == '\n' || r.byteAt(end) == '\r')
	touchesWord := false
	if end < len(r.source) {
		next, _ := roleAt(r.source[end:])
		touchesWord = next == letter
	}
	return (hasOwnLine || touchesWord) && (r.hasTags || !slices.Contains(wordElements, t.name))
}

// stylesTitle reports whether t should be stripped from a title. The rules are stricter than for prose,
// because a title may be about HTML.
func (r *proseReader) stylesTitle(t tag, at int, isPaired bool) bool {
	isSpace := func(at int) bool { return strings.IndexByte(spaces, r.byteAt(at)) >= 0 }
	standsAlone := isSpace(at-1) && isSpace(at+t.length)
	if t.values > 0 {
		return isPaired || t.name == "img" || t.isKnown() && !standsAlone
	}

	styles := slices.Contains(inlineElements, t.name) || slices.Contains(titleElements, t.name)
	isComplete := isPaired || t.isEnd || t.name == "br" || r.opensContent(t, at)
	return styles && isComplete && !standsAlone
}

// isInSentence reports whether source[from:to] is used as a word in a sentence, as in "Paste the <script>
// tag".
func (r *proseReader) isInSentence(from, to int) bool {
	before := r.byteAt(from - 2)
	followsWord := r.byteAt(from-1) == ' ' && (isASCIILetter(before) || before == ',' || before >= 0x80)
	return followsWord && strings.IndexByte(" ,.;:)-", r.byteAt(to)) >= 0
}
