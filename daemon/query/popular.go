package query

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/entity"
)

// popular raises the scores of candidates by their popularity: of the popularText best ones, and of all matches among the
// popularItems most popular items, which it adds. It returns the candidates in their new order, at least so many places.
func (s *search) popular(candidates []candidate, places int) []candidate {
	settings := s.c.Searched()
	if settings.Popularity == 0 || len(candidates) == 0 {
		return candidates
	}
	most := s.mostPopular()
	if most == (entity.Mass{}) {
		return candidates
	}
	raised := func(c candidate, rank entity.Mass) candidate { return c.raised(rank, most, settings.Popularity) }
	best := slices.Clone(candidates[:min(len(candidates), places)])
	last := &best[len(best)-1]
	hopeful := func(c candidate, rank entity.Mass) bool { return raised(c, rank).compare(*last) <= 0 }
	promote := func(c candidate, rank entity.Mass) {
		if now := raised(c, rank); now != c && now.compare(*last) < 0 {
			from := len(best) - 1
			if c.compare(*last) < 0 {
				from, _ = slices.BinarySearchFunc(best, c, candidate.compare)
			}
			to, _ := slices.BinarySearchFunc(best[:from], now, candidate.compare)
			copy(best[to+1:], best[to:from])
			best[to] = now
		}
	}
	first := candidates[:min(len(candidates), popularText)]
	numbers := make([]uint32, 0, len(first))
	for _, c := range first {
		if !hopeful(c, most) {
			break
		}
		numbers = append(numbers, c.number)
	}
	for i, rank := range s.table.Ranks(numbers) {
		promote(first[i], rank)
	}

	// No other match has a better text than cut, so the walk ends where even that would not be raised far enough.
	cut := first[len(first)-1]
	bound := cut
	if bound.number = 0; len(first) < popularText || !hopeful(bound, most) {
		return best
	}
	for number, rank := range s.popularItems {
		sum := s.sums.Get(number)
		if sum == 0 {
			continue
		}
		if c := makeCandidate(number, sum, len(s.words)); c.compare(cut) > 0 {
			promote(c, rank)
		}
		if !hopeful(bound, rank) {
			break
		}
	}
	return best
}

// raised returns c with the score that its rank gives it, beside that of the most popular item. popularity is in thousandths.
func (c candidate) raised(rank, most entity.Mass, popularity int) candidate {
	c.score = uint64(c.text) + uint64(c.text)*uint64(rank.Popularity(most))*uint64(popularity)/(entity.MilliPerWeight<<16)
	return c
}

// mostPopular returns the rank of the most popular item.
func (s *search) mostPopular() entity.Mass {
	if s.r.Common != nil {
		return s.r.Common.Most
	}
	for _, rank := range s.popularItems {
		return rank
	}
	return entity.Mass{}
}

// popularItems iterates over the numbers and the ranks of the most popular items in the scope, in the order of the ranking.
func (s *search) popularItems(yield func(number uint32, rank entity.Mass) bool) {
	if s.visible != nil {
		s.visibleTop(yield)
		return
	}
	top := s.table.Top()
	for _, p := range top[:min(len(top), popularItems)] {
		if !yield(p.Number, p.Rank) {
			return
		}
	}
}

// byScore returns the items that the filter selects by falling signal score.
func (s *search) byScore() (SearchResult, error) {
	f, out, err := s.selected()
	if err != nil {
		return out, err
	}
	f.skip, f.shown = s.r.Skip, s.r.Shown
	ranking, err := f.rank(s.r.Limit, s.r.Diversity)
	if err != nil {
		return out, err
	}
	for _, r := range ranking.Items {
		r.Score = s.c.Score(r.Mass, s.r.Now)
		out.Hits = append(out.Hits, Hit{Ranked: r})
	}
	out.Exhausted, out.Passed = ranking.Exhausted, ranking.Passed
	return out, nil
}
