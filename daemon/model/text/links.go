package text

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// This file finds links in text. It is part of analyzer version 3, and must not change.

// linkedFiles lists the extensions of files that catalogues and articles commonly link to.
var linkedFiles = strings.Split("avif bmp gif htm html jpeg jpg mp3 mp4 pdf php png svg tif tiff webm webp", " ")

// IsLink reports whether s consists of one or more links and nothing else.
func IsLink(s string) bool {
	rest := WithoutLinks(s)
	for range tokens(rest) {
		return false
	}
	return rest != s
}

// WithoutLinks returns s with its links replaced by spaces, so that other words keep their offsets.
//
// A link has a scheme, starts with "www.", or is the path of an image or a page. A string that is a single
// absolute path is also a link. Host names, email addresses and file names are kept, because people search
// for them.
func WithoutLinks(s string) string {
	if strings.IndexByte(s, '/') < 0 && !strings.Contains(s, "ww.") && !strings.Contains(s, "WW.") {
		return s
	}

	var blanked []byte // nil until a link is found
	for at := 0; at < len(s); {
		field, separatorBytes := s[at:], 0
		if end := strings.IndexFunc(field, endsLinks); end >= 0 {
			_, separatorBytes = utf8.DecodeRuneInString(field[end:])
			field = field[:end]
		}

		var paths pathFinder
		for from, isWhole := 0, len(field) == len(s); from < len(field); isWhole = false {
			start, end := linkIn(field[from:], isWhole, &paths)
			if start == end {
				break
			}
			end = start + len(withoutNextWord(field[from+start:from+end]))

			if blanked == nil {
				blanked = []byte(s)
			}
			for i := start; i < end; i++ {
				blanked[at+from+i] = ' '
			}
			from += end
		}
		at += len(field) + separatorBytes
	}

	if blanked == nil {
		return s
	}
	return string(blanked)
}

// endsLinks reports whether r cannot be part of a link. That includes all non-ASCII spaces, punctuation and
// symbols.
func endsLinks(r rune) bool {
	if r < utf8.RuneSelf {
		return strings.ContainsRune(" \t\r\n\"<>|", r)
	}
	return role(r) == none
}

// linkIn returns the range of the first link in a space-delimited field, or an empty range. isWhole means
// that the field is the entire string.
func linkIn(field string, isWhole bool, paths *pathFinder) (start, end int) {
	if start, found := firstAddress(field); found {
		return start, endOfLink(field, start, paths)
	}
	if target := strings.Index(field, "]("); target >= 0 { // as in Markdown
		start = target + len("](")
		return start, endOfLink(field, start, paths)
	}

	// Any other link extends to the end of the field, which keeps the scan linear.
	link := strings.TrimLeft(field, "([")
	isRooted := isWhole && len(field) > 1 && field[0] == '/' && (field[1] == '/' || isASCIILetter(field[1]))
	isInline := strings.HasPrefix(link, "data:") && strings.Contains(link, "/")
	if isRooted || isInline || paths.isPathOfFile(link) {
		return len(field) - len(link), len(field)
	}
	return 0, 0
}

// firstAddress returns the start of the first link with a scheme or "www.". It stops at the first Markdown
// link.
func firstAddress(field string) (start int, found bool) {
	for i := range len(field) {
		rest := field[i:]
		switch {
		case strings.HasPrefix(rest, "]("):
			return 0, false
		case strings.HasPrefix(rest, "://"):
			for i > 0 && isASCIILetter(field[i-1]) {
				i--
			}
			return i, true
		case len(rest) > len("www.") && rest[3] == '.' && isWord(rest[:3], "www") && (i == 0 || !isASCIILetter(field[i-1])):
			return i, true
		}
	}
	return 0, false
}

// endOfLink returns the end offset of the link at field[start:]. A link extends to the end of the field,
// unless it is enclosed in brackets or other markup, or is followed by text in a script without spaces.
func endOfLink(field string, start int, paths *pathFinder) int {
	link := field[start:]
	isEnclosed := start > 0 && (field[start-1] == '(' || field[start-1] == '[')
	isFile := start == 0 && paths.endsInFile(link)
	hasBracket, hasSlash := false, false
	var before rune
	for i, r := range link {
		hasBracket = hasBracket || r == '['
		isMarkup := isEnclosed && r == ')' || r == ']' && !hasBracket || strings.HasPrefix(link[i:], "[/") || strings.HasPrefix(link[i:], "**")

		// A sentence in such a script can look like a path if it contains a slash and ends with a file name.
		hasSlash = hasSlash || r == '/'
		isFile = isFile && (hasSlash || !isIdeograph(r))

		// Paths can contain such scripts too, but only after a slash or other punctuation, or in a file name.
		followsWord := before < utf8.RuneSelf && (isASCIILetter(byte(before)) || '0' <= before && before <= '9')
		isProse := isIdeograph(r) && (start > 0 || followsWord && !isFile)
		if isMarkup || isProse {
			return start + i
		}
		before = r
	}
	return len(field)
}

func isIdeograph(r rune) bool { return r >= utf8.RuneSelf && role(r) == ideograph }

// hostEndings lists top-level domains that are rarely followed by another label.
var hostEndings = strings.Split("com edu gov info net org", " ")

// withoutNextWord removes a word that follows link without a space, as in "www.example.com.Durable nylon".
// Indexing the end of a link by mistake does less harm than losing a word. The result is never empty.
func withoutNextWord(link string) string {
	trimmed := strings.TrimRight(link, ".,;:!?)")
	before := strings.TrimRightFunc(trimmed, isPartOfWord)
	word := trimmed[len(before):]
	if len(word) < len("USB") || len(before) < 2 {
		return link
	}

	rest, separator := before[:len(before)-1], before[len(before)-1]
	hasHost := strings.Contains(strings.Replace(rest, "www.", "", 1), ".")
	if !hasHost || strings.Contains(rest, "?") { // A query string can contain any separator.
		return link
	}

	isOneOf := func(endings []string, s string) bool {
		return slices.ContainsFunc(endings, func(ending string) bool { return isWord(s, ending) })
	}
	isEnding := isOneOf(hostEndings, word) || isOneOf(linkedFiles, word)
	isSpelledAsProse := strings.ContainsFunc(word, func(r rune) bool { return 'A' <= r && r <= 'Z' || r >= utf8.RuneSelf })
	followsHost := isOneOf(hostEndings, rest[strings.LastIndexByte(rest, '.')+1:])
	beginsSentence := separator == '.' && !isEnding && (isSpelledAsProse || followsHost)
	if beginsSentence || separator == ',' || separator == ';' || separator == '!' {
		return before
	}
	return link
}

func isPartOfWord(r rune) bool {
	if r < utf8.RuneSelf {
		return isASCIILetter(byte(r)) || r == '-' || r == '\''
	}
	return role(r) == letter || role(r) == mark
}

// pathFinder detects file paths in successively shorter suffixes of one field. All links before a question
// mark share the end of their path, so it is scanned only once. Lengths are measured from the end of the
// field.
type pathFinder struct {
	hasRead bool
	query   int // length of the query string, including the question mark
	name    int // length from the slash before the file name, or 0 if there is none
}

// endsInFile reports whether link ends with a slash and a file name, ignoring any query string.
func (f *pathFinder) endsInFile(link string) bool {
	if !f.hasRead || len(link) < f.query {
		f.read(link)
	}
	return f.name > 0 && f.name <= len(link)
}

func (f *pathFinder) read(link string) {
	path, _, _ := strings.Cut(link, "?")
	*f = pathFinder{hasRead: true, query: len(link) - len(path)}

	path = strings.TrimRight(path, ".,;|)]")
	dot := strings.LastIndexByte(path, '.')
	slash := strings.LastIndexByte(path, '/')
	isPath := slash >= 0 && slash+1 < dot // ".jpg/.png" lists formats.
	if isPath && slices.ContainsFunc(linkedFiles, func(ending string) bool { return isWord(path[dot+1:], ending) }) {
		f.name = len(link) - slash
	}
}

// isPathOfFile is like endsInFile, but rejects sentences in scripts without spaces.
func (f *pathFinder) isPathOfFile(link string) bool {
	first, _, _ := strings.Cut(link, "/")
	return f.endsInFile(link) && !strings.ContainsFunc(first, isIdeograph)
}
