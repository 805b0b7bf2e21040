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

// Sample collects what sampled users have in common with one user.
type Sample struct {
	items []uint32 // numbers of the user's items, newest first, at most MaxItems
	// place has the place of each item in items plus 1, by a hash of its number: at the first free place from there on.
	place [4 * MaxItems]uint8
	like  bool
	users []sampled
	room  []uint32 // memory for the items of the next users
	// with has, for each of items, how many sampled users interacted with it.
	with [MaxItems]int
}

// sampled is a user of the sample.
type sampled struct {
	items      []uint32
	shared     uint64 // bit i is set if the user interacted with Sample.items[i]
	similarity uint64 // at most 2^44; set by Rank
}

// ForUser returns an empty sample for a user who interacted with items, newest first.
func ForUser(items []uint32) *Sample {
	items = items[:min(len(items), MaxItems)]
	s := &Sample{items: items}
	for i, n := range items {
		at := hash(n)
		for s.place[at] != 0 {
			at++
		}
		s.place[at] = uint8(i + 1)
	}
	return s
}

// hash returns a place in Sample.place, whose size is that of a uint8.
func hash(n uint32) uint8 { return uint8(n * 0x9e3779b1 >> 24) }

// ForItems returns an empty sample that finds what goes with items. It is that of an imaginary user who interacted with
// exactly these, but popular items count less.
func ForItems(items []uint32) *Sample {
	s := ForUser(items)
	s.like = true
	return s
}

// Add adds a user other than the requesting one, with the numbers of their last items, each once, at most MaxItems. The
// sample copies items.
func (s *Sample) Add(items []uint32) {
	if shared := s.count(items); shared != 0 || s.like { // discount counts the users of each item
		s.users = append(s.users, sampled{items: s.copy(items), shared: shared})
	}
}

// count counts a sampled user for the items that they have in common with the requesting one, and returns these as bits.
func (s *Sample) count(items []uint32) (shared uint64) {
	for _, n := range items {
		for at := hash(n); s.place[at] != 0; at++ {
			if i := s.place[at] - 1; s.items[i] == n {
				shared |= 1 << i
				s.with[i]++
				break
			}
		}
	}
	return shared
}

// copy is slices.Clone with fewer allocations.
func (s *Sample) copy(items []uint32) []uint32 {
	if cap(s.room)-len(s.room) < len(items) {
		s.room = make([]uint32, 0, 64*MaxItems)
	}
	start := len(s.room)
	s.room = append(s.room, items...)
	return s.room[start:len(s.room):len(s.room)]
}

// Ranking has the scored items of a sample.
type Ranking struct {
	// Items has every item of a similar user, also those that the requesting user interacted with, by descending score,
	// then by ascending number.
	Items []Scored
	// Best is the highest score before scores are scaled.
	Best uint64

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

// Rank scores the items of the users that are most similar.
func (s *Sample) Rank() Ranking {
	r := Ranking{items: s.items}
	for i := range s.items {
		r.rarity[i] = rarity(s.with[i])
	}
	r.similar = s.mostSimilar(&r.rarity)
	s.score(&r)
	r.scale(r.Best)
	return r
}

// score sets r.Items and r.Best from the similar users.
func (s *Sample) score(r *Ranking) {
	at := map[uint32]int{}
	for _, u := range r.similar {
		for _, n := range u.items {
			i, ok := at[n]
			if !ok {
				i = len(r.Items)
				at[n] = i
				r.Items = append(r.Items, Scored{Number: n})
			}
			r.Items[i].Score += u.similarity // at most MaxSimilar · 2^44
			r.Items[i].Users++
		}
	}
	if s.like {
		s.discount(r.Items, at)
	}
	for _, x := range r.Items {
		r.Best = max(r.Best, x.Score)
	}
}

// mostSimilar returns the users with an item in common, the most similar ones first.
func (s *Sample) mostSimilar(rarity *[MaxItems]uint64) []sampled {
	var similar []sampled
	for _, u := range s.users {
		if u.shared == 0 {
			continue
		}
		var sum uint64
		for rest := u.shared; rest != 0; rest &= rest - 1 {
			sum += rarity[bits.TrailingZeros64(rest)]
		}
		u.similarity = similarity(sum, len(u.items))
		similar = append(similar, u)
	}
	slices.SortFunc(similar, func(a, b sampled) int {
		return cmp.Or(cmp.Compare(b.similarity, a.similarity), slices.Compare(a.items, b.items))
	})
	return similar[:min(len(similar), MaxSimilar)]
}

// similarity returns that of a sampled user with so many items. sum adds up the rarities of the items in common: it is at most
// 2^12 for each of 64 items in each of 64 shards.
func similarity(sum uint64, items int) uint64 { return sum * sum << 8 / uint64(items) }

// fewUsers is added to the number of users who interacted with an item. Otherwise items of a single user would come first.
const fewUsers = 10

// discount divides the score of each item by the square root of the number of sampled users who interacted with it, plus
// fewUsers. at has the places of the numbers in items.
func (s *Sample) discount(items []Scored, at map[uint32]int) {
	users := make([]uint64, len(items))
	for _, u := range s.users {
		for _, n := range u.items {
			if i, ok := at[n]; ok {
				users[i]++
			}
		}
	}
	for i := range items {
		items[i].Score = items[i].Score << 8 / root((users[i]+fewUsers)<<16)
	}
}

// scale scales the scores so that best, and any higher score, becomes One, and orders the items.
func (r *Ranking) scale(best uint64) {
	best = max(best, 1)
	for i := range r.Items {
		high, low := bits.Mul64(min(r.Items[i].Score, best), One)
		r.Items[i].Score, _ = bits.Div64(high, low, best) // best is above high
	}
	slices.SortFunc(r.Items, func(a, b Scored) int {
		return cmp.Or(cmp.Compare(b.Score, a.Score), cmp.Compare(a.Number, b.Number))
	})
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
