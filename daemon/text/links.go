package text

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// This file finds the links in a text. It is part of version 3 of the analysis, and frozen like it.

// linkedFiles are the endings of the files to which catalogues and articles link.
var linkedFiles = strings.Split("avif bmp gif htm html jpeg jpg mp3 mp4 pdf php png svg tif tiff webm webp", " ")

// IsLink reports whether s has nothing but links, of which there is at least one.
func IsLink(s string) bool {
	rest := WithoutLinks(s)
	for range tokens(rest) {
		return false
	}
	return rest != s
}

// WithoutLinks returns s with spaces instead of the bytes of its links, so its other words keep their places.
//
// A link has a scheme, begins with "www.", or is the path of a picture or a page. A text that is one path from the root is a link too.
// Names of hosts, addresses of e-mail and names of files stay, because people search for those.
func WithoutLinks(s string) string {
	if strings.IndexByte(s, '/') < 0 && !strings.Contains(s, "www.") {
		return s
	}

	var blanked []byte // nil: s has no link so far
	for at := 0; at < len(s); {
		field := s[at:]
		if end := strings.IndexAny(field, " \t\r\n\"<>"); end >= 0 {
			field = field[:end]
		}

		for from, isWhole := 0, len(field) == len(s); from < len(field); isWhole = false {
			start, end := linkIn(field[from:], isWhole)
			if start == end {
				break
			}
			if !isWhole {
				end = start + len(withoutNextWord(field[from+start:from+end]))
			}

			if blanked == nil {
				blanked = []byte(s)
			}
			for i := start; i < end; i++ {
				blanked[at+from+i] = ' '
			}
			from += end
		}
		at += len(field) + 1
	}

	if blanked == nil {
		return s
	}
	return string(blanked)
}

// linkIn returns the range of the first link in a part of a text without spaces; an empty one if it has none. isWhole says that the
// text has no other part.
func linkIn(field string, isWhole bool) (start, end int) {
	if before, _, hasScheme := strings.Cut(field, "://"); hasScheme {
		start = len(before)
		for start > 0 && isASCIILetter(field[start-1]) {
			start--
		}
		return start, endOfLink(field, start)
	}

	// Without a scheme, a link takes the rest of the field, so that no byte is read again and again.
	start = len(field) - len(strings.TrimLeft(field, "(["))
	if target := strings.LastIndex(field, "]("); target >= 0 { // as in Markdown
		start = target + len("](")
	}
	link := field[start:]
	isRooted := isWhole && len(field) > 1 && field[0] == '/' && (field[1] == '/' || isASCIILetter(field[1]))
	isInline := strings.HasPrefix(link, "data:") && strings.Contains(link, "/")
	if isRooted || isInline || strings.HasPrefix(link, "www.") || isPathOfFile(link) {
		return start, len(field)
	}
	return 0, 0
}

// endOfLink returns where the link ends that begins at start. That is the end of the field, unless a bracket encloses the link or it
// stands within a script without spaces.
func endOfLink(field string, start int) int {
	if start == 0 {
		return len(field)
	}

	isEnclosed := field[start-1] == '(' || field[start-1] == '['
	for i, r := range field[start:] {
		if isEnclosed && (r == ')' || r == ']') || r >= utf8.RuneSelf && role(r) != letter && role(r) != mark {
			return start + i
		}
	}
	return len(field)
}

// minNextWordLetters is more than the letters of the usual endings of hosts and files.
const minNextWordLetters = 4

// withoutNextWord cuts off a word that follows a link in prose without a space: one after a comma, or one that begins a sentence, as in
// "www.example.com.Durable nylon". The result is not empty.
func withoutNextWord(link string) string {
	trimmed := strings.TrimRight(link, ".,;:!?)")
	before := strings.TrimRightFunc(trimmed, isLetterOfWord)
	word := []rune(trimmed[len(before):])
	if len(word) < minNextWordLetters || len(before) < 2 {
		return link
	}

	rest, separator := before[:len(before)-1], before[len(before)-1]
	isCapital := func(r rune) bool { return 'A' <= r && r <= 'Z' }
	beginsSentence := separator == '.' && isCapital(word[0]) && !isCapital(word[1])
	hasHost := strings.Contains(strings.Replace(rest, "www.", "", 1), ".")
	if hasHost && (separator == ',' || beginsSentence) {
		return before
	}
	return link
}

func isLetterOfWord(r rune) bool {
	if r < utf8.RuneSelf {
		return isASCIILetter(byte(r))
	}
	return role(r) == letter
}

func isPathOfFile(link string) bool {
	path, _, _ := strings.Cut(link, "?")
	path = strings.TrimRight(path, ".,;|)]")
	dot := strings.LastIndexByte(path, '.')
	slash := strings.LastIndexByte(path, '/')
	isPath := slash >= 0 && slash+1 < dot // ".jpg/.png" lists formats.
	return isPath && slices.ContainsFunc(linkedFiles, func(ending string) bool { return isWord(path[dot+1:], ending) })
}
