package selection

import (
	"math/bits"
	"slices"

	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/interpret"
	"github.com/tidaldb/tidal/daemon/text"
)

// This file has the matches of earlier releases. The shards of a collection must agree on them while a member of such a release may hold
// one.

// WithAnyWord returns m with the matches of members without ident.CapLasting: if no item has all words, those with any.
func (m *Matches) WithAnyWord() *Matches {
	relaxed := *m
	if m.Complete == 0 {
		relaxed.Set, relaxed.Count = m.Any, m.Items
	}
	return &relaxed
}

// WithMostWords returns m with the matches of members without ident.CapTitles: the items with the most words. The grade of an item is
// their number. REQUIRES: no word is small. Errors: those of Of.
func (m *Matches) WithMostWords(allWords bool) (*Matches, error) {
	c, q, words := m.index.Corpus, m.query, len(m.query.Words)
	switch {
	case m.Complete > 0:
		return m.graded(words), nil
	case allWords || words == 1:
		return m, nil
	}

	items, most := mostWords(c, q, m.Tiers)
	unfiltered := most
	if m.IsFiltered() {
		t, err := m.Unfiltered()
		if err != nil {
			return nil, err
		}
		_, unfiltered = mostWords(c, q, t)
	}
	return m.with(items, most, unfiltered), nil
}

// mostWords returns the most words that an item of the tiers has, and the items with so many. REQUIRES: the query has several words.
func mostWords(c *corpus.Corpus, q *interpret.Query, t Tiers) (items text.Set, words int) {
	switch {
	case !t.All.IsEmpty():
		return t.All, len(q.Words)
	case t.Any.IsEmpty():
		return t.Any, 0
	case t.Several.IsEmpty():
		return t.Any, 1
	}

	// The highest count has each bit, from the top one down, that any of the remaining items has.
	items = c.CopySet(t.Several)
	for bit, digit := range slices.Backward(countWords(c, q)) {
		if items.Meets(digit) {
			items.Keep(digit)
			words |= 1 << bit
		}
	}
	return items, words
}

// countWords returns how many words each item has, as a bit-sliced index (P. O'Neil and D. Quass, 1997): set i has the items whose count
// has bit i.
func countWords(c *corpus.Corpus, q *interpret.Query) []text.Set {
	digits := make([]text.Set, bits.Len(uint(len(q.Words))))
	for i := range digits {
		digits[i] = c.NewSet()
	}

	carries := c.NewSet() // No count overflows, so the last digit leaves it empty.
	for n, w := range q.Words {
		w.Postings.AddTo(carries)
		for _, digit := range digits[:bits.Len(uint(n+1))] {
			for i, carry := range carries {
				carries[i] = digit[i] & carry
				digit[i] ^= carry
			}
		}
	}
	return digits
}
