package rank

import (
	"bytes"
	"strings"
	"unicode/utf8"

	"github.com/tidaldb/tidal/daemon/entity"
)

// This file measures the order of words in long texts. To find what a reader sees of a whole manual would cost a hundred times as much as
// the rest of a search. So it looks for two words near each other in the stored bytes, and reads only the excerpts around them.

const (
	// wholeBytes is how much of an item is read whole. Its titles always are.
	wholeBytes = 2048
	// nearBytes is how far from one word of a pair the other one is looked for. That covers an ending and some punctuation.
	nearBytes = 24
	// mostExcerpts bounds the excerpts of one text that are read for each pair.
	mostExcerpts = 8
	// leastClueBytes is the length of the shortest clue that is rare enough to be looked for by itself.
	leastClueBytes = 2
)

// clue is a part of a word that nearly all of its spellings have. It lacks the first letter, whose case varies, and the ending.
type clue struct{ lower, upper []byte }

// clueOf returns the clue of a word that has a term.
func clueOf(word, term string) clue {
	word = strings.ToLower(word)
	common := 0
	for common < min(len(word), len(term)) && word[common] == term[common] {
		common++
	}

	// An accent at the beginning of a word makes its term differ at once.
	shared := strings.ToValidUTF8(word[:common], "")
	if len(shared) <= leastClueBytes {
		shared = word
	}

	_, initial := utf8.DecodeRuneInString(shared)
	return clue{lower: []byte(shared[initial:]), upper: []byte(strings.ToUpper(shared[initial:]))}
}

func (c clue) isIn(s []byte) bool { return bytes.Contains(s, c.lower) || bytes.Contains(s, c.upper) }

// readExcerpts notes the wanted pairs in a text as JSON stores it.
func (m *orderMeter) readExcerpts(stored []byte, wanted pairs) {
	for i := 1; i < len(m.clues); i++ {
		pair := pairs(1) << i
		if wanted&pair == 0 {
			continue
		}

		// The longer clue is probably the rarer one.
		sought, other, isFirst := m.clues[i-1], m.clues[i], true
		if len(other.lower) > len(sought.lower) {
			sought, other, isFirst = other, sought, false
		}
		if len(sought.lower) < leastClueBytes {
			continue
		}

		m.readAround(stored, sought.lower, other, isFirst, pair)
		if !bytes.Equal(sought.upper, sought.lower) {
			m.readAround(stored, sought.upper, other, isFirst, pair)
		}
	}
}

// readAround reads the excerpts in which sought is near another clue, until a pair is perfect. isFirst says that sought belongs to the
// first word of that pair.
func (m *orderMeter) readAround(stored, sought []byte, other clue, isFirst bool, pair pairs) {
	for at, excerpts := 0, 0; m.found.typed&pair == 0 && excerpts < mostExcerpts; {
		next := bytes.Index(stored[at:], sought)
		if next < 0 {
			return
		}
		from := at + next
		at = from + len(sought)

		to := at
		if isFirst {
			to = min(to+nearBytes, len(stored))
		} else {
			from = max(from-nearBytes, 0)
		}
		if other.isIn(stored[from:to]) {
			m.read(excerptOf(stored, from, to), false, pair)
			excerpts++
		}
	}
}

// excerptOf returns the text of a range of stored bytes, with the rest of the words at its ends.
func excerptOf(stored []byte, from, to int) string {
	for least := max(from-nearBytes, 0); from > least && stored[from-1] != ' '; {
		from--
	}
	for most := min(to+nearBytes, len(stored)); to < most && stored[to] != ' '; {
		to++
	}
	return strings.ToValidUTF8(entity.Unescaped(stored[from:to]), " ")
}
