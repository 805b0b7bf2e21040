package selection

import (
	"github.com/tidaldb/tidal/daemon/index/postings/list"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/interpret"
)

// Tiers groups items by how many query words they contain. Any is a superset of the other sets, which may
// alias each other. Callers must not modify them.
type Tiers struct {
	Any     text.Set // at least one word that is not a stop word
	Several text.Set // such a word plus any other; nil for a single-word query
	All     text.Set // all words other than stop words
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

// countingTiers implements tiersOf for the words that are not stop words.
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

// complete restricts t to the items that contain all words. The query must have no stop words or guesses.
func (t Tiers) complete() Tiers {
	if t.Several == nil {
		return t
	}
	return Tiers{Any: t.All, Several: t.All, All: t.All}
}

// Matches holds the selected items that contain query words. Callers must not modify its sets.
type Matches struct {
	Tiers
	// Items and Complete are the sizes of Any and All. Complete is 0 if the matches have been relaxed.
	Items, Complete int

	// Set holds the items that counts, facets and sorted lists are based on. It equals All unless the matches
	// have been relaxed.
	Set   text.Set
	Count int // size of Set
	// Leading holds the top tier, whose items rank before all others by relevance. It is All, Set or a subset
	// of Set.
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

// ByText returns the items that satisfy conditions and contain any word of q, or all of them if allWords is
// set. It fails in the same cases as Of. REQUIRES: q has words.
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

// Find is like ByText, for a caller that already has s, the non-lazy Selection for conditions.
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

// IsFiltered reports whether the request has a filter in addition to its scope's.
func (m *Matches) IsFiltered() bool { return len(m.conditions.Filter) > len(m.index.Scope.Filter) }

// Unfiltered returns the tiers without the request's own filter. The scope's filter still applies.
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

// with returns a copy of m whose Set is items, with the given grades. See Relaxation.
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
