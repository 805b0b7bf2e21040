package rank

import (
	"iter"
	"slices"
	"sort"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/query/corpus"
)

// Popularity applies to the popularText best items by text, and to the matches among the popularItems most popular items.
const (
	popularText  = 200
	popularItems = columns.MaxPopular
)

// boost raises a text score according to the item's popularity. The zero boost has no effect.
type boost struct {
	most        entity.Mass // the rank of the most popular item
	thousandths int         // relative boost for that item
}

func boostOf(index *corpus.Index) boost {
	if thousandths := index.Schema.Searched().Popularity; thousandths > 0 {
		if most := MostPopular(index); most != (entity.Mass{}) {
			return boost{most, thousandths}
		}
	}
	return boost{}
}

// raise returns c with its score boosted for the popularity rank.
func (b boost) raise(c candidate, rank entity.Mass) candidate {
	c.score = uint64(c.text) + uint64(c.text)*uint64(rank.Popularity(b.most))*uint64(b.thousandths)/(entity.MilliPerWeight<<16)
	return c
}

// podium holds the top candidates while the popularity boost is applied.
type podium struct {
	boost
	best []candidate // in order
}

func (p *podium) last() candidate { return p.best[len(p.best)-1] }

// mayEnter reports whether c would make the podium if its popularity were rank.
func (p *podium) mayEnter(c candidate, rank entity.Mass) bool {
	return p.raise(c, rank).compare(p.last()) <= 0
}

// promote boosts c, which must not be boosted yet, and moves it to its new position.
func (p *podium) promote(c candidate, rank entity.Mass) {
	if rank == (entity.Mass{}) {
		return
	}
	raised := p.raise(c, rank)
	if raised == c || raised.compare(p.last()) >= 0 {
		return
	}

	from := len(p.best) - 1
	if c.compare(p.last()) < 0 {
		from, _ = slices.BinarySearchFunc(p.best, c, candidate.compare)
	}
	to, _ := slices.BinarySearchFunc(p.best[:from], raised, candidate.compare)
	copy(p.best[to+1:], p.best[to:from])
	p.best[to] = raised
}

// withPopularity applies the popularity boost and returns the top places candidates. byText, which is not
// modified, must be sorted by text score and hold at least max(places, popularText) candidates, if there are
// that many.
func (r *relevance) withPopularity(byText []candidate, places int) []candidate {
	p := podium{boost: boostOf(r.index), best: slices.Clone(byText[:min(len(byText), places)])}
	if p.boost == (boost{}) {
		return p.best
	}

	first := byText[:min(len(byText), popularText)]
	numbers := make([]uint32, sort.Search(len(first), func(i int) bool { return !p.mayEnter(first[i], p.most) }))
	for i := range numbers {
		numbers[i] = first[i].number
	}
	for i, rank := range r.index.Columns.Scores.Ranks(numbers) {
		p.promote(first[i], rank)
	}

	// No remaining match has a higher text score than cut, so stop once even that score could not be boosted
	// onto the podium.
	cut := first[len(first)-1]
	bound := cut
	bound.number = 0
	if len(first) < popularText || !p.mayEnter(bound, p.most) {
		return p.best
	}
	for number, rank := range mostPopularItems(r.index) {
		if !r.found.Any.Has(number) {
			continue
		}
		// A lower-tier item cannot overtake a top-tier match.
		if mayPass := !p.last().leads || r.found.Leading.Has(number); mayPass {
			if c := r.candidate(number); c.compare(cut) > 0 {
				p.promote(c, rank)
			}
		}
		if !p.mayEnter(bound, rank) {
			break
		}
	}
	return p.best
}

// MostPopular returns the rank of the most popular visible item across all shards.
func MostPopular(index *corpus.Index) entity.Mass {
	if index.Shards != nil {
		return index.Shards.MostPopular
	}
	for _, rank := range mostPopularItems(index) {
		return rank
	}
	return entity.Mass{}
}

// mostPopularItems iterates over the numbers and ranks of the top popularItems visible items, most popular
// first.
func mostPopularItems(index *corpus.Index) iter.Seq2[uint32, entity.Mass] {
	return func(yield func(uint32, entity.Mass) bool) {
		if index.Visible != nil {
			visibleTop(index, yield)
			return
		}
		top := index.Columns.Scores.Top()
		for _, p := range top[:min(len(top), popularItems)] {
			if !yield(p.Number, p.Rank) {
				return
			}
		}
	}
}

// visibleTop implements mostPopularItems for a scoped index. It omits items without signals.
//
// It scans the popularity ranking until that has cost as much as ranking every item in the scope, and then
// does that for the rest.
func visibleTop(index *corpus.Index, yield func(number uint32, rank entity.Mass) bool) {
	left, yielded := max(patience(index.Columns, index.Visible.Len(), 1), 0), 0
	for p := range index.Columns.Scores.Ranking {
		switch {
		case p.Rank == entity.Mass{} || yielded == popularItems:
			return
		case index.Visible.Has(p.Number):
			yielded++
			if !yield(p.Number, p.Rank) {
				return
			}
			continue
		}
		left--
		if left < 0 {
			break
		}
	}
	if left >= 0 {
		return
	}

	var rated []*trending
	for n := range index.Visible.All() {
		if rank := index.Columns.Scores.Rank(n); rank != (entity.Mass{}) {
			rated = append(rated, &trending{sortable: sortable{table: index.Columns, number: n}, mass: rank})
		}
	}
	q := makeQueue(rated, func(a, b *trending) int { return b.compare(a) })
	for place := range min(len(rated), popularItems) {
		if x := q.pop(); place >= yielded && !yield(x.number, x.mass) {
			return
		}
	}
}
