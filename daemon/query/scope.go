package query

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/filter"
	"github.com/tidaldb/tidal/daemon/postings"
	"github.com/tidaldb/tidal/daemon/text"
)

// Scope is the part of a collection that exists for a request. A query with a Scope takes its dictionary and its statistics from
// that part alone, so that no correction, completion or score tells of the rest. The caller must also add Filter to the filter of
// the query, which selects the items. The zero Scope is the whole collection.
type Scope struct {
	Filter filter.Filter `json:"Filter,omitempty"`
	// SomeAttributes says that attributes are hidden. The settings in force search none of them, but former settings may have.
	SomeAttributes bool `json:"SomeAttributes,omitempty"`
	NoSKU          bool `json:"NoSKU,omitempty"` // items are not found by SKUAttribute
}

// IsZero reports whether s is the whole collection.
func (s Scope) IsZero() bool { return len(s.Filter) == 0 && !s.SomeAttributes && !s.NoSKU }

// lengthSample is the number of items from which the mean length of the texts in a scope is taken. The index has only the sum for
// the whole collection, and each length is a read from the store.
const lengthSample = 1000

// confine makes the index that of the items in the scope.
func (s *search) confine() error {
	if len(s.r.Scope.Filter) == 0 && (!s.r.Scope.SomeAttributes || s.index.Unindexed() == 0) {
		return nil
	}
	all := search{view: s.view, c: s.c, r: SearchRequest{Filter: s.r.Scope.Filter}, index: s.index, postings: s.postings}
	table, err := all.table()
	if err == nil {
		err = all.filter()
	}
	if err != nil {
		return err
	}
	all.narrow(table.Exists(), false)
	if all.without != nil {
		all.only.Remove(all.without)
	}
	s.only = slices.Clone(all.only) // The confined postings cannot exclude what the scope excludes.
	s.visible, s.columns, s.resident, s.postings = all.only, table, table, s.postings.Confined(all.only)
	if err := s.dropOutdated(); err != nil {
		return err
	}
	s.counted, err = s.visibleStats(all.postings)
	return err
}

// dropOutdated removes the items from s.visible that wait to be indexed. The index has the words of their former attributes or
// settings, which the scope may hide.
func (s *search) dropOutdated() error {
	if s.index.Left > 0 && s.r.Scope.SomeAttributes {
		s.visible.Remove(subset(s.visible, func(n uint32) bool { return s.columns.ID(n) > s.index.After }))
	}
	if s.index.Pending == 0 {
		return nil
	}
	pending := text.NewSet(s.index.Next)
	lower, upper := entity.PendingBounds(s.c.ID)
	err := s.view.Scan(lower, upper, func(key, _ []byte) error {
		pending.Add(entity.NumberIn(key))
		return nil
	})
	s.visible.Remove(pending)
	return err
}

// withVisibleWords returns those of numbers whose words in the index the scope shows.
func (s *search) withVisibleWords(numbers []uint32) []uint32 {
	return slices.DeleteFunc(slices.Clone(numbers), func(n uint32) bool { return s.visible != nil && !s.visible.Has(n) })
}

// visibleStats returns the statistics of the items in the scope.
func (s *search) visibleStats(whole *postings.Cached) (text.Stats, error) {
	items := uint64(s.visible.Len())
	kind := fmt.Sprintf("lengths %d %#v", items, s.r.Scope.Filter)
	return postings.Remember(whole, kind, nil, func() (_ text.Stats, size int, _ error) {
		var place, read, length uint64
		for number := range numbersOf(s.visible) {
			place++
			if (place-1)%(1+items/(lengthSample+1)) != 0 {
				continue
			}
			terms, ok, err := s.view.Get(entity.AppendTermsKey(nil, s.c.ID, number))
			if err != nil {
				return text.Stats{}, 0, err
			}
			if ok {
				read, length = read+1, length+text.LengthOf(terms)
			}
		}
		return text.Stats{Items: items, Length: length * items / max(read, 1)}, len(kind), nil
	})
}

// visibleTop returns the numbers of the most popular items in the scope, as columns.Columns.Popular does for all.
func (s *search) visibleTop() []uint32 {
	if s.top != nil {
		return s.top
	}
	order := func(a, b uint32) int {
		if order := s.columns.Rank(b).Compare(s.columns.Rank(a)); order != 0 {
			return order
		}
		return cmp.Compare(s.columns.ID(a), s.columns.ID(b))
	}
	all, _ := s.columns.Popular()
	top := slices.DeleteFunc(slices.Clone(all), func(n uint32) bool { return !s.visible.Has(n) })
	if len(top) < len(all) && len(all) == popularItems { // others follow them
		top = top[:0]
		for n := range numbersOf(s.visible) {
			if s.columns.Rank(n) != (entity.Mass{}) && (len(top) < popularItems || order(n, top[0]) < 0) {
				top = keep(top, n, popularItems, order)
			}
		}
		slices.SortFunc(top, order)
	}
	s.top = top
	return top
}

// hides reports whether a term of the index has no item in the scope.
func (s *search) hides(term []byte) (bool, error) {
	if s.visible == nil {
		return false, nil
	}
	h, err := s.postings.Head(term)
	return h.Items == 0, err
}
