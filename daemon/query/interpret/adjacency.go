package interpret

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"strings"
	"unicode/utf8"

	"github.com/tidaldb/tidal/daemon/model/text"
)

// This file decides whether an item contains two halves side by side. Stripping markup and tokenizing cost far
// more than scanning the stored JSON, so they are used only if the scan is inconclusive.

const clauseEnds = ".,;:!?"

// adjacency is the result of scanning for two halves. Among several occurrences, the highest value wins.
type adjacency int

const (
	clearlyApart adjacency = iota
	maybeAdjacent
	clearlyAdjacent
)

// scanHalves looks in stored JSON for the folded word left, directly before a word that starts with beginning.
// left has at least two letters.
func (l Lexer) scanHalves(attrs []byte, left, beginning string) adjacency {
	if left[0] >= utf8.RuneSelf {
		return maybeAdjacent
	}

	result := clearlyApart
	for at := nextStart(attrs, 0, left); at < len(attrs); at = nextStart(attrs, at+1, left) {
		switch {
		case endsInLetter(attrs[:at]):
		case attrs[at]|0x20 == left[0]:
			result = max(result, l.halvesAt(attrs[at:], left, beginning))
		case mayBeAccentedInitial(attrs[at:], left):
			result = maybeAdjacent
		}
		if result == clearlyAdjacent {
			break
		}
	}
	return result
}

// eachByte has a 1 in each of its bytes. Multiplying it by a byte repeats that byte.
const eachByte = 0x0101010101010101

// nextStart returns the first offset, from at on, where the next two bytes start word or need decoding. It returns
// len(attrs) if there is none.
func nextStart(attrs []byte, at int, word string) int {
	if at+1 < len(attrs) && needsDecoding(attrs[at]) {
		return at
	}

	// This loop dominates the cost of checking a split, so it tests eight offsets at a time, using SIMD within a
	// register (SWAR).
	const lowerCase, highBits = 0x20 * eachByte, 0x80 * eachByte
	wantFirst, wantSecond := uint64(word[0])*eachByte, uint64(word[1])*eachByte
	for ; at+9 <= len(attrs); at += 8 {
		window := (*[9]byte)(attrs[at : at+9])
		firsts := binary.LittleEndian.Uint64(window[:8])
		seconds := binary.LittleEndian.Uint64(window[1:])

		differences := ((firsts | lowerCase) ^ wantFirst) | ((seconds | lowerCase) ^ wantSecond)
		encoded := seconds | flagZeroBytes(seconds^('\\'*eachByte)) | flagZeroBytes(seconds^('&'*eachByte))
		if hits := (flagZeroBytes(differences) | encoded) & highBits; hits != 0 {
			return at + bits.TrailingZeros64(hits)/8
		}
	}

	for ; at+1 < len(attrs); at++ {
		startsWord := attrs[at]|0x20 == word[0] && attrs[at+1]|0x20 == word[1]
		if startsWord || needsDecoding(attrs[at+1]) {
			return at
		}
	}
	return len(attrs)
}

// flagZeroBytes sets the high bit in the lowest zero byte of x, and in no byte below it. All other bits are
// unspecified.
func flagZeroBytes(x uint64) uint64 { return (x - eachByte) &^ x }

// halvesAt is scanHalves for the start of stored only.
func (l Lexer) halvesAt(stored []byte, left, beginning string) adjacency {
	if result := comparePrefix(stored, left); result != clearlyAdjacent {
		return result
	}

	gap := stored[len(left):]
	if len(gap) < 2 || isASCIILetter(gap[0]) || gap[0] == '"' || strings.IndexByte(clauseEnds, gap[0]) >= 0 {
		return clearlyApart
	}
	next := bytes.TrimLeft(gap, " -/()")
	switch {
	case len(next) == 0 || next[0] >= '0' && next[0] <= '9':
		return clearlyApart
	case !isASCIILetter(next[0]):
		return maybeAdjacent
	}
	if result := comparePrefix(next, beginning); result != clearlyAdjacent {
		return result
	}

	end := len(beginning)
	for end < len(next) && isASCIILetter(next[end]) {
		end++
	}
	if !l.mayFollow(strings.ToLower(string(next[:end])), left, beginning) {
		return clearlyApart
	}
	return clearlyAdjacent
}

// comparePrefix returns clearlyAdjacent if stored starts with folded, and maybeAdjacent if only decoding can tell.
func comparePrefix(stored []byte, folded string) adjacency {
	for i := range len(folded) {
		switch {
		case i == len(stored):
			return clearlyApart
		case needsDecoding(stored[i]):
			return maybeAdjacent
		case stored[i]|0x20 != folded[i]:
			return clearlyApart
		}
	}
	return clearlyAdjacent
}

// mayBeAccentedInitial reports whether stored starts with an encoded character and the rest of left, as "École" does.
func mayBeAccentedInitial(stored []byte, left string) bool {
	const longestEntity = len(`\u0026Eacute;`)

	_, size := utf8.DecodeRune(stored)
	switch {
	case stored[0] == '&' || bytes.HasPrefix(stored, []byte(`\u0026`)):
		size = 1 + bytes.IndexByte(stored[:min(longestEntity, len(stored))], ';')
	case bytes.HasPrefix(stored, []byte(`\u`)):
		size = min(len(`\u00c9`), len(stored))
	}
	if size <= 1 {
		return false
	}

	// A ligature such as "Œ" folds to two letters.
	rest := stored[size:]
	mayBeLigature := len(left) > 2 && comparePrefix(rest, left[2:]) != clearlyApart
	return mayBeLigature || comparePrefix(rest, left[1:]) != clearlyApart
}

// endsInLetter reports whether stored ends in an ASCII letter that is not part of an escape such as \n or \u003e.
func endsInLetter(stored []byte) bool {
	n := len(stored)
	if n < 2 || !isASCIILetter(stored[n-1]) || stored[n-2] == '\\' {
		return false
	}
	return !bytes.HasPrefix(stored[max(n-len(`\u003e`), 0):], []byte(`\u`))
}

// needsDecoding reports whether b may belong to a non-ASCII character, a JSON escape or an HTML entity.
func needsDecoding(b byte) bool { return b >= utf8.RuneSelf || b == '\\' || b == '&' }

func isASCIILetter(b byte) bool { return b|0x20 >= 'a' && b|0x20 <= 'z' }

// hasAdjacentText is the exact form of scanHalves. It reads only the searched attributes.
func (d *dictionary) hasAdjacentText(attrs []byte, left, beginning string) bool {
	for value := range d.schema.Texts(attrs) {
		d.tokenizedBytes += len(value)
		if d.hasAdjacent(value, left, beginning) {
			return true
		}
	}
	return false
}

// hasAdjacent reports whether value contains the folded word left directly before a word that starts with
// beginning. Both must be in the same clause.
func (l Lexer) hasAdjacent(value, left, beginning string) bool {
	previous, previousEnd := "", 0
	for start, end := range text.Places(value) {
		word := value[start:end]
		isCandidate := previousEnd < start && mayShareInitial(previous, left) && mayShareInitial(word, beginning)
		if isCandidate && l.analyzer.Fold(previous) == left {
			next := l.analyzer.Fold(word)
			endsClause := strings.ContainsAny(value[previousEnd:start], clauseEnds)
			if !endsClause && strings.HasPrefix(next, beginning) && l.mayFollow(next, left, beginning) {
				return true
			}
		}
		previous, previousEnd = word, end
	}
	return false
}

// mayShareInitial rules out most words without the cost of folding them.
func mayShareInitial(word, folded string) bool {
	return word != "" && (word[0] >= utf8.RuneSelf || word[0]|0x20 == folded[0])
}
