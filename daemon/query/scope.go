package query

import (
	"fmt"
	"iter"
	"math/bits"
	"slices"

	"github.com/tidaldb/tidal/daemon/closing"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/filter"
	"github.com/tidaldb/tidal/daemon/filter/column"
	"github.com/tidaldb/tidal/daemon/postings"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/text"
)

// Scope is the part of a collection that exists for a request. A query with a Scope takes its dictionary and its statistics from
// that part alone, so that no correction, completion or score tells of the rest. The caller must also add Filter to the filter of
// the query, which selects the items. The zero Scope is the whole collection.
type Scope struct {
	Filter filter.Filter `json:"Filter,omitempty"`
	// SomeAttributes says that attributes are hidden. The settings in force search none of them, but former settings may have.
	SomeAttributes bool `json:"SomeAttributes,omitempty"`
	NoSKU          bool `json:"NoSKU,omitempty"` // items are not found by entity.SKUAttribute
}

// IsZero reports whether s is the whole collection.
func (s Scope) IsZero() bool { return len(s.Filter) == 0 && !s.SomeAttributes && !s.NoSKU }

// lengthSample is the number of items from which the mean length of the texts in a scope is taken. The index has only the sum for
// the whole collection, and each length is a read from the store.
const lengthSample = 1000

// confine makes the index that of the items in the scope.
func (s *search) confine() (err error) {
	if len(s.r.Scope.Filter) == 0 && (!s.r.Scope.SomeAttributes || s.index.Unindexed() == 0) {
		return nil
	}
	all := search{view: s.view, c: s.c, table: s.table, r: SearchRequest{Filter: s.r.Scope.Filter}, index: s.index, allPostings: s.allPostings}
	if err := all.filter(); err != nil {
		return err
	}
	s.visible = all.selectedSet()
	s.only = s.table.NewSet() // The confined postings cannot exclude what the scope excludes.
	copy(s.only, s.visible)
	s.dropOutdated()
	if err := s.table.Err(); err != nil {
		return err
	}

	s.postings = s.allPostings.Confined(s.visible)
	s.counted, err = s.visibleStats()
	return err
}

// dropOutdated removes the items from s.visible whose words in the index the scope may hide.
func (s *search) dropOutdated() {
	if s.index.Left > 0 && s.r.Scope.SomeAttributes { // The walk has not replaced the words of former settings yet.
		for n := range numbersOf(s.visible) {
			if s.table.ID(n) > s.index.After {
				s.visible.Delete(n)
			}
		}
	}

	// The former words of a pending item are no secret if it still has them, or if it was in the scope when it had them. That is
	// sure if nothing has changed that the scope tests. All columns of a new or unknown item count as changed, even its id.
	reworded := s.table.Outdated(column.Words)
	if reworded == nil {
		return
	}
	tested := []*columns.Attribute{s.table.IDs()}
	for _, c := range s.r.Scope.Filter {
		tested = append(tested, s.table.Tested(c))
	}
	for _, attribute := range tested {
		if moved := attribute.Outdated(); moved != nil {
			moved.Keep(reworded)
			s.visible.Remove(moved)
		}
	}
}

// withVisibleWords returns those of numbers whose words in the index the scope shows.
func (s *search) withVisibleWords(numbers []uint32) []uint32 {
	return slices.DeleteFunc(slices.Clone(numbers), func(n uint32) bool { return s.visible != nil && !s.visible.Has(n) })
}

// visibleStats returns the statistics of the items in the scope.
func (s *search) visibleStats() (text.Stats, error) {
	items := uint64(s.visible.Len())
	kind := fmt.Sprintf("lengths %d %#v", items, s.r.Scope.Filter)
	return postings.Remember(s.allPostings, kind, nil, func() (_ text.Stats, size int, err error) {
		records := s.view.Iter(entity.TermsBounds()) // It is cheaper than a separate read for each of these ascending keys.
		defer closing.Into(&err, records)

		var read, length uint64
		for number := range sampleOf(s.visible, int(1+items/(lengthSample+1))) {
			terms, ok, err := records.Get(entity.AppendTermsKey(nil, s.c.ID, number))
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

// sampleOf iterates over the first item of a set, and over every step-th one from there.
func sampleOf(set text.Set, step int) iter.Seq[uint32] {
	return func(yield func(uint32) bool) {
		skip := 0
		for i, word := range set {
			for ; skip < bits.OnesCount64(word); skip += step {
				rest := word
				for range skip {
					rest &= rest - 1
				}
				if !yield(uint32(i*64 + bits.TrailingZeros64(rest))) {
					return
				}
			}
			skip -= bits.OnesCount64(word)
		}
	}
}

// visibleTop is search.popularItems for a scope. It leaves out the items without signals.
//
// It walks along the ranking until that has cost as much as ranking all items of the scope, and takes the remaining ones from those.
func (s *search) visibleTop(yield func(number uint32, rank entity.Mass) bool) {
	f := feed{table: s.table, members: &members{s.visible, int(s.counted.Items)}}
	patience, yielded := max(f.patience(1), 0), 0
	for p := range s.table.Ranking {
		switch {
		case p.Rank == entity.Mass{} || yielded == popularItems:
			return
		case s.visible.Has(p.Number):
			yielded++
			if !yield(p.Number, p.Rank) {
				return
			}
			continue
		}
		patience--
		if patience < 0 {
			break
		}
	}
	if patience >= 0 {
		return
	}

	var rated []*trending
	for n := range numbersOf(s.visible) {
		if rank := s.table.Rank(n); rank != (entity.Mass{}) {
			rated = append(rated, &trending{sortable: sortable{table: s.table, number: n}, mass: rank})
		}
	}
	q := makeQueue(rated, func(a, b *trending) int { return b.compare(a) })
	for place := range min(len(rated), popularItems) {
		if x := q.pop(); place >= yielded && !yield(x.number, x.mass) {
			return
		}
	}
}

// hides reports whether a term of the index has no item in the scope.
func (s *search) hides(term []byte) (bool, error) {
	if s.visible == nil {
		return false, nil
	}
	h, err := s.postings.Head(term)
	return h.Items == 0, err
}
