package text

import (
	"slices"
	"strings"
)

// This file distinguishes tags from other text in angle brackets, such as "List<String>", "<your-token>" and
// "a<b and c>d". It is part of analyzer version 4, and must not change.

var (
	// breakElements need no end tag, and are seldom the subject of a text.
	breakElements = strings.Split("br hr li p wbr", " ")
	// flagAttributes have no value.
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
	isEmpty bool // It ends in "/>".
	isCut   bool // The text ends within it.

	values, quoted int  // number of attributes with a value, and with a quoted value
	strays         int  // see maxStrays
	beginsWithWord bool // A stray word precedes all values.
	quotesBracket  bool // A value has a closing bracket.
}

func (t *tag) isKnown() bool {
	return slices.Contains(inlineElements, t.name) || slices.Contains(blockElements, t.name) || slices.Contains(hiddenElements, t.name)
}

// element tracks all occurrences of one element name.
type element struct {
	lastEnd int // offset of the last end tag
	open    int
}

// endedElements returns the elements of which s has an end tag.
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

// nameAt returns the name of an element at the beginning of s, which may be empty.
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

// parseTag reads the tag at the beginning of s. It gives up at the next opening bracket, so no byte is read twice.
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
		case strings.Count(gap, "\n") > 1: // A paragraph ends.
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
		if isOpen { // What follows the quote may be prose.
			t.length = len("<") + len(own) - len(rest)
			t.isCut = true
			return t, !hasNext
		}
	}
	return t, false
}

// readAttribute counts the attribute at the beginning of s, and returns what follows it. If its quote is not closed and no bracket follows,
// it returns what follows the quote, and true.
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

// readQuoted is readAttribute for a value that follows its opening quote.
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

// quoteAt returns the quote that opens a value at the beginning of s, which may be empty. Exports sometimes leave their own escapes in.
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

// lengthBefore returns how many bytes of s precede the first of some characters.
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
	case r.byteAt(at-1) == '`' && r.byteAt(end) == '`': // A stray backtick before it has kept it out of its code.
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

// opensContent reports whether a start tag without values and without an end tag is markup, as in HTML that an export has cut off.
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

// stylesTitle is isMarkupTag for a title, which may be about HTML.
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

// isInSentence reports whether a range of the source takes the place of a word, as in "Paste the <script> tag".
func (r *proseReader) isInSentence(from, to int) bool {
	before := r.byteAt(from - 2)
	followsWord := r.byteAt(from-1) == ' ' && (isASCIILetter(before) || before == ',' || before >= 0x80)
	return followsWord && strings.IndexByte(" ,.;:)-", r.byteAt(to)) >= 0
}
