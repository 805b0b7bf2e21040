// Package selection is the second stage of a search or feed. It determines which items may appear in the
// result: they must satisfy the filter and phrases, not be hidden by the user, and contain the query words,
// if there are any.
//
// It does no scoring or ordering. Counts, facets and sorted lists are computed from the selection, so they
// are exact on every page.
package selection

import (
	"fmt"
	"maps"
	"slices"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/interpret"
	"github.com/tidaldb/tidal/daemon/query/panel"
)

// Conditions holds a request's constraints other than its query words.
type Conditions struct {
	Filter  filter.Filter
	Phrases []interpret.Constraint
	Without []string // ids of items to leave out

	User    string                    // optional; items that this user hides are left out
	Pending map[string]entity.HardNeg // see corpus.Pending.Hides
	Unseen  bool                      // also leave out items that User has interacted with
}

// Selection is an immutable set of the items that satisfy Conditions.
//
// A search needs all of them as bitmaps. A feed is usually filled from the most popular items, so its
// Selection is lazy: it tests items one at a time, and reads whole columns only if that turns out to be
// cheaper.
type Selection struct {
	corpus *corpus.Corpus

	only    text.Set // nil means all items; disjoint from without
	without text.Set // may be nil
	closed  bool     // unnumbered items are excluded

	filter    filter.Filter // the whole filter, for testing unnumbered items
	undecided []undecided
	tests     []func(number uint32) bool

	// hidden and ids are checked for each item before it is admitted, unless listed reports that the sets
	// already exclude them.
	listed bool
	hidden hiddenItems
	ids    []string // ascending

	// The sets never reflect these.
	seen  map[uint32]bool
	shown Shown
}

// Of returns the items that satisfy conditions. It returns an *api.Problem if a phrase's words are too
// common.
func Of(c *corpus.Corpus, conditions Conditions) (*Selection, error) {
	return within(c, nil, conditions)
}

// within is like Of, but needs to be correct only for matches, a set taken from the postings that it does not
// modify. A nil set means all items.
func within(c *corpus.Corpus, matches text.Set, conditions Conditions) (*Selection, error) {
	s, err := begin(c, conditions)
	if err != nil {
		return nil, err
	}
	if matches != nil || len(conditions.Phrases) > 0 {
		s.dropDeleted()
	}
	if err := s.listExcluded(conditions); err != nil {
		return nil, err
	}

	// The costlier conditions come later, so that they read only the blocks and the items that are left.
	if matches != nil && len(s.undecided)+len(conditions.Phrases) > 0 {
		s.narrow(c.CopySet(matches), false)
	}
	s.decide()
	if err := s.keepPhrases(conditions.Phrases); err != nil {
		return nil, err
	}
	s.settle()
	return s, nil
}

// Lazily is like Of, for a caller that tests items one at a time. It ignores Phrases and Unseen.
func Lazily(c *corpus.Corpus, conditions Conditions) (*Selection, error) {
	s, err := begin(c, conditions)
	if err != nil {
		return nil, err
	}

	// A radius filter is evaluated for whole blocks anyway.
	areFew := s.only != nil && len(s.undecided) > 0 && s.only.Len() <= columns.MaxPopular
	if areFew || conditions.Filter.HasCircle() {
		s.decide()
	}
	for _, u := range s.undecided {
		s.tests = append(s.tests, u.test(c))
	}
	s.settle()
	return s, nil
}

// Exactly returns a Selection of exactly items, which it retains.
func Exactly(c *corpus.Corpus, items text.Set) *Selection {
	return &Selection{corpus: c, only: items, closed: true, listed: true}
}

// begin returns a Selection with only the selective conditions applied.
func begin(c *corpus.Corpus, conditions Conditions) (_ *Selection, err error) {
	s := &Selection{corpus: c, filter: conditions.Filter, ids: slices.Sorted(slices.Values(conditions.Without))}
	s.hidden, err = hiddenBy(c.Items, conditions.User, conditions.Pending)
	if err != nil {
		return nil, err
	}
	return s, s.filterPosted()
}

// narrow intersects s with items, or subtracts them if not is set. It takes ownership of items.
func (s *Selection) narrow(items text.Set, not bool) {
	switch {
	case not && s.without == nil:
		s.without = items
	case not:
		s.without.AddAll(items)
	case s.only == nil:
		s.only = items
	default:
		s.only.Keep(items)
	}
}

// settle finishes building s.
func (s *Selection) settle() {
	if s.only != nil && s.without != nil {
		s.only.Remove(s.without)
	}
}

// listExcluded makes the sets reflect the items that are hidden, seen or left out.
func (s *Selection) listExcluded(conditions Conditions) error {
	s.listed = true
	if conditions.Unseen {
		requester, err := panel.Read(s.corpus.View, s.corpus.Schema.ID, conditions.User)
		if err != nil {
			return err
		}
		seen := s.corpus.NewSet()
		for _, number := range requester.Items {
			seen.Add(number)
		}
		s.narrow(seen, true)
	}

	excluded, err := s.excludedByID()
	if excluded != nil {
		s.narrow(excluded, true)
	}
	return err
}

// excludedByID returns a new set of the hidden and explicitly excluded items, or nil if there are none.
func (s *Selection) excludedByID() (text.Set, error) {
	hidden, err := s.hidden.all()
	if err != nil || len(hidden)+len(s.ids) == 0 {
		return nil, err
	}
	return s.corpus.Numbered(append(hidden, s.ids...))
}

// IsLazy reports whether Has tests conditions item by item.
func (s *Selection) IsLazy() bool { return len(s.undecided) > 0 }

// Decided returns the same items as a Selection that is not lazy.
func (s *Selection) Decided() *Selection {
	if !s.IsLazy() {
		return s
	}

	decided := *s
	if s.only != nil {
		decided.only = s.corpus.CopySet(s.only)
	}
	decided.decide()
	decided.settle()
	return &decided
}

// ExceptSeen returns a copy of s that also excludes numbers.
func (s *Selection) ExceptSeen(numbers []uint32) *Selection {
	rest := *s
	rest.seen = make(map[uint32]bool, len(s.seen)+len(numbers))
	maps.Copy(rest.seen, s.seen)
	for _, number := range numbers {
		rest.seen[number] = true
	}
	return &rest
}

// ExceptShown returns s without the items of earlier pages.
func (s *Selection) ExceptShown(shown Shown) *Selection {
	rest := *s
	rest.shown = shown
	return &rest
}

// Restricts reports whether Has is false for any item.
func (s *Selection) Restricts() bool { return s.only != nil || s.without != nil || s.IsLazy() }

// Has is a cheap check of whether an item is selected, based only on its number. Admits is the definitive
// check. The number 0 represents an unnumbered item.
func (s *Selection) Has(number uint32) bool {
	if number == 0 {
		return !s.closed
	}
	if s.only != nil && !s.only.Has(number) || s.without.Has(number) {
		return false
	}
	for _, holds := range s.tests {
		if !holds(number) {
			return false
		}
	}
	return true
}

// IsSeen reports whether an item was given to ExceptSeen.
func (s *Selection) IsSeen(number uint32) bool { return s.seen[number] }

// Admits reports whether an item may appear in the result.
func (s *Selection) Admits(id string, number uint32) (bool, error) {
	if s.seen[number] || s.shown.Has(id) || !s.Has(number) {
		return false, nil
	}
	if number == 0 && len(s.filter) > 0 {
		item, _, err := s.corpus.Item(id)
		if err != nil || !s.filter.Matches(id, item.Attrs) {
			return false, err
		}
	}
	if s.listed && number != 0 {
		return true, nil
	}

	if _, excluded := slices.BinarySearch(s.ids, id); excluded {
		return false, nil
	}
	hidden, err := s.hidden.has(id)
	if err != nil {
		return false, fmt.Errorf("read who hides item %q: %w", id, err)
	}
	return !hidden, nil
}

// AdmitsNumber is like Admits, for an item for which Has is true. It reads the id only if the user hides any
// items, so the caller must have passed the items in Conditions.Without to ExceptSeen.
func (s *Selection) AdmitsNumber(number uint32) (bool, error) {
	if s.listed || s.hidden.isEmpty() {
		return !s.seen[number], nil
	}
	return s.Admits(s.corpus.Columns.ID(number), number)
}

// Members returns the items for which Has is true, or nil if they are not materialized as a set. The caller
// must not modify it.
func (s *Selection) Members() text.Set {
	mayLackNumbers := !s.closed && !s.corpus.Columns.Numbered() // Only a walk finds such items.
	if s.IsLazy() || mayLackNumbers {
		return nil
	}
	return s.only
}

// Set returns the items with numbers for which Has is true. The caller must not change it. REQUIRES: s is not lazy.
func (s *Selection) Set() text.Set {
	if s.only != nil {
		return s.only
	}
	all := s.corpus.Columns.Exists()
	if s.without != nil {
		all.Remove(s.without)
	}
	return all
}

// Keep removes everything that s does not admit from items. It ignores ExceptShown. REQUIRES: s is not lazy.
func (s *Selection) Keep(items text.Set) error {
	s.keepListed(items)
	for number := range s.seen {
		items.Delete(number)
	}
	if s.listed {
		return nil
	}

	excluded, err := s.excludedByID()
	if excluded != nil {
		items.Remove(excluded)
	}
	return err
}

// keepListed removes the items from a set that the sets of s exclude.
func (s *Selection) keepListed(items text.Set) {
	if s.only != nil {
		items.Keep(s.only)
	} else if s.without != nil {
		items.Remove(s.without)
	}
}

// Narrowed returns the intersection of s and items. REQUIRES: s is not lazy.
func (s *Selection) Narrowed(items text.Set) *Selection {
	rest := *s
	rest.only = s.corpus.CopySet(items)
	s.keepListed(rest.only)
	return &rest
}
