package text

import (
	"iter"
	"strings"
	"unicode/utf8"
)

// maxSegmentBytes is the length after which a run without spaces, such as encoded data, continues in a new segment.
const maxSegmentBytes = 100

// Readable returns s for display as plain text. If s has markup, that is stripped as analyzer version v would, or as
// version 3 does if v is earlier.
func (how Reading) Readable(s string, v Version) string {
	if !strings.ContainsAny(s, "<&") {
		return s
	}

	var visible string
	if v >= Version4 {
		visible = how.Prose(s).Text
	} else {
		visible, _ = how.Visible(s)
	}
	if visible == s {
		return s
	}

	// The joiners that replace inline tags are only for the analyzer, but Persian words have their own.
	if !strings.Contains(WithoutEntities(s), joiner) {
		visible = strings.ReplaceAll(visible, joiner, "")
	}
	return strings.Join(strings.FieldsFunc(visible, isHTMLSpace), " ")
}

// isHTMLSpace reports whether a browser collapses runs of r into one space.
func isHTMLSpace(r rune) bool { return r == ' ' || '\t' <= r && r <= '\r' }

// isWhitespace reports whether r has the Unicode property White_Space.
func isWhitespace(r rune) bool {
	if r < utf8.RuneSelf {
		return isHTMLSpace(r)
	}
	return 0x2000 <= r && r <= 0x200a || strings.ContainsRune("\u0085\u00a0\u1680\u2028\u2029\u202f\u205f\u3000", r)
}

// Segments iterates over the byte ranges of what a reader would count as the words of s: the runs between spaces,
// including their punctuation. In a script without spaces, each character is a segment. A character is never separated
// from its combining marks.
func Segments(s string) iter.Seq2[int, int] {
	return func(yield func(start, end int) bool) {
		start := -1
		last := none // the class of the segment's last letter
		var previous rune
		for at, r := range s {
			continuesLatinWord := 'a' <= r && r <= 'z' && last == letter && at-start < maxSegmentBytes
			if continuesLatinWord {
				previous = r
				continue
			}

			class := segmentClass(r)
			isSpace := isWhitespace(r)
			changesWord := class == ideograph && last != none || class == letter && last == ideograph
			mayOverflow := class != mark && previous != zeroWidthJoiner

			if start >= 0 && (isSpace || changesWord || mayOverflow && at-start >= maxSegmentBytes) {
				if !yield(start, at) {
					return
				}
				start = -1
				last = none
			}

			if start < 0 && !isSpace {
				start = at
			}
			if class == letter || class == ideograph {
				last = class
			}
			previous = r
		}

		if start >= 0 {
			yield(start, len(s))
		}
	}
}

const zeroWidthJoiner = '\u200d'

// segmentClass is like roleOfAny, but keeps an emoji with its modifiers, and treats Hangul as letters because Korean has spaces.
func segmentClass(r rune) class {
	switch {
	case r == 0xfe0f, 0x1f3fb <= r && r <= 0x1f3ff: // emoji presentation, skin tones
		return mark
	case 0x1100 <= r && r <= 0x115f, 0x3131 <= r && r <= 0x318e, 0xac00 <= r && r <= 0xd7a3:
		return letter
	}
	return roleOfAny(r)
}
