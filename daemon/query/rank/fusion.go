package rank

import (
	"cmp"
	"slices"
)

const (
	// FusedItems is the number of items fused from each list, and the number of vector search candidates.
	FusedItems = 200
	// LikeTextDivisor reduces the weight of text similarity relative to collaborative and vector similarity
	// in a similar-items feed. User behaviour is more informative than shared words, which fill the feed when
	// there is little else.
	LikeTextDivisor = 4

	// fusedOffset is added to the ranks of items in fused lists: the larger it is, the less the first ranks matter.
	fusedOffset = 10
	// fusedOne is the fixed-point representation of a fused score of 1.
	fusedOne = 1_000_000
)

// Ranks holds an item's 1-based rank in each list, or 0 if it is not in that list. Members exchange it as
// JSON.
type Ranks struct {
	Users  int `json:"Users"`
	Vector int `json:"Vector"`
	Text   int `json:"Text"`
}

// Lists are ranked lists, each with the best item first.
type Lists[T any] struct{ Users, Texts, Vectors []T }

// Fusion holds the parameters for fusing Lists.
type Fusion struct {
	// TextDivisor divides the contribution of the text list.
	TextDivisor int
	// Depth is the length at which a list was cut.
	Depth int
	// Examined is the number of top results that the caller uses.
	Examined int
	// Highest is an upper bound on the product of any item's Factors.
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

// Fuse merges ranked lists by reciprocal rank fusion (G. Cormack et al., 2009). An item's score is the sum of
// 1/(fusedOffset + rank) over the lists, with 1-based ranks, multiplied by its factors. Items with equal
// scores and factors are ordered by first appearance. identify returns an item's factors and a key that is
// the same in all lists.
//
// boosted, if not nil, returns the lists in boosted order. Items that appear only there are ranked as if they
// followed the plain lists, and may displace the last results. A boost therefore never changes an item's sum
// or the length of the result. Fuse fails only if boosted does.
func Fuse[T any, K comparable](f Fusion, plain Lists[T], identify func(*T) (K, Factors), boosted func() (Lists[T], error)) ([]Fused[T], error) {
	all := make([]Fused[T], 0, len(plain.Users)+len(plain.Texts)+len(plain.Vectors))
	places := make(map[K]int, cap(all))

	// add assigns ranks from rank+1 to the items in list, skipping any that are in all[:settled].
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

// bestBeyond returns an upper bound on the sum of any item beyond the lists' depth, or 0 if no list was
// truncated.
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

// fuse calls Fuse with lists(nil) as the plain lists and lists(s) as the boosted ones. s may be nil. Apart
// from its score, each entry keeps the fields from the first list it appears in.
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

// Hybrid fuses full-text and vector rankings. It calls lists with nil for the plain rankings and with s,
// which may be nil, for the boosted ones. allWords means that the vector results also contain all query
// words.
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
