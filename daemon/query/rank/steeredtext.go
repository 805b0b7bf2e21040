package rank

import (
	"cmp"
	"math"

	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/interpret"
	"github.com/tidaldb/tidal/daemon/query/selection"
)

// This file applies boosts and personalization exactly to relevance ranking: each item's score is its
// unboosted score times its factors. Items are offered in groups, starting with those that get bonuses on top
// of their text scores. Each group stops once even the highest factor could not reach the window, so a mild
// boost usually needs only the top items by text score.

// steeredCandidate is a candidate with its boosted score.
type steeredCandidate struct {
	candidate
	factors Factors
	factor  float64 // their product
	product float64
}

func steer(c candidate, f Factors) steeredCandidate {
	factor := f.Product()
	return steeredCandidate{candidate: c, factors: f, factor: factor, product: float64(c.score) / text.ScoreUnit * factor}
}

func (c steeredCandidate) compare(o steeredCandidate) int {
	if c.leads == o.leads {
		if order := cmp.Or(cmp.Compare(o.product, c.product), cmp.Compare(o.factor, c.factor)); order != 0 {
			return order
		}
	}
	return c.candidate.compare(o.candidate)
}

// steeredRelevance collects the top items of one boosted search.
type steeredRelevance struct {
	*relevance
	*Steering
	best   Factors // see Steering.highest
	places int

	top     []steeredCandidate // a heap once it is full
	offered text.Set           // items already offered with their final scores
}

// ByRelevance is like the ByRelevance function, but applies s's factors. Matches still come before partial
// matches.
func (s *Steering) ByRelevance(index *corpus.Index, q *interpret.Query, found *selection.Matches, scores Scores, w Window) (Ranking, error) {
	if s == nil || w.Places <= 0 || found.Items == 0 {
		return ByRelevance(index, q, found, scores, w)
	}

	r := &steeredRelevance{relevance: newRelevance(index, q, found), Steering: s, best: s.highest(), places: w.Places, offered: index.NewSet()}
	front, err := r.collect(r.bestByText(textPlaces(w), scores.first), w)
	ranking := Ranking{Total: found.Items, ByText: true, Front: front}
	if err != nil || front != nil && front.Undecided {
		return ranking, err
	}

	sortInTurn(index.Columns, r.top, steeredCandidate.compare)
	window := make([]candidate, len(r.top))
	ranking.Entries = make([]Entry, len(r.top))
	for i, c := range r.top {
		x := c.entry()
		x.Score, x.Factors, x.Full = c.product, c.factors, found.All.Has(c.number)
		ranking.Entries[i] = x
		window[i] = c.candidate
	}
	if front != nil {
		front.LowestRaised = lowestRaised(window)
	}
	return ranking, nil
}

// collect offers every item that could reach the window. byText holds the top candidates by text score.
func (r *steeredRelevance) collect(byText []candidate, w Window) (front *Front, _ error) {
	best, standings, count := r.withContenders(byText, Window{Places: 1, Cutoff: w.Cutoff})
	contenders := best[:count]
	reads := maxContenders
	if r.index.Shards != nil && w.Cutoff == nil && len(standings) > 0 {
		front = &Front{Standings: standings}
		reads = w.Places + spareReads
	}
	for _, c := range contenders {
		r.offered.Add(c.number)
	}

	first := byText[:min(len(byText), popularText)]
	r.offerFirst(first)
	done, err := r.offerContenders(contenders, reads)
	if err != nil {
		return nil, err
	}
	if !done {
		front.Undecided = true
		return front, nil
	}
	if len(first) == r.found.Items {
		return front, nil
	}

	r.offerPopular(first[len(first)-1])
	for _, c := range byText[len(first):] {
		r.offer(c)
	}
	if cut := byText[len(byText)-1]; len(byText) < r.found.Items && r.mayEnter(cut, r.best) {
		r.offerLiked(cut)
		err = r.offerOthers(cut)
	}
	return front, err
}

func (r *steeredRelevance) mayEnter(c candidate, f Factors) bool {
	return len(r.top) < r.places || steer(c, f).compare(r.top[0]) < 0
}

func (r *steeredRelevance) add(c candidate, f Factors) {
	if r.mayEnter(c, f) {
		r.top = keep(r.top, steer(c, f), r.places, steeredCandidate.compare)
	}
}

// offer adds an item, unless it has been offered with a higher score.
func (r *steeredRelevance) offer(c candidate) {
	if r.offered.Has(c.number) {
		return
	}
	r.offered.Add(c.number)
	if r.mayEnter(c, r.best) {
		r.add(c, r.factorsOf(c.number))
	}
}

// offerBeyond scores and adds an item whose text score is no higher than cut's. raise applies any bonus to a
// candidate.
func (r *steeredRelevance) offerBeyond(number uint32, cut candidate, raise func(candidate) candidate) {
	if !r.found.Any.Has(number) || r.offered.Has(number) {
		return
	}
	r.offered.Add(number)

	cut.number = number
	if f := r.factorsOf(number); r.mayEnter(raise(cut), f) {
		r.add(raise(r.candidate(number)), f)
	}
}

// offerFirst offers the best items by text, to all of which popularity applies.
func (r *steeredRelevance) offerFirst(first []candidate) {
	popularity := boostOf(r.index)
	if popularity == (boost{}) {
		for _, c := range first {
			r.offer(c)
		}
		return
	}

	numbers := make([]uint32, len(first))
	for i, c := range first {
		numbers[i] = c.number
	}
	for i, rank := range r.index.Columns.Scores.Ranks(numbers) {
		r.offer(popularity.raise(first[i], rank))
	}
}

// offerContenders is like proximity.reorder, but applies the factors.
func (r *steeredRelevance) offerContenders(contenders []candidate, reads int) (done bool, _ error) {
	if len(contenders) == 0 {
		return true, nil
	}
	p, err := newProximity(r.relevance)
	if err != nil {
		return false, err
	}

	steered := make([]steeredCandidate, len(contenders))
	for i, c := range contenders {
		steered[i] = steer(c, r.factorsOf(c.number))
	}
	sortInTurn(r.index.Columns, steered, steeredCandidate.compare)

	for _, c := range steered {
		found := p.every.perfect()
		if !r.mayEnter(p.raise(c.candidate, found), c.factors) {
			continue
		}

		if !p.isIdentified(c.number) {
			possible := p.pairsOf(c.number)
			if possible == 0 || !r.mayEnter(p.raise(c.candidate, possible.perfect()), c.factors) {
				r.add(c.candidate, c.factors)
				continue
			}
			if reads == 0 {
				return false, nil
			}
			reads--
			found, err = p.measure(c.number, possible)
			if err != nil {
				return false, err
			}
		}
		r.add(p.raise(c.candidate, found), c.factors)
	}
	return true, nil
}

// offerPopular offers the remaining items that get a popularity boost. None has a higher text score than cut.
func (r *steeredRelevance) offerPopular(cut candidate) {
	popularity := boostOf(r.index)
	if popularity == (boost{}) {
		return
	}

	cut.number = 0
	for number, rank := range mostPopularItems(r.index) {
		if !r.found.Any.Has(number) {
			continue
		}
		if !r.mayEnter(popularity.raise(cut, rank), r.best) {
			return
		}
		r.offerBeyond(number, cut, func(c candidate) candidate { return popularity.raise(c, rank) })
	}
}

// offerLiked offers the remaining interests and items with votes. It goes through the shorter of two lists: the items that were found,
// or all with votes. The latter costs more for each item, because it is sorted on the way.
func (r *steeredRelevance) offerLiked(cut candidate) {
	const sortingCost = 4
	if r.taste == nil {
		return
	}

	asItIs := func(c candidate) candidate { return c }
	if liked := r.taste.affinity.liked; r.found.Items < sortingCost*liked.Len() {
		for number := range r.found.Any.All() {
			if liked.Find(number).Score > 0 || r.taste.interests.Has(number) {
				r.offerBeyond(number, cut, asItIs)
			}
		}
		return
	}

	for number, ceiling := range r.taste.liked() {
		if !r.mayEnter(cut, Factors{Boost: r.best.Boost, Personal: ceiling}) {
			return
		}
		r.offerBeyond(number, cut, asItIs)
	}
}

// offerOthers offers the items whose scores depend only on text and boosts: first the matches, then the
// partial matches.
func (r *steeredRelevance) offerOthers(cut candidate) error {
	if !r.mayEnter(cut, Factors{Boost: r.best.Boost, Personal: r.taste.ceiling(0)}) {
		return nil
	}
	if cut.leads {
		if err := r.offerTier(r.found.Leading, cut); err != nil {
			return err
		}
		cut = candidate{score: math.MaxUint32} // There is no bound on the next tier's text scores.
	}
	if !r.mayEnter(cut, r.best) {
		return nil
	}

	rest := r.index.NewSet()
	rest.SetDifference(r.found.Any, r.found.Leading)
	return r.offerTier(rest, cut)
}

// offerTier implements offerOthers for the items of one tier. Any that have not been offered yet sort after
// cut by text score.
func (r *steeredRelevance) offerTier(items text.Set, cut candidate) error {
	offerAll := func(items text.Set, personal float64) error {
		return r.boosts.Divide(items, func(part selection.Part) (bool, error) {
			ceiling := Factors{Boost: part.Highest, Personal: personal}
			hasChance := r.mayEnter(cut, ceiling)
			if hasChance && part.Uniform {
				r.offerClass(part.Items, cut.leads, ceiling)
			}
			return hasChance, nil
		})
	}
	if r.taste == nil || r.taste.exact == nil {
		return offerAll(items, 1)
	}

	some := r.index.CopySet(items)
	some.Keep(r.taste.exact)
	if err := offerAll(some, exactFactor); err != nil {
		return err
	}
	some.SetDifference(items, r.taste.exact)
	return offerAll(some, 1)
}

// offerClass offers the top of items by text score, all of which have the factors in ceiling. One round is
// enough unless dislikes or a demotion lower their personal factors.
func (r *steeredRelevance) offerClass(items text.Set, leads bool, ceiling Factors) {
	const growth = 8
	for limit := r.places; ; limit *= growth {
		best := appendCandidates(nil, topOf(r.index, r.query, r.found.Tiers, items, limit), leads)
		for _, c := range best {
			r.offer(c)
		}
		if len(best) < limit || !r.mayEnter(best[limit-1], ceiling) {
			return
		}
	}
}
