package query

import (
	"iter"
	"math/bits"
	"slices"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/filter"
	"github.com/tidaldb/tidal/daemon/filter/column"
	"github.com/tidaldb/tidal/daemon/panel"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/text"
)

// A value that more than one of broadShare items have is broad, unless fewer than broadItems have it. Its column then decides a
// condition faster than its postings, because the result is cached by block.
const (
	broadShare = 32
	broadItems = 4096
)

// filter finds exactly the items that the filter selects and excludes, and those that the user hides.
func (s *search) filter() error {
	if err := s.filterPosted(); err != nil {
		return err
	}
	s.filterColumns()
	return s.hide()
}

// filterPosted applies the conditions that name few items, and leaves the others in s.undecided. Those are decided later, for the
// items that are left by then.
func (s *search) filterPosted() error {
	s.undecided = nil
	for _, c := range s.r.Filter {
		having, err := s.posted(c)
		if err != nil {
			return err
		}
		if having == nil {
			s.undecided = append(s.undecided, c)
		} else {
			s.narrow(having, c.Not)
		}
	}
	return nil
}

// filterColumns applies the conditions in s.undecided.
func (s *search) filterColumns() {
	if s.only == nil && len(s.undecided) > 0 {
		s.only = s.table.Exists()
	}
	for _, c := range s.undecided {
		s.table.Tested(c).Keep(c, s.only)
	}
	s.undecided = nil
}

// filterFeed makes f rank only the items that the filter selects. A feed along the ranking usually ends among the most popular items,
// so it tests their values alone, and leaves the pass over whole columns to feed.list.
func (s *search) filterFeed(f *feed, alongRanking bool) error {
	if err := s.filterPosted(); err != nil {
		return err
	}
	list := func() {
		s.filterColumns()
		s.restrict(f)
	}
	if !alongRanking || len(s.undecided) == 0 || s.only != nil && s.only.Len() <= popularItems {
		list()
		return nil
	}

	conditions := s.undecided
	tests := make([]func(number uint32) bool, len(conditions))
	for i, c := range conditions {
		tests[i] = s.table.Tested(c).Test(c)
	}
	f.filter = s.r.Filter
	f.list = list
	f.selects = func(number uint32) bool {
		if !s.selects(number) {
			return false
		}
		for i, holds := range tests {
			if number != 0 && holds(number) == conditions[i].Not {
				return false
			}
		}
		return true
	}
	return nil
}

// narrow keeps only the given items or, with not, only the others. It may keep the set, which is one of s.table.
func (s *search) narrow(items text.Set, not bool) {
	switch {
	case not:
		s.exclude(items)
	case s.only == nil:
		s.only = items
	default:
		s.only.Keep(items)
	}
}

// posted returns the items for which c holds, without regard to c.Not; nil: the index cannot find them, or its column is faster.
func (s *search) posted(c filter.Condition) (text.Set, error) {
	if c.Attribute == filter.ID && len(c.Ranges) == 0 && !c.Any {
		return s.named(c.Values)
	}
	if !c.Indexed() || s.index.Left > 0 { // A walk may not have reached all items.
		return nil, nil
	}

	terms := make([][]byte, len(c.Values))
	heads := make([]text.Head, len(c.Values))
	items := 0
	for i, value := range c.Values {
		terms[i] = text.AppendValueTerm(nil, filter.Key(c.Attribute), filter.Key(value))
		var err error
		heads[i], err = s.allPostings.Head(terms[i])
		if err != nil {
			return nil, err
		}
		items += int(heads[i].Items)
	}

	// The postings have the former values of pending items, so the column decides about those.
	attribute := s.table.Tested(c)
	outdated := attribute.Outdated()
	if items+outdated.Len() > max(s.table.Items()/broadShare, broadItems) && s.table.Converted() {
		return nil, nil
	}

	having := s.table.NewSet()
	for i, term := range terms {
		if err := s.allPostings.Each(term, heads[i], having.AddPostings); err != nil {
			return nil, err
		}
	}
	if outdated != nil {
		having.Remove(outdated)
		outdated.Keep(s.table.Exists())
		holds := attribute.Test(c)
		for n := range numbersOf(outdated) {
			if holds(n) {
				having.Add(n)
			}
		}
	}
	return having, nil
}

// named returns the items with these ids.
func (s *search) named(ids []string) (text.Set, error) {
	items := s.table.NewSet()
	var row entity.Row
	for _, id := range ids {
		ok, err := findRow(s.view, entity.AppendRowKey(nil, s.c.ID, id), &row)
		if err != nil {
			return nil, err
		}
		if ok && row.Number != 0 {
			items.Add(row.Number)
		}
	}
	return items, nil
}

// numbersOf iterates over a set in ascending order.
func numbersOf(set text.Set) iter.Seq[uint32] {
	return func(yield func(uint32) bool) {
		for i, word := range set {
			for ; word != 0; word &= word - 1 {
				if !yield(uint32(i*64 + bits.TrailingZeros64(word))) {
					return
				}
			}
		}
	}
}

// blocksOf iterates over the blocks in which a set of s.table has items.
func (s *search) blocksOf(set text.Set) iter.Seq2[uint32, *column.Bits] {
	return func(yield func(uint32, *column.Bits) bool) {
		for block := range s.table.Blocks() {
			if items := columns.BitsOf(set, block); *items != (column.Bits{}) && !yield(block, items) {
				return
			}
		}
	}
}

// exclude may keep the set, which is one of s.table.
func (s *search) exclude(items text.Set) {
	if s.without == nil {
		s.without = items
	} else {
		s.without.AddAll(items)
	}
}

// hide excludes the items that the user hides, and those of SearchRequest.Without and Unseen.
func (s *search) hide() error {
	if s.r.Unseen {
		p, err := panel.Read(s.view, s.c.ID, s.r.User)
		if err != nil {
			return err
		}
		seen := s.table.NewSet()
		for _, n := range p.Items {
			seen.Add(n)
		}
		s.exclude(seen)
	}
	ids := slices.Clip(s.r.Without)
	if s.r.User != "" {
		f := s.newFeed()
		if err := f.hideFrom(s.r.User); err != nil {
			return err
		}
		hidden, err := f.hiddenItems()
		if err != nil {
			return err
		}
		ids = append(ids, hidden...)
	}
	if len(ids) == 0 {
		return nil
	}
	hidden, err := s.named(ids)
	if err != nil {
		return err
	}
	s.exclude(hidden)
	return nil
}

// newFeed returns a feed of all items.
func (s *search) newFeed() *feed {
	return &feed{view: s.view, c: s.c.ID, schema: s.c, table: s.table, pending: s.r.Pending}
}

// selects reports whether an item may be found. No set decides about an item without a number: see feed.excluded.
func (s *search) selects(number uint32) bool {
	return (s.only == nil || s.only.Has(number) || number == 0) && (s.without == nil || !s.without.Has(number))
}

// restrict makes f rank only the items that s selects.
func (s *search) restrict(f *feed) {
	f.filter = s.r.Filter
	if s.only == nil && s.without == nil {
		return
	}
	f.selects = s.selects
	if s.only == nil {
		return
	}
	if s.without != nil {
		s.only.Remove(s.without)
	}
	if s.table.Numbered() { // otherwise there may be items without numbers, which only a walk finds
		f.members = &members{set: s.only, count: s.only.Len()}
	}
}

// selectedSet returns the items that s selects, and keeps them in s.only.
func (s *search) selectedSet() text.Set {
	if s.only == nil {
		s.only = s.table.Exists()
	}
	if s.without != nil {
		s.only.Remove(s.without)
	}
	return s.only
}

// selected counts the items that the filter selects, and their facets. f ranks them.
func (s *search) selected() (f *feed, out SearchResult, err error) {
	f = s.newFeed()
	s.restrict(f)
	all := s.only == nil && s.without == nil
	if all && len(s.r.Facets)+len(s.r.Bounds) == 0 && s.index.Unindexed() == 0 {
		return f, SearchResult{Matches: int(s.index.Items)}, nil
	}
	items := s.selectedSet()
	out.Matches = items.Len()
	err = s.describe(&out, items)
	return f, out, err
}

// dropDeleted leaves out the items that are deleted and still in the postings, so that they are not counted.
func (s *search) dropDeleted() {
	if s.only != nil { // No filter selects a deleted item.
		return
	}
	deleted := s.table.Outdated(column.IDs)
	if deleted == nil {
		return
	}
	deleted.Remove(s.table.Exists())
	if deleted.Len() > 0 {
		s.exclude(deleted)
	}
}

// eachPostings calls do with each part of the postings of a term.
func (s *search) eachPostings(term []byte, do func([]byte) error) error {
	h, err := s.postings.Head(term)
	if err != nil {
		return err
	}
	return s.postings.Each(term, h, do)
}
