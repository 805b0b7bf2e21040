package selection

import (
	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/corpus"
)

// A value is broad if it occurs in more than 1/broadShare of the items, and in more than broadItems. Its
// column then evaluates a condition faster than its postings, because results are cached by block.
const (
	broadShare = 32
	broadItems = 4096
)

// undecided is a condition that has not been applied to a Selection's sets.
type undecided struct {
	filter.Condition
	// granted, if not nil, holds the items that match alternatives already evaluated and removed from the
	// condition.
	granted text.Set
}

// filterPosted applies the filter's selective conditions using postings, and leaves the others undecided.
func (s *Selection) filterPosted() error {
	for _, condition := range s.filter {
		if len(condition.Either) > 0 {
			if err := s.filterEither(condition.Either); err != nil {
				return err
			}
			continue
		}

		having, err := posted(s.corpus, condition)
		if err != nil {
			return err
		}
		if having == nil {
			s.undecided = append(s.undecided, undecided{Condition: condition})
		} else {
			s.narrow(having, condition.Not)
		}
	}
	return nil
}

// filterEither is filterPosted for alternatives.
func (s *Selection) filterEither(alternatives filter.Filter) error {
	var rest undecided
	for _, condition := range alternatives {
		having, err := posted(s.corpus, condition)
		if err != nil {
			return err
		}
		if having == nil {
			rest.Either = append(rest.Either, condition)
			continue
		}

		if condition.Not {
			others := s.corpus.Columns.Exists()
			others.Remove(having)
			having = others
		}
		if rest.granted != nil {
			having.AddAll(rest.granted)
		}
		rest.granted = having
	}

	if len(rest.Either) == 0 {
		s.narrow(rest.granted, false)
	} else {
		s.undecided = append(s.undecided, rest)
	}
	return nil
}

// decide applies the undecided conditions using their columns.
func (s *Selection) decide() {
	if s.only == nil && len(s.undecided) > 0 {
		s.only = s.corpus.Columns.Exists()
	}
	for _, u := range s.undecided {
		if u.granted == nil {
			s.corpus.Columns.Keep(u.Condition, s.only)
			continue
		}
		kept := s.corpus.CopySet(s.only)
		kept.Keep(u.granted)
		s.corpus.Columns.Keep(u.Condition, s.only)
		s.only.AddAll(kept)
	}
	s.undecided, s.tests = nil, nil
}

// test returns a function that reports whether an item satisfies u.
func (u undecided) test(c *corpus.Corpus) func(number uint32) bool {
	holds := c.Columns.Test(u.Condition)
	if u.granted == nil {
		return holds
	}
	return func(number uint32) bool { return u.granted.Has(number) || holds(number) }
}

// posted returns a new set of the items that satisfy condition, ignoring its Not field. It returns nil if the
// index cannot evaluate the condition, or if the column would be faster.
func posted(c *corpus.Corpus, condition filter.Condition) (text.Set, error) {
	if condition.Attribute == filter.ID && len(condition.Ranges) == 0 && !condition.Any {
		return c.Numbered(condition.Values)
	}
	if !condition.Indexed() || c.Columns.Index().Left > 0 { // Reindexing may not have reached all items.
		return nil, nil
	}
	postings, err := c.AllPostings()
	if err != nil {
		return nil, err
	}

	terms := make([][]byte, len(condition.Values))
	heads := make([]text.Head, len(condition.Values))
	items := 0
	for i, value := range condition.Values {
		terms[i] = text.AppendValueTerm(nil, filter.Key(condition.Attribute), filter.Key(value))
		heads[i], err = postings.Head(terms[i])
		if err != nil {
			return nil, err
		}
		items += int(heads[i].Items)
	}
	outdated := c.Columns.Tested(condition).Outdated()
	if isBroad := items+outdated.Len() > max(c.Columns.Items()/broadShare, broadItems); isBroad && c.Columns.Converted() {
		return nil, nil
	}

	having := c.NewSet()
	for i, term := range terms {
		l, err := postings.List(term, heads[i])
		if err != nil {
			return nil, err
		}
		l.AddTo(having)
	}
	if outdated != nil {
		correct(c, condition, having, outdated)
	}
	return having, nil
}

// correct re-evaluates condition from the column for the outdated items, whose postings still reflect their
// old values. It modifies both sets.
func correct(c *corpus.Corpus, condition filter.Condition, having, outdated text.Set) {
	having.Remove(outdated)
	outdated.Keep(c.Columns.Exists())
	holds := c.Columns.Tested(condition).Test(condition)
	for n := range outdated.All() {
		if holds(n) {
			having.Add(n)
		}
	}
}

// dropDeleted leaves out the items that are deleted and still in the postings, so that they are not counted.
func (s *Selection) dropDeleted() {
	if s.only != nil { // No filter selects a deleted item.
		return
	}
	deleted := s.corpus.Columns.Outdated(column.IDs)
	if deleted == nil {
		return
	}

	deleted.Remove(s.corpus.Columns.Exists())
	if !deleted.IsEmpty() {
		s.narrow(deleted, true)
	}
}
