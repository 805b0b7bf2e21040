package rank

import (
	"cmp"
	"slices"
)

const (
	// FusedItems is the number of items of each list that are fused, and of candidates of a search by vector.
	FusedItems = 200
	// LikeTextDivisor is how many times less a rank by text counts than one by users or by vector, in a feed of items like others.
	// What people do with items says more about them than words in common, which fill the feed where there is little else.
	LikeTextDivisor = 4

	// fusedOffset is added to the ranks of items in fused lists: the larger it is, the less the first ranks matter.
	fusedOffset = 10
	// fusedOne is a score of 1 of a fused list.
	fusedOne = 1_000_000
)

// Ranks are the ranks of an item in several lists, from 1; 0: it is not in a list. Members exchange them as JSON.
type Ranks struct {
	Users  int `json:"Users"`
	Vector int `json:"Vector"`
	Text   int `json:"Text"`
}

// Lists are ranked lists, each with the best item first.
type Lists[T any] struct{ Users, Texts, Vectors []T }

// Fusion says how Lists are fused.
type Fusion struct {
	// TextDivisor divides the part of the list by text.
	TextDivisor int
	// Depth is the length at which a list was cut.
	Depth int
	// Examined is how many first items of the result the caller depends on.
	Examined int
	// Highest is a product of Factors that no item exceeds.
	Highest float64
}

// Fused is an item of a list that is fused from several.
type Fused[T any] struct {
	Item    *T // in the first list that has it
	Ranks   Ranks
	Factors Factors
	rating  uint64 // the sum times fusedOne
}

// Sum returns the score without the factors.
func (x Fused[T]) Sum() float64 { return float64(x.rating) / fusedOne }

// Score returns the product that orders the list.
func (x Fused[T]) Score() float64 { return x.Sum() * x.Factors.Product() }

// Fuse merges ranked lists by reciprocal rank fusion (G. Cormack et al., 2009): an item's score is the sum of 1/(fusedOffset + rank) over
// the lists, with ranks from 1, times its factors. At equal scores and factors, items are ordered by their first place in the lists.
// identify returns the factors of an item, and a key that is the same in all lists.
//
// boosted is nil, or returns the lists as the boosts order them. Those of their items that are in no plain list continue these beyond their
// depth, and may displace the last items of the result. So no boost changes a sum, or the length of the result. Errors: those of boosted.
func Fuse[T any, K comparable](f Fusion, plain Lists[T], identify func(*T) (K, Factors), boosted func() (Lists[T], error)) ([]Fused[T], error) {
	all := make([]Fused[T], 0, len(plain.Users)+len(plain.Texts)+len(plain.Vectors))
	places := make(map[K]int, cap(all))

	// add gives the items of a list the ranks after a first one. It passes over those that are among the first so many of all.
	add := func(list []T, rank, divisor, settled int, note func(*Ranks, int)) {
		for i := range list {
			key, factors := identify(&list[i])
			at, known := places[key]
			if !known {
				at = len(all)
				places[key] = at
				factors.Deferred = false
				all = append(all, Fused[T]{Item: &list[i], Factors: factors})
			}
			if at >= settled {
				rank++
				all[at].rating += fusedOne / uint64(divisor*(fusedOffset+rank))
				note(&all[at].Ranks, rank)
			}
		}
	}
	addAll := func(lists Lists[T], rank, settled int) {
		add(lists.Users, rank, 1, settled, func(r *Ranks, rank int) { r.Users = rank })
		add(lists.Texts, rank, f.TextDivisor, settled, func(r *Ranks, rank int) { r.Text = rank })
		add(lists.Vectors, rank, 1, settled, func(r *Ranks, rank int) { r.Vector = rank })
		slices.SortStableFunc(all, func(a, b Fused[T]) int {
			if a.Factors == b.Factors {
				return cmp.Compare(b.rating, a.rating)
			}
			return cmp.Or(cmp.Compare(b.Score(), a.Score()), a.Factors.Compare(b.Factors))
		})
	}

	addAll(plain, 0, 0)
	length := len(all)
	if boosted == nil || length == 0 || f.Examined <= 0 || all[min(f.Examined, length)-1].Score() > f.Highest*bestBeyond(f, plain) {
		return all, nil
	}

	further, err := boosted()
	if err != nil {
		return nil, err
	}
	addAll(further, f.Depth, length)
	return all[:length], nil
}

// bestBeyond returns a sum that no item beyond the depth of the lists reaches; 0: none of them was cut.
func bestBeyond[T any](f Fusion, lists Lists[T]) (sum float64) {
	for i, list := range [][]T{lists.Texts, lists.Users, lists.Vectors} {
		part := 1 / float64(fusedOffset+f.Depth)
		if i == 0 {
			part /= float64(f.TextDivisor)
		}
		if len(list) >= f.Depth {
			sum += part
		}
	}
	return sum
}

// fuse is Fuse for the entries that lists returns without a steering and with s, which may be nil. Each keeps what it has in its first
// list, but for its score.
func (s *Steering) fuse(f Fusion, lists func(*Steering) (Lists[Entry], error)) (Ranking, error) {
	plain, err := lists(nil)
	if err != nil {
		return Ranking{}, err
	}

	identify := func(x *Entry) (uint32, Factors) { return x.Number, Factors{} }
	var boosted func() (Lists[Entry], error)
	if s != nil {
		f.Highest = s.highest().Product()
		identify = func(x *Entry) (uint32, Factors) { return x.Number, s.factorsOf(x.Number) }
	}
	if s != nil && s.boosts != nil {
		boosted = func() (Lists[Entry], error) { return lists(s) }
	}

	fused, err := Fuse(f, plain, identify, boosted)
	entries := make([]Entry, len(fused))
	for i, x := range fused {
		entries[i] = *x.Item
		entries[i].Score, entries[i].Ranks, entries[i].Factors, entries[i].rating = x.Score(), x.Ranks, x.Factors, x.rating
	}
	return Ranking{Entries: entries, Total: len(entries)}, err
}

// Hybrid fuses the best items by text with those by vector, which lists returns without a steering and with s, which may be nil. allWords
// says that the latter have all words of the text too. Errors: those of lists.
func (s *Steering) Hybrid(depth, examined int, allWords bool, lists func(*Steering) (byText, byVector Ranking, err error)) (Ranking, error) {
	ranking, err := s.fuse(Fusion{TextDivisor: 1, Depth: depth, Examined: examined}, func(s *Steering) (Lists[Entry], error) {
		byText, byVector, err := lists(s)
		vectors := make([]Entry, len(byVector.Entries))
		for i, x := range byVector.Entries {
			vectors[i] = Entry{Number: x.Number, ID: x.ID, Full: allWords}
		}
		return Lists[Entry]{Texts: byText.Entries, Vectors: vectors}, err
	})
	ranking.ByText = true
	return ranking, err
}
