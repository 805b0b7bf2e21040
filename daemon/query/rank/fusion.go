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

// Fused is an item of a list that is fused from several.
type Fused[T any] struct {
	Item   *T // in the first list that has it
	Ranks  Ranks
	rating uint64 // the score times fusedOne
}

// Score returns the sum that orders the list.
func (x Fused[T]) Score() float64 { return float64(x.rating) / fusedOne }

// Fuse merges ranked lists, best first, by reciprocal rank fusion (G. Cormack et al., 2009): an item's score is the sum of
// 1/(fusedOffset + rank) over the lists, with ranks from 1. The part of texts is divided by textDivisor. At equal scores, items are
// ordered by their first place in the lists. Items with equal keys are the same item.
func Fuse[T any, K comparable](users, texts, vectors []T, textDivisor int, key func(*T) K) []Fused[T] {
	all := make([]Fused[T], 0, len(users)+len(texts)+len(vectors))
	places := make(map[K]int, cap(all))
	add := func(list []T, i, divisor int) *Ranks {
		at, ok := places[key(&list[i])]
		if !ok {
			at = len(all)
			places[key(&list[i])] = at
			all = append(all, Fused[T]{Item: &list[i]})
		}
		all[at].rating += fusedOne / uint64(divisor*(fusedOffset+i+1))
		return &all[at].Ranks
	}

	for i := range users {
		add(users, i, 1).Users = i + 1
	}
	for i := range texts {
		add(texts, i, textDivisor).Text = i + 1
	}
	for i := range vectors {
		add(vectors, i, 1).Vector = i + 1
	}
	slices.SortStableFunc(all, func(a, b Fused[T]) int { return cmp.Compare(b.rating, a.rating) })
	return all
}

// fuseEntries is Fuse for entries. Each keeps what it has in its first list, but for its score.
func fuseEntries(users, texts, vectors []Entry, textDivisor int) []Entry {
	fused := Fuse(users, texts, vectors, textDivisor, func(x *Entry) uint32 { return x.Number })
	entries := make([]Entry, len(fused))
	for i, x := range fused {
		entries[i] = *x.Item
		entries[i].Score, entries[i].Ranks, entries[i].rating = x.Score(), x.Ranks, x.rating
	}
	return entries
}

// Hybrid fuses the best items by text with those by vector. allWords says that the latter have all words of the text too.
func Hybrid(byText, byVector Ranking, allWords bool) Ranking {
	vectors := make([]Entry, len(byVector.Entries))
	for i, x := range byVector.Entries {
		vectors[i] = Entry{Number: x.Number, ID: x.ID, Full: allWords}
	}
	entries := fuseEntries(nil, byText.Entries, vectors, 1)
	return Ranking{Entries: entries, Total: len(entries), ByText: true}
}
