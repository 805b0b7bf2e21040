package text

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// This file finds links in prose. It is part of analyzer version 4, and must not change.

// WithoutLinks returns the text with its links replaced by spaces, so that other words keep their offsets.
//
// Unlike the WithoutLinks function, it keeps all code, as well as file paths in a sentence, as in "open
// src/index.html".
func (s Seen) WithoutLinks() string {
	if !mayHaveLinks(s.Text) {
		return s.Text
	}
	if len(s.code) == 0 && isNoSentence(s.Text) {
		return WithoutLinks(s.Text)
	}

	blanked, from := []byte(s.Text), 0
	for _, code := range s.code {
		blankLinks(blanked[from:code[0]], s.Text[from:code[0]])
		from = code[1]
	}
	blankLinks(blanked[from:], s.Text[from:])
	return string(blanked)
}

func mayHaveLinks(s string) bool {
	return strings.IndexByte(s, '/') >= 0 || strings.Contains(s, "](") || strings.Contains(s, "ww.") || strings.Contains(s, "WW.")
}

// isNoSentence reports whether s is a list of links or contains no whitespace.
func isNoSentence(s string) bool {
	first := s[:lengthBefore(s, spaces)]
	if strings.Contains(first, "](") {
		return false
	}
	return len(first) == len(s) || strings.Contains(first, "/") && IsLink(s)
}

// blankLinks overwrites the links in out, which is a copy of s.
func blankLinks(out []byte, s string) {
	for at := 0; at < len(s); {
		end, separatorBytes := endOfField(s, at)
		if field := s[at:end]; strings.ContainsAny(field, ".:]") {
			blankLinksInField(out[at:end], field)
		}
		at = end + separatorBytes
	}
}

// endOfField returns the offset and size of the first character, starting from at, that cannot be part of a
// link.
func endOfField(s string, at int) (end, size int) {
	for at < len(s) {
		if isASCIILetter(s[at]) {
			at++
			continue
		}
		r, size := utf8.DecodeRuneInString(s[at:])
		if endsLinks(r) {
			return at, size
		}
		at += size
	}
	return at, 0
}

// blankLinksInField is like blankLinks, for a single field without spaces.
func blankLinksInField(out []byte, field string) {
	var paths pathFinder
	for at := 0; at < len(field); {
		start, end, isLink := nextLink(field[at:], &paths)
		if isLink {
			for i := start; i < end; i++ {
				out[at+i] = ' '
			}
		}
		at += max(end, 1)
	}
}

// nextLink returns the range of the first candidate link in field, and whether it really is a link. If there
// is no candidate, the range covers all of field.
func nextLink(field string, paths *pathFinder) (start, end int, isLink bool) {
	if start, found := firstAddress(field); found {
		end := endOfLink(field, start, paths)
		return start, start + len(withoutNextWord(field[start:end])), true
	}
	if target := strings.Index(field, "]("); target >= 0 {
		start = target + len("](")
		end = endOfLink(field, start, paths)
		return start, end, isTarget(field[start:end])
	}
	return 0, len(field), strings.HasPrefix(field, "data:") && strings.Contains(field, ";base64,")
}

// isTarget reports whether s, which follows "](", is a Markdown link target rather than an argument, as in
// "handlers[i](event)".
func isTarget(s string) bool {
	if strings.ContainsAny(s, "/#") || strings.HasPrefix(s, "mailto:") || strings.HasPrefix(s, "www.") {
		return true
	}

	dot := strings.LastIndexByte(s, '.')
	isEnding := func(ending string) bool { return isWord(s[dot+1:], ending) }
	return dot > 0 && (isEnding("md") || slices.ContainsFunc(linkedFiles, isEnding))
}
