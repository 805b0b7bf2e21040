package rank

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/tidaldb/tidal/daemon/model/entity"
)

// This file measures phrase proximity in long texts. Extracting the visible text of a whole manual would cost
// a hundred times as much as the rest of the search, so it scans the stored bytes for two words near each
// other and analyzes only the excerpts around them.

const (
	// wholeBytes is the amount of an item's text that is analyzed in full. Titles always are.
	wholeBytes = 2048
	// nearBytes is the maximum distance between the words of a pair. It allows for a suffix and some
	// punctuation.
	nearBytes = 24
	// mostExcerpts bounds the excerpts of one text that are read for each pair.
	mostExcerpts = 8
	// leastClueBytes is the length of the shortest clue that is rare enough to be looked for by itself.
	leastClueBytes = 2
)

// clue is a part of a word that nearly all of its spellings have. It lacks the first letter, whose case varies, and the ending.
type clue struct{ lower, upper []byte }

// clueOf returns the clue for word, whose index term is term.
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

// lead describes how to find a word pair: by scanning for the longer of its two clues, which is probably the
// rarer.
type lead struct {
	pair          pairs
	sought, other clue
	isFirst       bool     // sought belongs to the first word
	spellings     []needle // case variants of sought
}

// leadsOf returns a lead for each adjacent pair of clues, most selective first.
func leadsOf(clues []clue) (leads []lead) {
	for i := 1; i < len(clues); i++ {
		l := lead{pair: 1 << i, sought: clues[i-1], other: clues[i], isFirst: true}
		if len(l.other.lower) > len(l.sought.lower) {
			l.sought, l.other = l.other, l.sought
			l.isFirst = false
		}
		if len(l.sought.lower) < leastClueBytes {
			continue
		}

		l.spellings = []needle{needleOf(l.sought.lower)}
		if !bytes.Equal(l.sought.upper, l.sought.lower) {
			l.spellings = append(l.spellings, needleOf(l.sought.upper))
		}
		leads = append(leads, l)
	}

	length := func(l lead) int { return len(l.sought.lower) + len(l.other.lower) }
	slices.SortStableFunc(leads, func(a, b lead) int { return cmp.Compare(length(b), length(a)) })
	return leads
}

// readExcerpts records which of the wanted pairs occur in the JSON-escaped string stored. It gives up at the
// first missing pair, because each pair costs a pass over the text and a partial phrase adds little to the
// score.
func (m *orderMeter) readExcerpts(stored []byte, wanted pairs) {
	for i := range m.leads {
		l := &m.leads[i]
		if wanted&l.pair == 0 {
			continue
		}

		for _, sought := range l.spellings {
			m.readAround(stored, sought, l)
		}
		if m.found.next&l.pair == 0 {
			return
		}
	}
}

// readAround reads the excerpts in which one spelling of the sought clue is near the other clue, until the pair is perfect.
func (m *orderMeter) readAround(stored []byte, sought needle, l *lead) {
	for at, excerpts := 0, 0; m.found.typed&l.pair == 0 && excerpts < mostExcerpts; at++ {
		next := sought.indexIn(stored[at:])
		if next < 0 {
			return
		}
		at += next

		from, to := at, at+len(sought.text)
		if l.isFirst {
			to = min(to+nearBytes, len(stored))
		} else {
			from = max(from-nearBytes, 0)
		}
		if l.other.isIn(stored[from:to]) {
			m.read(excerptOf(stored, from, to), false, l.pair)
			excerpts++
		}
	}
}

// excerptOf unescapes stored[from:to], extended to whole words.
func excerptOf(stored []byte, from, to int) string {
	for least := max(from-nearBytes, 0); from > least && stored[from-1] != ' '; {
		from--
	}
	for most := min(to+nearBytes, len(stored)); to < most && stored[to] != ' '; {
		to++
	}
	return strings.ToValidUTF8(entity.Unescaped(stored[from:to]), " ")
}
