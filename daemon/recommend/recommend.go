// Package recommend scores items for a user by what similar users have interacted with (user-based collaborative
// filtering).
//
// Its input is a sample of users, each with the last items that they interacted with. A sampled user is similar to the
// requesting user if both interacted with the same items, above all with rare ones. Each of the most similar users adds
// their similarity to the score of each of their items. Only integers are used, so every member computes the same
// scores from the same state, in whatever order the sample is read.
//
// The package is pure: no clock, no I/O, no goroutine. Callers: panel, query, data.
package recommend

import (
	"cmp"
	"iter"
	"math/bits"
	"slices"
)

const (
	// MaxItems is the number of a user's newest items that count.
	MaxItems = 64
	// MaxUsers is the number of users to sample.
	MaxUsers = 2000
	// MaxSimilar is the number of similar users whose items are scored.
	MaxSimilar = 100
	// MaxReasons is the number of items that an explanation names.
	MaxReasons = 3
	// One is the highest score.
	One = 1_000_000
	// PopularityPercent is the highest score that an item can have because it is popular, in percent of One.
	PopularityPercent = 30
)

// Sample finds what sampled users have in common with one user.
type Sample struct {
	items []uint32 // numbers of the user's items, newest first, at most MaxItems
	// place has the place of each item in items plus 1, by a hash of its number: at the first free place from there on.
	place [16 * MaxItems]uint8
	like  bool
}

// sampled is a user of the sample.
type sampled struct {
	items      []uint32
	shared     uint64 // bit i is set if the user interacted with Sample.items[i]
	similarity uint64 // at most 2^44
}

// ForUser returns a sample for a user who interacted with items, newest first.
func ForUser(items []uint32) *Sample {
	items = items[:min(len(items), MaxItems)]
	s := &Sample{items: items}
	for i, n := range items {
		at := hash(n)
		for s.place[at] != 0 {
			at = (at + 1) % len(s.place)
		}
		s.place[at] = uint8(i + 1)
	}
	return s
}

// hash returns a place in Sample.place. Most of these are free, so that the search for another item rarely goes on.
func hash(n uint32) int { return int(n * 0x9e3779b1 >> 22) }

// find returns the first place of an item in s.items; -1: it has none.
func (s *Sample) find(n uint32) int {
	for at := hash(n); s.place[at] != 0; at = (at + 1) % len(s.place) {
		if i := int(s.place[at] - 1); s.items[i] == n {
			return i
		}
	}
	return -1
}

// ForItems returns a sample that finds what goes with items. It is that of an imaginary user who interacted with
// exactly these, but popular items count less.
func ForItems(items []uint32) *Sample {
	s := ForUser(items)
	s.like = true
	return s
}

// Ranking has the scored items of a sample: every item of a similar user, also those that the requesting user interacted with. It
// is owned by one goroutine.
type Ranking struct {
	// Best is the highest score before scores are scaled.
	Best uint64

	scored ordinals
	scores []uint64 // by ordinal
	users  []uint16 // by ordinal
	// order has the score and the inverted number of each item. A feed needs only the first of thousands, so they are sorted on
	// demand: order[:unsorted] is a heap, and the rest is ascending.
	order    []uint64
	unsorted int

	items   []uint32 // of the requesting user
	similar []sampled
	rarity  [MaxItems]uint64
}

// Scored is an item with its score.
type Scored struct {
	Number uint32
	Score  uint64 // at most One, which the best item has
	Users  int    // similar users who interacted with it
}

// Len returns the number of items.
func (r *Ranking) Len() int { return len(r.order) }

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
	x, _ := r.Find(^uint32(r.order[at]))
	return x
}

// All iterates over the items in order.
func (r *Ranking) All() iter.Seq[Scored] {
	return func(yield func(Scored) bool) {
		for place := 0; place < r.Len() && yield(r.At(place)); place++ {
		}
	}
}

// Find returns the item with a number; false: no similar user has interacted with it.
func (r *Ranking) Find(number uint32) (Scored, bool) {
	i := r.scored.find(number)
	if i < 0 {
		return Scored{}, false
	}
	return Scored{Number: number, Score: r.scores[i], Users: int(r.users[i])}, true
}

// Rank scores the items of the users of c that are most similar.
func (s *Sample) Rank(c Cohort) *Ranking {
	r := &Ranking{items: s.items}
	shared, with := c.overlap(s)
	for i := range s.items {
		r.rarity[i] = rarity(with[i])
	}
	r.similar = mostSimilar(c.members, shared, &r.rarity)
	s.score(r, c)
	r.scale(r.Best)
	return r
}

// score sets the scores and r.Best from the similar users.
func (s *Sample) score(r *Ranking, c Cohort) {
	most := 0
	for _, u := range r.similar {
		most += len(u.items)
	}
	r.scored = makeOrdinals(most)
	scores, users := make([]uint64, most), make([]uint16, most)
	for _, u := range r.similar {
		for _, n := range u.items {
			i := r.scored.add(n)
			scores[i] += u.similarity // at most MaxSimilar · 2^44
			users[i]++
		}
	}
	r.scores, r.users = scores[:len(r.scored.numbers)], users
	if s.like {
		discount(r.scores, c.census(&r.scored))
	}
	for _, score := range r.scores {
		r.Best = max(r.Best, score)
	}
}

// mostSimilar returns the users with an item in common, the most similar ones first. shared is from Cohort.overlap.
func mostSimilar(members []*Member, shared []uint64, rarity *[MaxItems]uint64) []sampled {
	// A heap of the highest similarities so far, inverted, so that the lowest is at the root.
	highest := slices.Repeat([]uint64{^uint64(0)}, MaxSimilar)
	similar := make([]sampled, 0, min(len(shared), 4*MaxSimilar))
	tooLow := func(u sampled) bool { return u.similarity < ^highest[0] }
	for place, common := range shared {
		if common == 0 {
			continue
		}
		var sum uint64
		for rest := common; rest != 0; rest &= rest - 1 {
			sum += rarity[bits.TrailingZeros64(rest)]
		}
		items := members[place].Items
		if sum*sum<<8 < ^highest[0]*uint64(len(items)) { // as tooLow, without the division
			continue
		}
		if len(similar) == 4*MaxSimilar {
			similar = slices.DeleteFunc(similar, tooLow)
		}
		u := sampled{items: items, shared: common, similarity: similarity(sum, len(items))}
		similar, highest[0] = append(similar, u), ^u.similarity
		sink(highest, 0)
	}
	similar = slices.DeleteFunc(similar, tooLow)
	slices.SortFunc(similar, func(a, b sampled) int {
		if a.similarity != b.similarity {
			return cmp.Compare(b.similarity, a.similarity)
		}
		return slices.Compare(a.items, b.items)
	})
	return similar[:min(len(similar), MaxSimilar)]
}

// similarity returns that of a sampled user with so many items. sum adds up the rarities of the items in common: it is at most
// 2^12 for each of 64 items in each of 64 shards.
func similarity(sum uint64, items int) uint64 { return sum * sum << 8 / uint64(items) }

// fewUsers is added to the number of users who interacted with an item. Otherwise items of a single user would come first.
const fewUsers = 10

// discount divides the score of each item by the square root of the number of sampled users who interacted with it, plus
// fewUsers.
func discount(scores []uint64, all census) {
	var roots [256]struct{ users, root uint32 } // nearly all items have one of a few counts
	for i := range scores {
		n := all.users(i)
		known := &roots[uint8(n)]
		if known.root == 0 || known.users != n {
			known.users, known.root = n, uint32(root((uint64(n)+fewUsers)<<16))
		}
		scores[i] = scores[i] << 8 / uint64(known.root)
	}
}

// scale scales the scores so that best, and any higher score, becomes One, and prepares their order.
func (r *Ranking) scale(best uint64) {
	best = max(best, 1)
	r.order, r.unsorted = make([]uint64, len(r.scores)), len(r.scores)
	var last, scaled uint64
	for i, score := range r.scores {
		if score != last { // most items have one user, and so the score of the item before them
			high, low := bits.Mul64(min(score, best), One)
			scaled, _ = bits.Div64(high, low, best) // best is above high
			last = score
		}
		r.scores[i], r.order[i] = scaled, scaled<<32|uint64(^r.scored.numbers[i])
	}
	for i := len(r.order)/2 - 1; i >= 0; i-- {
		sink(r.order, i)
	}
}

// Because returns the numbers of the requesting user's items that contributed most to the score of item n: at most
// MaxReasons, the most important one first. They are the items that the user has in common with the similar users who
// interacted with n.
func (r *Ranking) Because(n uint32) []uint32 {
	var share [MaxItems]uint64
	for _, u := range r.similar {
		if !slices.Contains(u.items, n) {
			continue
		}
		for rest := u.shared; rest != 0; rest &= rest - 1 {
			if i := bits.TrailingZeros64(rest); r.items[i] != n {
				share[i] += u.similarity * r.rarity[i] >> 12
			}
		}
	}
	var numbers []uint32
	for _, i := range reasons(share[:]) {
		numbers = append(numbers, r.items[i])
	}
	return numbers
}

// reasons returns the places of the highest shares above 0, at most MaxReasons.
func reasons(share []uint64) (places []int) {
	for i := range share {
		if share[i] > 0 {
			places = append(places, i)
		}
	}
	slices.SortFunc(places, func(a, b int) int { return cmp.Or(cmp.Compare(share[b], share[a]), cmp.Compare(a, b)) })
	return places[:min(len(places), MaxReasons)]
}

// rarity returns 2^12 / log₂(2 + users): how much an item counts that so many sampled users interacted with.
func rarity(users int) uint64 { return 1 << 28 / log2(uint32(users)+2) }

// log2 returns the binary logarithm of x, which is at least 1, with 16 bits after the point, rounded down. The math
// package may return different last bits on different architectures.
func log2(x uint32) uint64 {
	whole := uint64(bits.Len32(x) - 1)
	log, m := whole, uint64(x)<<(31-whole) // x / 2^whole, with 31 bits after the point
	for range 16 {
		log <<= 1
		if m = m * m >> 31; m >= 1<<32 {
			log |= 1
			m >>= 1
		}
	}
	return log
}

// root returns the square root of x, which is at least 1, rounded down.
func root(x uint64) uint64 {
	r := uint64(1) << ((bits.Len64(x) + 1) / 2) // above the root
	for {
		next := (r + x/r) / 2
		if next >= r {
			return r
		}
		r = next
	}
}
