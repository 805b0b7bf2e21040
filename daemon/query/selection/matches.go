package selection

import (
	"github.com/tidaldb/tidal/daemon/postings/list"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/interpret"
	"github.com/tidaldb/tidal/daemon/text"
)

// Tiers has items by how many words of a text they have. Any contains the other sets, and two may be the same. Callers must not change
// them.
type Tiers struct {
	Any     text.Set // at least one word that is not small
	Several text.Set // such a word and any other one; nil for a text of one word
	All     text.Set // all words that are not small
}

// tiersOf returns the tiers of all visible items for a query with words. It needs only the numbers in the postings, and combines 64
// items in one step.
func tiersOf(c *corpus.Corpus, q *interpret.Query) Tiers {
	var counting, small []list.Word
	for _, w := range q.Words {
		if w.Small {
			small = append(small, w.Postings)
		} else {
			counting = append(counting, w.Postings)
		}
	}
	t := countingTiers(c, counting)
	if guessed := q.Words[len(q.Words)-1].Sure; guessed != nil {
		sure := c.NewSet()
		guessed.AddTo(sure)
		sure.Keep(t.All)
		t.All = sure
	}
	if len(small) == 0 {
		return t
	}

	several := c.NewSet()
	for _, w := range small {
		w.AddTo(several)
	}
	several.Keep(t.Any)
	if t.Several != nil {
		several.AddAll(t.Several)
	}
	t.Several = several
	return t
}

// countingTiers is tiersOf for words that are not small.
func countingTiers(c *corpus.Corpus, words []list.Word) Tiers {
	first := c.NewSet()
	words[0].AddTo(first)
	if len(words) == 1 {
		return Tiers{Any: first, All: first}
	}

	second := c.NewSet()
	words[1].AddTo(second)
	for i, a := range first {
		b := second[i]
		first[i] = a | b
		second[i] = a & b
	}
	t := Tiers{Any: first, Several: second, All: second}
	if len(words) == 2 {
		return t
	}

	t.All = c.CopySet(second)
	having := c.NewSet()
	for _, w := range words[2:] {
		w.AddTo(having)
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

	among := Tiers{Any: selected(t.Any)}
	among.All = among.Any
	if !t.isOne() {
		among.All = selected(t.All)
	}
	if t.Several != nil {
		among.Several = selected(t.Several)
	}
	return among
}

// isOne reports whether Any and All are the same set, as they are for most texts of one word.
func (t Tiers) isOne() bool { return &t.Any[0] == &t.All[0] }

// complete returns the tiers of only the items with all words, of which none is small or guessed.
func (t Tiers) complete() Tiers {
	if t.Several == nil {
		return t
	}
	return Tiers{Any: t.All, Several: t.All, All: t.All}
}

// Matches is the selected items that have words of a text. Callers must not change its sets.
type Matches struct {
	Tiers
	// Items is the size of Any, and Complete that of All. Complete is 0 if the matches have been relaxed.
	Items, Complete int

	// Set has the items that counts, facets and sorted lists describe. It is All, unless that is empty and the matches have been relaxed.
	Set   text.Set
	Count int // of Set
	// Leading has the items that precede all others by relevance. It is All, Set, or a part of Set.
	Leading text.Set
	Relaxed Relaxation

	index      *corpus.Index
	query      *interpret.Query
	visible    Tiers
	conditions Conditions
}

func newMatches(index *corpus.Index, q *interpret.Query, visible Tiers, s *Selection, allWords bool) *Matches {
	t := visible.among(s)
	if allWords {
		t = t.complete()
	}

	m := &Matches{Tiers: t, Complete: t.All.Len(), Set: t.All, Leading: t.All, index: index, query: q, visible: visible}
	m.Items = m.Complete
	m.Count = m.Complete
	if !t.isOne() {
		m.Items = t.Any.Len()
	}
	return m
}

// ByText returns the items that satisfy conditions and have any word of a query or, with allWords, all of them. REQUIRES: the query has
// words. Errors: those of Of.
func ByText(index *corpus.Index, q *interpret.Query, conditions Conditions, allWords bool) (*Matches, error) {
	visible := tiersOf(index.Corpus, q)
	s, err := within(index.Corpus, visible.Any, conditions)
	if err != nil {
		return nil, err
	}

	m := newMatches(index, q, visible, s, allWords)
	m.conditions = conditions
	return m, nil
}

// Find is ByText for a caller that has the Selection of its conditions, which is not lazy.
func Find(index *corpus.Index, q *interpret.Query, conditions Conditions, s *Selection, allWords bool) *Matches {
	existing := *s
	if s.only == nil && s.without != nil {
		existing.without = s.corpus.CopySet(s.without)
	}
	existing.dropDeleted()

	m := newMatches(index, q, tiersOf(s.corpus, q), &existing, allWords)
	m.conditions = conditions
	return m
}

// IsFiltered reports whether the request has a filter besides that of its scope.
func (m *Matches) IsFiltered() bool { return len(m.conditions.Filter) > len(m.index.Scope.Filter) }

// Unfiltered returns the tiers as they would be without that filter. Errors: those of Of.
func (m *Matches) Unfiltered() (Tiers, error) {
	conditions := m.conditions
	conditions.Filter = m.index.Scope.Filter
	s, err := within(m.index.Corpus, m.visible.Any, conditions)
	if err != nil {
		return Tiers{}, err
	}
	return m.visible.among(s), nil
}

// Unanticipated returns the tiers that the items of t have without the anticipated terms of the query.
func (m *Matches) Unanticipated(t Tiers) Tiers {
	q := m.query.Unanticipated()
	if q == m.query {
		return t
	}
	return tiersOf(m.index.Corpus, q).among(Exactly(m.index.Corpus, t.Any))
}

// with returns m with another Set, whose items have a grade. See Relaxation.
func (m *Matches) with(items text.Set, grade, unfiltered int) *Matches {
	relaxed := *m
	relaxed.Set = items
	relaxed.Count = items.Len()
	relaxed.Complete = 0
	relaxed.Relaxed = Relaxation{Selected: grade, Unfiltered: unfiltered}
	if relaxed.Count > 0 {
		relaxed.Relaxed.Dropped = lacking(m.index.Corpus, m.query, items, false)
	}
	return &relaxed
}
