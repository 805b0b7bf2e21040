package recommend

import (
	"cmp"
	"iter"
	"math"
	"slices"
	"sync"
)

// Ranking has the scores of all items that the neighbours have in one panel. It does not refer to that panel, and is owned by one
// goroutine. A nil Ranking has no items.
type Ranking struct {
	best    uint64 // the highest score before scores are scaled, but for Request.Own
	scored  ordinals[uint32]
	tallies []tally // by ordinal
	// order has the score and the inverted number of each item. A feed needs only the first of thousands, so they are sorted on
	// demand: order[:unsorted] is a heap, and the rest is ascending.
	order    []uint64
	unsorted int

	voters  []voter
	weights []uint32 // see Neighbours
}

// tally is what the neighbours say about an item.
type tally struct {
	score uint64
	item  uint32 // as in an Interest
	users uint32
}

// voter is a neighbour with their items.
type voter struct {
	neighbour
	items    []Interest
	strength float64
	latest   uint32 // 0: the age of an interest does not count
}

// vote returns what the voter adds to the score of one of their items. It is below 2^49.
func (v *voter) vote(x Interest) uint64 {
	apart, age := int64(max(x.Time, v.anchor)-min(x.Time, v.anchor)), int64(max(v.latest, x.Time)-x.Time)
	return uint64(int64(v.strength / math.Sqrt(math.Sqrt(float64(day+apart))*float64(day+age))))
}

// Scored is an item with its score.
type Scored struct {
	Number uint32
	Score  uint64 // at most One, which the best item has
	Users  int    // neighbours who are interested in it
}

// rankings has released rankings. Each has up to a megabyte, and collecting that would cost more than the scores.
var rankings = sync.Pool{New: func() any { return new(Ranking) }}

// Release ends the use of r.
func (r *Ranking) Release() {
	if r != nil {
		clear(r.voters)
		rankings.Put(r)
	}
}

// Rank scores the items of the neighbours, and first takes the steps that n lacks, as the only panel. Release the result.
func (p *Panel) Rank(request Request, n *Neighbours) *Ranking {
	for n.Step < Steps-1 {
		n.Add(p.Step(request, n))
	}
	r := p.score(request, n)
	best := float64(max(n.Best, r.best, 1))
	r.order, r.unsorted = r.order[:0], len(r.tallies)
	for i := range r.tallies {
		t := &r.tallies[i]
		t.score = uint64(int64(min(float64(int64(t.score))/best, 1) * One))
		r.order = append(r.order, t.score<<32|uint64(^r.scored.keys[i]))
	}
	for i := len(r.order)/2 - 1; i >= 0; i-- {
		sink(r.order, i)
	}
	return r
}

// score returns a ranking without an order, whose scores are not scaled.
func (p *Panel) score(request Request, n *Neighbours) *Ranking {
	r := rankings.Get().(*Ranking)
	r.voters, r.weights, r.best = r.voters[:0], n.Weights, 0
	entries := 0
	for i, size := range n.Sizes[:min(len(n.Sizes), n.Len())] {
		v := voter{neighbour: n.at(i)}
		v.items, v.strength = p.itemsOf(v.user), float64(v.overlap)*(1<<32)/math.Sqrt(float64(max(size, 1)))
		if !request.Like {
			v.latest = n.Latest
		}
		r.voters, entries = append(r.voters, v), entries+len(v.items)
	}
	r.scored.reset(entries)
	tallies := slices.Grow(r.tallies[:0], entries)
	for i := range r.voters {
		v := &r.voters[i]
		for _, x := range v.items {
			number := p.number(x.Item)
			if number == 0 {
				continue
			}
			at := r.scored.add(number)
			if at == len(tallies) {
				tallies = append(tallies, tally{item: x.Item})
			}
			tallies[at].score += v.vote(x)
			tallies[at].users++
		}
	}
	r.tallies = tallies
	own := make([]uint64, len(tallies)/64+1)
	for _, number := range request.Own {
		if at := r.scored.find(number); at >= 0 {
			own[at/64] |= 1 << (at % 64)
		}
	}
	for at := range tallies {
		t := &tallies[at]
		users := len(p.index.usersOf(t.item))
		t.score = uint64(int64(float64(int64(t.score)) / math.Sqrt(float64(users+fewUsers))))
		if own[at/64]&(1<<(at%64)) == 0 {
			r.best = max(r.best, t.score)
		}
	}
	return r
}

// Len returns the number of items.
func (r *Ranking) Len() int {
	if r == nil {
		return 0
	}
	return len(r.order)
}

// At returns the item at a place below Len. Items are ordered by descending score, then by ascending number.
func (r *Ranking) At(place int) Scored {
	at := len(r.order) - 1 - place
	for r.unsorted > at {
		r.unsorted--
		r.order[0], r.order[r.unsorted] = r.order[r.unsorted], r.order[0]
		if r.unsorted > 0 {
			sink(r.order[:r.unsorted], 0)
		}
	}
	return r.Find(^uint32(r.order[at]))
}

// All iterates over the items in order.
func (r *Ranking) All() iter.Seq[Scored] {
	return func(yield func(Scored) bool) {
		for place := 0; place < r.Len() && yield(r.At(place)); place++ {
		}
	}
}

// Find returns the item with a number. It has no users and no score if no neighbour is interested in it.
func (r *Ranking) Find(number uint32) Scored {
	x := Scored{Number: number}
	if r == nil {
		return x
	}
	if at := r.scored.find(number); at >= 0 {
		x.Score, x.Users = r.tallies[at].score, int(r.tallies[at].users)
	}
	return x
}

// Reasons returns the places of the given items that have a part in the score of an item of r, the largest part first.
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

// Lower returns what is left of a score of the item with this number, if r is the ranking for disliked items.
func (r *Ranking) Lower(number uint32, score uint64) uint64 {
	return score - score*r.Find(number).Score*FallPercent/(100*One)
}
