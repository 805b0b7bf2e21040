package query

import (
	"errors"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/query/columns"
)

// popular raises the scores of candidates by their popularity: of the popularText best ones, and of all matches among the
// popularItems most popular items, which it adds. Candidates that cannot be among the first ones examined may keep their text
// score. It returns the candidates in their new order.
func (s *search) popular(candidates []candidate) ([]candidate, error) {
	settings := s.c.Searched()
	if settings.Popularity == 0 || len(candidates) == 0 {
		return candidates, nil
	}
	var err error
	if s.resident, err = columns.Resident(s.view, s.c.ID, s.index.Next); err != nil {
		return nil, err
	}
	most, err := s.mostPopular()
	if err != nil || most == (entity.Mass{}) {
		return candidates, err
	}
	raise := func(c *candidate, rank entity.Mass) {
		c.score = uint64(c.text) + uint64(c.text)*uint64(rank.Popularity(most))*uint64(settings.Popularity)/(entity.MilliPerWeight<<16)
	}
	// The last place that matters: that of the last one examined or, in an order that is merged with another one, of the last one there.
	// The candidate that has it by text alone needs at least its text score to stay ahead of another one.
	places := s.examined()
	if len(s.r.Vector) > 0 {
		places = max(places, FusedItems)
	}
	if places <= 0 {
		return candidates, nil
	}
	places = min(len(candidates), places)
	last := candidates[places-1]
	hopeful := func(c candidate, rank entity.Mass) bool {
		raise(&c, rank)
		return c.compare(last) <= 0
	}
	first := min(len(candidates), popularText)
	cut, rest := candidates[first-1], slices.Clone(candidates[first:])
	for i := range first {
		c := &candidates[i]
		if !hopeful(*c, most) {
			first = i
			break
		}
		rank, err := s.rankOf(c.number)
		if err != nil {
			return nil, err
		}
		raise(c, rank)
	}
	// The others are as they were, and behind all that were raised.
	slices.SortFunc(candidates[:first], candidate.compare)
	if last = candidates[places-1]; first < popularText {
		return candidates, nil
	}
	// No other match has a better text than cut, so the walk ends where even that would not be raised far enough.
	bound, raised := cut, false
	bound.number = 0
	err = s.eachPopularMatch(func(number uint32, rank entity.Mass) bool {
		if !hopeful(bound, rank) {
			return false
		}
		c := makeCandidate(number, s.sums.Get(number), len(s.words))
		if c.compare(cut) <= 0 || !hopeful(c, rank) {
			return true
		}
		at, among := slices.BinarySearchFunc(rest, c, candidate.compare)
		if raise(&c, rank); among {
			candidates[popularText+at] = c
		} else {
			candidates = append(candidates, c)
		}
		raised = true
		return true
	})
	if raised {
		slices.SortFunc(candidates, candidate.compare)
	}
	return candidates, err
}

// mostPopular returns the rank of the most popular item.
func (s *search) mostPopular() (most entity.Mass, err error) {
	if s.r.Common != nil {
		return s.r.Common.Most, nil
	}
	if top, ok := s.residentTop(); ok && len(top) > 0 {
		return s.resident.Rank(top[0]), nil
	}
	it := s.view.Iter(entity.RankBounds(s.c.ID))
	defer func() { err = errors.Join(err, it.Close()) }()
	if !it.First() {
		return most, it.Error()
	}
	most, _, err = entity.ParseRankKey(it.Key())
	return most, err
}

// eachPopularMatch calls do with each match among the most popular items, by falling rank, until it returns false.
func (s *search) eachPopularMatch(do func(number uint32, rank entity.Mass) bool) (err error) {
	if top, ok := s.residentTop(); ok {
		for _, number := range top {
			if s.sums.Get(number) != 0 && !do(number, s.resident.Rank(number)) {
				break
			}
		}
		return nil
	}
	it := s.view.Iter(entity.RankBounds(s.c.ID))
	defer func() { err = errors.Join(err, it.Close()) }()
	left := popularItems
	for ok := it.First(); ok && left > 0; ok = it.Next() {
		left--
		number, err := entity.ParseRankValue(it.Value())
		if err != nil {
			return err
		}
		if s.sums.Get(number) == 0 {
			continue
		}
		rank, _, err := entity.ParseRankKey(it.Key())
		if err != nil || !do(number, rank) {
			return err
		}
	}
	return nil
}

// residentTop returns the numbers of the most popular items, in order; false: they are not in memory.
func (s *search) residentTop() ([]uint32, bool) {
	if s.resident == nil {
		return nil, false
	}
	return s.resident.Popular()
}

// idOf returns the id of an item; false if it was deleted.
func (s *search) idOf(number uint32) (id string, ok bool, err error) {
	if s.resident != nil {
		id = s.resident.ID(number)
		return id, id != "", nil
	}
	record, ok, err := s.view.Get(entity.AppendNumberKey(nil, s.c.ID, number))
	return string(record), ok, err
}

// rankOf returns the rank of an item.
func (s *search) rankOf(number uint32) (entity.Mass, error) {
	if s.resident != nil {
		return s.resident.Rank(number), nil
	}
	name, ok, err := s.idOf(number)
	if err != nil || !ok {
		return entity.Mass{}, err
	}
	var row entity.Row
	if err := readRow(s.view, entity.AppendRowKey(nil, s.c.ID, name), &row); err != nil {
		return entity.Mass{}, fmt.Errorf("read row of item %q: %w", name, err)
	}
	return row.Rank(), nil
}

// byScore returns the items that the filter selects by falling signal score.
func (s *search) byScore() (SearchResult, error) {
	f, out, err := s.selected()
	if err != nil {
		return out, err
	}
	f.skip = s.r.Skip
	ranking, err := f.rank(s.r.Limit, s.r.Diversity)
	if err != nil {
		return out, err
	}
	for _, r := range ranking.Items {
		r.Score = s.c.Score(r.Mass, s.r.Now)
		out.Hits = append(out.Hits, Hit{Ranked: r})
	}
	out.Exhausted = ranking.Exhausted
	return out, nil
}
