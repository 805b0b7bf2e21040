package selection

import (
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
	for bit, digit := range slices.Backward(countWords(c, q.Postings())) {
		if items.Meets(digit) {
			items.Keep(digit)
			words |= 1 << bit
		}
	}
	return items, words
}
