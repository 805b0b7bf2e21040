package recommend

import (
	"cmp"
	"iter"
	"math"
	"math/bits"
	"slices"
	"sync"
)

// Ranking holds the scores of all the neighbours' items in one panel. It does not reference the panel, and is
// not safe for concurrent use. A nil Ranking is empty.
type Ranking struct {
	best    uint64 // highest unscaled score, excluding Request.Own
	scored  numberSet
	tallies []tally // by index in scored; element 0 collects unresolved aliases
	// order holds each item's orderKey. It is sorted lazily, because a feed needs only the top few of
	// thousands of items.
	order  []uint64
	sorted int // length of the sorted prefix of order

	// Parallel slices covering all voters' interests.
	interests []Interest
	places    []uint32 // the item's index in scored

	voters  []voter
	weights []uint32 // see Neighbours
}

// tally accumulates the neighbours' votes for an item.
type tally struct {
	score uint64
	item  uint32 // as in an Interest
	users uint8  // at most maxNeighbours
	// evidence is the number of given items that the item's voters share with the request, summed over the voters. It
	// saturates.
	evidence uint8
	count    uint8 // see index.countOf
	isOwn    bool  // see Request.Own
}

// voter is a neighbour with their items.
type voter struct {
	neighbour
	items    []Interest
	strength float64
	latest   uint32 // 0 if the age of an interest is ignored
}

// vote returns v's contribution to the score of x's item. It decays with x's age and with its distance in
// time from v.anchor, and is always below 2^49.
func (v *voter) vote(x Interest) uint64 {
	apart, age := int64(max(x.Time, v.anchor)-min(x.Time, v.anchor)), int64(max(v.latest, x.Time)-x.Time)
	return uint64(int64(v.strength / math.Sqrt(math.Sqrt(float64(day+apart))*float64(day+age))))
}

// Scored is an item with its score.
type Scored struct {
	Number uint32
	Score  uint64 // at most One
	Users  int    // neighbours who are interested in it
}

// rankings pools Ranking values. Each takes up to a megabyte, and garbage collection would cost more than
// scoring.
var rankings = sync.Pool{New: func() any { return new(Ranking) }}

// newRanking returns a ranking without voters.
func newRanking() *Ranking {
	r := rankings.Get().(*Ranking)
	r.voters = r.voters[:0]
	return r
}

// Release returns r to the pool. It must not be used afterwards.
func (r *Ranking) Release() {
	if r != nil {
		clear(r.voters)
		rankings.Put(r)
	}
}

// Rank scores the neighbours' items. If n is incomplete, it first runs the missing steps as the only panel.
// The caller must release the result.
func (p *Panel) Rank(request Request, n *Neighbours) *Ranking {
	var r *Ranking
	if n.Step == 0 {
		r = p.votersAlone(request, n)
	} else {
		for n.Step < Steps-1 {
			n.Add(p.Step(request, n))
		}
		r = p.votersOf(n)
	}

	r.score(p, request, n)
	best := float64(max(n.Best, r.best, 1))
	r.scale(p, best, !request.Like)
	return r
}

// score sums the votes for each item, without scaling or ordering the results.
//
// Each phase is a separate loop with almost no data-dependent branches, which lets the CPU overlap the square
// roots and cache misses of many items.
func (r *Ranking) score(p *Panel, request Request, n *Neighbours) {
	r.weights = n.Weights
	for i := range r.voters {
		v := &r.voters[i]
		v.strength = float64(v.overlap) * (1 << 32) / math.Sqrt(float64(max(n.Sizes[i], 1)))
		if !request.Like {
			v.latest = n.Latest
		}
	}

	r.placeItems(p)
	r.sumVotes()
	for _, number := range request.Own {
		r.tallies[r.scored.find(number)].isOwn = true
	}
	r.weighByRarity(&p.index)
}

// placeItems fills interests, scored and places, and makes an empty tally for each item.
func (r *Ranking) placeItems(p *Panel) {
	interests := r.interests[:0]
	for i := range r.voters {
		interests = append(interests, r.voters[i].items...)
	}
	r.interests = interests

	numbers := resized(r.places, len(interests))
	highest := uint32(0)
	for i, x := range interests {
		numbers[i] = p.number(x.Item)
		highest = max(highest, numbers[i])
	}

	r.tallies = resized(r.tallies, r.scored.fill(numbers, highest))
	clear(r.tallies)
	r.places = numbers
}

// sumVotes adds each vote to the tally of its item.
func (r *Ranking) sumVotes() {
	places := r.places
	for i := range r.voters {
		v := &r.voters[i]
		v.addVotes(r.tallies, places)
		places = places[len(v.items):]
	}

	// Discard the votes for unresolved aliases. Find returns this tally for any item that has no score.
	r.tallies[0] = tally{}
}

// addVotes adds v's votes to tallies. places starts with the tally indexes of v's items.
func (v *voter) addVotes(tallies []tally, places []uint32) {
	var vote uint64
	var time uint32
	shared := bits.OnesCount32(v.shared)
	for i, x := range v.items {
		// Items from one purchase or one batch of signals share a timestamp, so the vote can be reused.
		if x.Time != time || i == 0 {
			vote = v.vote(x)
			time = x.Time
		}
		t := &tallies[places[i]]
		t.score += vote
		t.item = x.Item
		t.users++
		t.evidence = uint8(min(int(t.evidence)+shared, math.MaxUint8))
	}
}

// commonness returns the divisor for the votes of an item with the given number of users.
func commonness(users int) float64 { return math.Sqrt(float64(users + fewUsers)) }

// commonnessOfFew is a lookup table of commonness for user counts below manyUsers.
var commonnessOfFew = func() (table [manyUsers + 1]float64) {
	for users := range table {
		table[users] = commonness(users)
	}
	return table
}()

// weighByRarity discounts popular items and records the highest score in r.best.
func (r *Ranking) weighByRarity(x *index) {
	tallies := r.tallies[1:]
	for i := range tallies {
		tallies[i].count = x.countOf(tallies[i].item)
	}

	best := uint64(0)
	for i := range tallies {
		t := &tallies[i]
		divisor := commonnessOfFew[t.count]
		if t.count == manyUsers {
			divisor = commonness(len(x.usersOf(t.item)))
		}
		t.score = uint64(int64(float64(int64(t.score)) / divisor))
		if !t.isOwn {
			best = max(best, t.score)
		}
	}
	r.best = best
}

// confidence is a lookup table of the share of its score that an item keeps, by its evidence. Without this shrinkage,
// one user who happens to share one item could outvote everything that is known about popularity.
var confidence = func() (table [math.MaxUint8 + 1]float64) {
	for evidence := range table {
		table[evidence] = float64(evidence) / float64(evidence+evenEvidence)
	}
	return table
}()

// scale normalizes the scores relative to best, discounts weak ones if asked to, and fills r.order.
func (r *Ranking) scale(p *Panel, best float64, discounts bool) {
	tallies := r.tallies[1:]
	order := resized(r.order, len(tallies))
	for i := range tallies {
		t := &tallies[i]
		share := float64(int64(t.score)) / best
		if share > 1 {
			share = 1
		}
		if discounts {
			share *= confidence[t.evidence]
		}
		t.score = uint64(int64(share * One))
		order[i] = orderKey(t.score, p.number(t.item))
	}
	r.order = order
	r.sorted = 0
}

// orderKey returns a key that sorts by descending score, then ascending number. Its low 32 bits are the
// number.
func orderKey(score uint64, number uint32) uint64 { return (One-score)<<32 | uint64(number) }

// Len returns the number of items.
func (r *Ranking) Len() int {
	if r == nil {
		return 0
	}
	return len(r.order)
}

// At returns the item at index place, which must be below Len. Items are ordered by descending score, then
// ascending number.
func (r *Ranking) At(place int) Scored {
	const leastSorted = 64 // usually enough for a page
	if place >= r.sorted {
		// Grow the sorted prefix fourfold each time to keep the number of passes small.
		end := min(max(4*place, leastSorted), len(r.order))
		moveLowest(r.order[r.sorted:], end-r.sorted)
		slices.Sort(r.order[r.sorted:end])
		r.sorted = end
	}
	return r.Find(uint32(r.order[place]))
}

// All iterates over the items in order.
func (r *Ranking) All() iter.Seq[Scored] {
	return func(yield func(Scored) bool) {
		for place := 0; place < r.Len() && yield(r.At(place)); place++ {
		}
	}
}

// Find looks up an item by number. Score and Users are 0 if no neighbour is interested in it.
func (r *Ranking) Find(number uint32) Scored {
	if r == nil {
		return Scored{Number: number}
	}
	t := &r.tallies[r.scored.find(number)]
	return Scored{Number: number, Score: t.score, Users: int(t.users)}
}

// Reasons returns the indexes of the given items that contribute to an item's score, largest contribution
// first.
func (r *Ranking) Reasons(number uint32) (places []int) {
	item := r.tallies[r.scored.find(number)].item
	var parts [MaxGiven]uint64
	for i := range r.voters {
		v := &r.voters[i]
		at := slices.IndexFunc(v.items, func(x Interest) bool { return x.Item == item })
		for k := 0; at >= 0 && k < min(len(r.weights), MaxGiven); k++ {
			if v.shared&(1<<k) != 0 {
				parts[k] += max(v.vote(v.items[at])/uint64(max(v.overlap, 1)), 1) * uint64(r.weights[k])
			}
		}
	}
	for k, part := range parts {
		if part > 0 {
			places = append(places, k)
		}
	}
	slices.SortStableFunc(places, func(a, b int) int { return cmp.Compare(parts[b], parts[a]) })
	return places
}

// Lower returns score after the penalty for item number. r must be the ranking for disliked items.
func (r *Ranking) Lower(number uint32, score uint64) uint64 {
	return score - score*r.Find(number).Score*FallPercent/(100*One)
}
