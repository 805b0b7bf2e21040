package query

import (
	"encoding/binary"
	"slices"

	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/text"
)

// shortlistedPostings is the number of postings from which a word gets a shortlist. Fewer are added up about as fast.
const shortlistedPostings = 2000

// shortlist has those matches of one word that can be on a first page: the best ones by text, and the contenders. A few letters
// match much of a collection, and are what all users type first, so searches share it until an item is indexed.
type shortlist struct {
	stats      text.Stats
	contenders *byte // see contenders.identity; nil: popularity did not count
	matches    int
	numbers    []uint32
	sums       []uint32
}

// contenders are items that include the most popular ones. Signals seldom bring another one among those.
type contenders struct {
	identity *byte // lets a shortlist name them without keeping them in memory
	set      text.Set
	numbers  []uint32
}

// addWord adds the postings of the terms of word w to the sums or, if that gives the same hits, only those of its shortlist.
func (s *search) addWord(w *queryWord, terms []DictionaryTerm) error {
	filtered := s.only != nil || s.without != nil || len(s.undecided) > 0
	if postingsOf(terms) < shortlistedPostings || len(s.words) > 1 || filtered || s.needed() > popularText ||
		len(s.r.Facets)+len(s.r.Bounds)+len(s.r.Sort)+len(s.r.Vector) > 0 {
		return s.addPostings(w, terms)
	}
	popular := s.contenders()
	if err := s.table.Err(); err != nil { // Other searches must not get a shortlist without the contenders.
		return err
	}
	key := append(make([]byte, 0, 16*len(terms)), "shortlist"...)
	for i := range terms {
		t := &terms[i]
		key = append(append(key, 0), t.Term...) // no term has this byte
		key = binary.AppendUvarint(binary.AppendUvarint(append(key, 0), t.Weight), uint64(t.Items))
	}
	kind := string(key)
	l, ok := s.postings.Recall(kind, nil).(*shortlist)
	if !ok || l.stats != s.stats() || l.contenders != popular.identity {
		if err := s.addPostings(w, terms); err != nil {
			return err
		}
		l = s.shortlist(popular)
		s.postings.Keep(kind, nil, l, 4*(cap(l.numbers)+cap(l.sums)))
		s.sums.Clear() // so that the best ones are not selected among all again
	}
	for i, number := range l.numbers {
		s.sums.Set(number, l.sums[i])
	}
	s.unlisted = l.matches - s.sums.Len()
	return nil
}

// shortlist returns the shortlist of the sums.
func (s *search) shortlist(popular contenders) *shortlist {
	l := &shortlist{stats: s.stats(), contenders: popular.identity, matches: s.sums.Len()}
	l.numbers, _ = s.sums.Best(1, popularText)
	for _, number := range popular.numbers {
		if s.sums.Get(number) != 0 {
			l.numbers = append(l.numbers, number)
		}
	}
	l.sums = make([]uint32, len(l.numbers))
	for i, number := range l.numbers {
		l.sums[i] = s.sums.Get(number)
	}
	return l
}

// contenders returns contenders for the view, none if popularity does not count.
func (s *search) contenders() contenders {
	if s.c.Searched().Popularity == 0 {
		return contenders{}
	}
	const kind = "contenders"
	top := s.table.Top()
	c, ok := s.postings.Recall(kind, nil).(contenders)
	if ok && !slices.ContainsFunc(top[:min(len(top), popularItems)], func(p *columns.Place) bool { return !c.set.Has(p.Number) }) {
		return c
	}

	c = contenders{identity: new(byte), set: text.NewSet(s.index.Next)}
	for _, p := range top { // The items that follow the popular ones are the most likely to become popular.
		c.numbers = append(c.numbers, p.Number)
		c.set.Add(p.Number)
	}
	s.postings.Keep(kind, nil, c, 8*len(c.set)+4*cap(c.numbers))
	return c
}
