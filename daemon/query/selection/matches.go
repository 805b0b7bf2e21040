package selection

import (
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/interpret"
	"github.com/tidaldb/tidal/daemon/text"
)

// Tiers has items by how many words of a text they have. Each set contains the ones after it, and two may be the same. Callers must not
// change them.
type Tiers struct {
	Any     text.Set // at least one word
	Several text.Set // at least two; nil for a text of one word
	All     text.Set
}

// tiersOf returns the tiers of all visible items for a query with words. It needs only the numbers in the postings, and combines 64
// items in one step.
func tiersOf(c *corpus.Corpus, q *interpret.Query) Tiers {
	first := c.NewSet()
	q.Words[0].Postings.AddTo(first)
	if len(q.Words) == 1 {
		return Tiers{Any: first, All: first}
	}

	second := c.NewSet()
	q.Words[1].Postings.AddTo(second)
	for i, a := range first {
		first[i], second[i] = a|second[i], a&second[i]
	}
	t := Tiers{Any: first, Several: second, All: second}
	if len(q.Words) == 2 {
		return t
	}

	t.All = c.CopySet(second)
	having := c.NewSet()
	for _, w := range q.Words[2:] {
		w.Postings.AddTo(having)
		for i, word := range having {
			t.Several[i] |= t.Any[i] & word
			t.Any[i] |= word
			t.All[i] &= word
			having[i] = 0
		}
	}
	return t
}

// among returns the tiers of the items that s selects.
func (t Tiers) among(s *Selection) Tiers {
	if !s.Restricts() {
		return t
	}
	selected := func(items text.Set) text.Set {
		set := s.corpus.CopySet(items)
		s.keepListed(set)
		return set
	}

	if t.Several == nil {
		all := selected(t.All)
		return Tiers{Any: all, All: all}
	}
	return Tiers{Any: selected(t.Any), Several: selected(t.Several), All: selected(t.All)}
}

// complete returns the tiers of only the items with all words.
func (t Tiers) complete() Tiers {
	if t.Several == nil {
		return t
	}
	return Tiers{Any: t.All, Several: t.All, All: t.All}
}

// Found is the selected items that have words of a text.
type Found struct {
	Tiers
	// Items is the size of Any, and Complete that of All.
	Items, Complete int
}

func count(t Tiers, allWords bool) Found {
	if allWords {
		t = t.complete()
	}
	found := Found{Tiers: t, Complete: t.All.Len()}
	found.Items = found.Complete
	if t.Several != nil && !allWords {
		found.Items = t.Any.Len()
	}
	return found
}

// Find returns the items of a selection that have any word of a query or, with allWords, all of them. REQUIRES: the query has words, and
// s is not lazy.
func Find(q *interpret.Query, s *Selection, allWords bool) Found {
	existing := *s
	if s.only == nil && s.without != nil {
		existing.without = s.corpus.CopySet(s.without)
	}
	existing.dropDeleted()
	return count(tiersOf(s.corpus, q).among(&existing), allWords)
}

// TextRequest says how the matches of a text are chosen.
type TextRequest struct {
	Conditions
	// AllWords admits only the items that contain every word.
	AllWords bool
	// Stepwise makes the matches the items with the most words if none has all, and not those with any.
	Stepwise bool
}

// Matches is the result of ByText.
type Matches struct {
	Found
	// Set has the items that counts, facets and sorted lists describe: those with all words or, if there is none, with the most. Callers
	// must not change it.
	Set     text.Set
	Count   int // of Set
	Relaxed Relaxation
}

// ByText returns the matches of a query with words. Errors: those of Of.
func ByText(index *corpus.Index, q *interpret.Query, r TextRequest) (*Matches, error) {
	c, words := index.Corpus, len(q.Words)
	visible := tiersOf(c, q)
	s, err := within(c, visible.Any, r.Conditions)
	if err != nil {
		return nil, err
	}

	m := &Matches{Found: count(visible.among(s), r.AllWords)}
	switch {
	case m.Complete > 0:
		m.Set, m.Count = m.All, m.Complete
		if r.Stepwise {
			m.Relaxed = Relaxation{Selected: words, Unfiltered: words}
		}
		return m, nil
	case !r.Stepwise || r.AllWords || words == 1:
		m.Set, m.Count = m.Any, m.Items
		return m, nil
	}

	var most int
	m.Set, most = mostWords(c, q, m.Tiers)
	m.Count = m.Items
	if most > 1 {
		m.Count = m.Set.Len()
	}
	m.Relaxed = Relaxation{Selected: most, Unfiltered: most, Dropped: lacking(c, q, m.Set)}

	// If the filter has removed all items with the most words, the others are only partial matches. See query.SearchResult.Settle.
	if isFiltered := len(r.Filter) > len(index.Scope.Filter); !isFiltered || most == knownWords(q) {
		return m, nil
	}
	r.Filter = index.Scope.Filter
	unfiltered, err := within(c, visible.Any, r.Conditions)
	if err != nil {
		return nil, err
	}
	_, m.Relaxed.Unfiltered = mostWords(c, q, visible.among(unfiltered))
	return m, nil
}
