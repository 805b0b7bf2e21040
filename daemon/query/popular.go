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
	last := candidates[min(len(candidates), places)-1]
	hopeful := func(c candidate) bool {
		raise(&c, most)
		return c.compare(last) <= 0
	}
	popular := map[uint32]entity.Mass{}
	var added []uint32
	if lowest := candidates[len(candidates)-1]; len(candidates) >= popularText && hopeful(lowest) {
		if popular, added, err = s.popularMatches(); err != nil {
			return nil, err
		}
	}
	for i := range candidates {
		c := &candidates[i]
		rank, ok := popular[c.number]
		delete(popular, c.number)
		if !ok {
			if i >= popularText || !hopeful(*c) {
				continue
			}
			if rank, err = s.rankOf(c.number); err != nil {
				return nil, err
			}
		}
		raise(c, rank)
	}
	for _, number := range added {
		if rank, ok := popular[number]; ok {
			c := makeCandidate(number, s.sums.Get(number), len(s.words))
			raise(&c, rank)
			candidates = append(candidates, c)
		}
	}
	slices.SortFunc(candidates, candidate.compare)
	return candidates, nil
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

// popularMatches returns the rank of each match among the most popular items, and their numbers in order.
func (s *search) popularMatches() (popular map[uint32]entity.Mass, numbers []uint32, err error) {
	popular = map[uint32]entity.Mass{}
	if top, ok := s.residentTop(); ok {
		for _, number := range top {
			if s.sums.Get(number) != 0 {
				popular[number] = s.resident.Rank(number)
				numbers = append(numbers, number)
			}
		}
		return popular, numbers, nil
	}
	it := s.view.Iter(entity.RankBounds(s.c.ID))
	defer func() { err = errors.Join(err, it.Close()) }()
	left := popularItems
	for ok := it.First(); ok && left > 0; ok = it.Next() {
		left--
		number, err := entity.ParseRankValue(it.Value())
		if err != nil {
			return nil, nil, err
		}
		if s.sums.Get(number) == 0 {
			continue
		}
		rank, _, err := entity.ParseRankKey(it.Key())
		if err != nil {
			return nil, nil, err
		}
		popular[number] = rank
		numbers = append(numbers, number)
	}
	return popular, numbers, it.Error()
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
