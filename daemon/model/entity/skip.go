package entity

import "bytes"

// This file finds values in canonical JSON. Reading a path without a column does this for every item that has
// the path, so large values are skipped using the SIMD routines in package bytes.

const (
	// stretchBytes is the number of bytes skipped at a time when they cannot change the nesting depth.
	stretchBytes = 256
	// shortBytes is the length up to which a simple byte loop is faster than a function call.
	shortBytes = 32
	// comparedMembers is the object size at which a binary search for a key becomes faster than a linear
	// scan.
	comparedMembers = 16
)

// Member looks up key in object. key must be escaped as by AppendString, without the quotes. If found, the
// value is non-empty and aliases object.
func Member(object, key []byte) (value []byte, ok bool) {
	compared, end := 0, 0
	for k, v := range Members(object) {
		if bytes.Equal(k, key) {
			return v, true
		}

		end += len(`,"":`) + len(k) + len(v)
		compared++
		if compared == comparedMembers {
			if value, ok := searchMember(object[end:], key); ok {
				return value, true
			}
		}
	}
	return nil, false
}

// searchMember looks for key in rest, the remainder of an object starting between two members.
//
// It is a binary search that assumes a key follows any comma and quote. Nested objects and string arrays can
// mislead it, so it may miss a member that exists, but any match is verified.
func searchMember(rest, key []byte) (value []byte, ok bool) {
	const beforeKey, afterKey = `,"`, `":`
	for low, high := 0, len(rest); low < high; {
		middle := low + (high-low)/2
		next := bytes.Index(rest[middle:min(high+1, len(rest))], []byte(beforeKey))
		if next < 0 {
			high = middle
			continue
		}

		comma := middle + next
		text := rest[comma+len(beforeKey):]
		if after, isKey := bytes.CutPrefix(text, key); isKey && bytes.HasPrefix(after, []byte(afterKey)) {
			value = after[len(afterKey):]
			end := valueEnd(value)
			return value[:end:end], end > 0 && end < len(value) && endsBetweenMembers(rest[:comma])
		}

		if found, _, _ := bytes.Cut(text, []byte(`"`)); bytes.Compare(found, key) < 0 {
			low = comma + 1
		} else {
			high = middle
		}
	}
	return nil, false
}

// endsBetweenMembers reports whether text, which starts between two members of an object, also ends at that
// object's top level rather than inside a string or a nested object.
func endsBetweenMembers(text []byte) bool {
	n := nesting{opener: '{', closer: '}', depth: 1}
	n.advance(text)
	return n.depth == 1 && !n.quoted
}

// valueEnd returns the length of the first value in b, or 0 if there is none.
func valueEnd(b []byte) int {
	if len(b) == 0 {
		return 0
	}
	switch b[0] {
	case '"':
		return stringEnd(b)
	case '{':
		return containerEnd(b, '}')
	case '[':
		return containerEnd(b, ']')
	}

	for i, c := range b {
		if c == ',' || c == ':' || c == '}' || c == ']' {
			return i
		}
	}
	return len(b)
}

// stringEnd returns the length of the string at the start of b, or 0 if it is unterminated.
func stringEnd(b []byte) int {
	const denseBytes = 4
	isDense := true
	for end := 1; end < len(b); {
		// Scan byte by byte while a quote is likely to be near. Most strings are short, and embedded JSON is
		// dense with escaped quotes.
		for short := min(len(b), end+shortBytes); isDense && end < short; end++ {
			switch b[end] {
			case '"':
				return end + 1
			case '\\':
				end++
				if end < len(b) && b[end] == '"' {
					short = min(len(b), end+shortBytes)
				}
			}
		}

		quote := bytes.IndexByte(b[min(end, len(b)):], '"')
		if quote < 0 {
			return 0
		}
		end += quote + 1
		isDense = quote < denseBytes

		backslashes := 0
		for b[end-2-backslashes] == '\\' {
			backslashes++
		}
		if backslashes%2 == 0 {
			return end
		}
	}
	return 0
}

// containerEnd returns the length of the object or array at the start of b, or 0 if it is unterminated.
func containerEnd(b []byte, closer byte) int {
	n := nesting{opener: b[0], closer: closer, at: 1, depth: 1}
	n.step(b[:min(len(b), shortBytes)])
	if n.advance(b); n.depth > 0 {
		return 0
	}
	return n.at
}

// nesting tracks the nesting depth of either braces or square brackets. The other kind is always balanced in
// between, so it can be ignored.
type nesting struct {
	opener, closer byte

	at     int // offset of the next byte
	depth  int
	quoted bool // the next byte is within a string
}

// advance moves just past the bracket that brings the depth to 0, or to the end of text.
func (n *nesting) advance(text []byte) {
	for n.at < len(text) && n.depth > 0 {
		end := min(n.at+stretchBytes, len(text))
		if stretch := text[n.at:end]; n.isPlain(stretch) {
			n.quoted = n.quoted != (bytes.Count(stretch, []byte(`"`))%2 == 1)
			n.at = end
		} else {
			n.step(text[:end])
		}
	}
}

// isPlain reports whether stretch contains no tracked brackets or escapes, in which case counting its quotes
// is enough.
func (n *nesting) isPlain(stretch []byte) bool {
	return bytes.IndexByte(stretch, n.closer) < 0 && bytes.IndexByte(stretch, n.opener) < 0 && bytes.IndexByte(stretch, '\\') < 0
}

// step is the byte-by-byte version of advance. If text ends in the middle of an escape, n.at is left past its
// end.
func (n *nesting) step(text []byte) {
	at, depth, quoted := n.at, n.depth, n.quoted // Local copies can stay in registers.
	for ; at < len(text) && depth > 0; at++ {
		if quoted {
			for ; at < len(text) && text[at] != '"'; at++ {
				if text[at] == '\\' {
					at++
				}
			}
			if at >= len(text) {
				break
			}
		}

		switch text[at] {
		case '"':
			quoted = !quoted
		case n.opener:
			depth++
		case n.closer:
			depth--
		}
	}
	n.at, n.depth, n.quoted = at, depth, quoted
}
