package selection

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/interpret"
	"github.com/tidaldb/tidal/daemon/text"
)

// This file implements the matching rules of earlier releases. All shards of a collection must use them as
// long as a member running such a release may hold one.

// WithAnyWord relaxes m as members without ident.CapLasting do: if no item contains all words, any word is
// enough.
func (m *Matches) WithAnyWord() *Matches {
	relaxed := *m
	if m.Complete == 0 {
		relaxed.Set, relaxed.Count = m.Any, m.Items
	}
	return &relaxed
}

// WithMostWords relaxes m as members without ident.CapTitles do: the items with the most words match, and
// their grade is that word count. REQUIRES: the query has no stop words.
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

// mostWords returns the items in t that contain the most query words, and how many they contain. REQUIRES:
// the query has several words.
func mostWords(c *corpus.Corpus, q *interpret.Query, t Tiers) (items text.Set, words int) {
	switch {
	case !t.All.IsEmpty():
		return t.All, len(q.Words)
	case t.Any.IsEmpty():
		return t.Any, 0
	case t.Several.IsEmpty():
		return t.Any, 1
	}

	// Find the maximum of the bit-sliced counts, starting with the most significant bit.
	items = c.CopySet(t.Several)
	for bit, digit := range slices.Backward(countWords(c, q.Postings())) {
		if items.Meets(digit) {
			items.Keep(digit)
			words |= 1 << bit
		}
	}
	return items, words
}
