package query

import (
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/filter"
	"github.com/tidaldb/tidal/daemon/panel"
	"github.com/tidaldb/tidal/daemon/text"
)

// filter finds the items that the filter selects and excludes, and those that the user hides.
func (s *search) filter() error {
	if left := s.r.Filter.Unindexed(s.index); len(left) > 0 {
		s.keeps = left.Keeps
	}
	for _, c := range s.r.Filter {
		if len(c.Ranges) > 0 {
			continue // checked item by item
		}
		having := text.NewSet(s.index.Next)
		for _, value := range c.Values {
			for _, form := range filter.Forms(value) {
				term := text.AppendValueTerm(nil, filter.Key(c.Attribute), form)
				h, err := s.postings.Head(term)
				if err == nil {
					err = s.postings.Each(term, h, having.AddPostings)
				}
				if err != nil {
					return err
				}
			}
		}
		switch {
		case c.Not:
			s.exclude(having)
		case s.only == nil:
			s.only = having
		default:
			s.only.Keep(having)
		}
	}
	return s.hide()
}

func (s *search) exclude(items text.Set) {
	if s.without == nil {
		s.without = text.NewSet(s.index.Next)
	}
	for i := range items {
		s.without[i] |= items[i]
	}
}

// hide excludes the items that the user hides, and those of SearchRequest.Without and Unseen.
func (s *search) hide() error {
	if s.r.Unseen {
		p, err := panel.Read(s.view, s.c.ID, s.r.User)
		if err != nil {
			return err
		}
		seen := text.NewSet(s.index.Next)
		for _, n := range p.Items {
			seen.Add(n)
		}
		s.exclude(seen)
	}
	ids := slices.Clip(s.r.Without)
	if s.r.User != "" {
		f := feed{view: s.view, c: s.c.ID, schema: s.c, pending: s.r.Pending}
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
	hidden := text.NewSet(s.index.Next)
	var row entity.Row
	for _, id := range ids {
		record, ok, err := s.view.Get(entity.AppendRowKey(nil, s.c.ID, id))
		if err == nil && ok {
			err = row.Decode(record)
		}
		if err != nil {
			return fmt.Errorf("read row of item %q: %w", id, err)
		}
		if ok {
			hidden.Add(row.Number)
		}
	}
	s.exclude(hidden)
	return nil
}

// selects reports whether an item may be found.
func (s *search) selects(number uint32) bool {
	return (s.only == nil || s.only.Has(number)) && (s.without == nil || !s.without.Has(number))
}
