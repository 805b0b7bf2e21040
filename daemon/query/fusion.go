package query

import (
	"cmp"
	"slices"
)

const (
	// fusedOffset is added to the ranks of items in fused lists: the larger it is, the less the first ranks matter.
	fusedOffset = 10
	// fusedOne is a score of 1 of a fused list.
	fusedOne = 1_000_000
	// likeTextDivisor is how many times less a rank by text counts than one by users or by vector, in a feed of items like others.
	// What people do with items says more about them than words in common, which fill the feed where there is little else.
	likeTextDivisor = 4
)

// fused is an item of a list that is fused from several.
type fused[T any] struct {
	item   *T // in the first list that has it
	ranks  Ranks
	rating uint64 // the score times fusedOne
}

func (x fused[T]) score() float64 { return float64(x.rating) / fusedOne }

// fuse merges ranked lists, best first, by reciprocal rank fusion (G. Cormack et al., 2009): an item's score is the sum of
// 1/(fusedOffset + rank) over the lists, with ranks from 1. The part of texts is divided by textDivisor. At equal scores, items are
// ordered by their first place in the lists. Items with equal keys are the same item.
func fuse[T any, K comparable](users, texts, vectors []T, textDivisor int, key func(*T) K) []fused[T] {
	all := make([]fused[T], 0, len(users)+len(texts)+len(vectors))
	places := make(map[K]int, cap(all))
	add := func(list []T, i, divisor int) *Ranks {
		at, ok := places[key(&list[i])]
		if !ok {
			at = len(all)
			places[key(&list[i])] = at
			all = append(all, fused[T]{item: &list[i]})
		}
		all[at].rating += fusedOne / uint64(divisor*(fusedOffset+i+1))
		return &all[at].ranks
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
	slices.SortStableFunc(all, func(a, b fused[T]) int { return cmp.Compare(b.rating, a.rating) })
	return all
}

// Fuse merges the best hits by text with the best ones by vector, as a search for both does.
func Fuse(words, vectors []Hit, explain bool) (hits []Hit) {
	for _, x := range fuse(nil, words, vectors, 1, func(h *Hit) string { return h.ID }) {
		h := *x.item
		h.Score = x.score()
		if explain {
			h.Explanation = cmp.Or(h.Explanation, &TextExplanation{})
			h.Explanation.Text, h.Explanation.Vector = x.ranks.Text, x.ranks.Vector
		}
		hits = append(hits, h)
	}
	return hits
}

// FuseLike fuses the lists of a feed of items like others. Each item has an explanation with its ranks.
func FuseLike(users, texts, vectors []Ranked) []Ranked {
	return fuseLikeBy(users, texts, vectors, func(r *Ranked) string { return r.ID })
}

// fuseLikeBy is FuseLike for items that key tells apart.
func fuseLikeBy[K comparable](users, texts, vectors []Ranked, key func(*Ranked) K) (items []Ranked) {
	for _, x := range fuse(users, texts, vectors, likeTextDivisor, key) {
		r := *x.item
		r.rating, r.Score, r.Explanation = x.rating, x.score(), cmp.Or(r.Explanation, &Explanation{})
		r.Explanation.Ranks, r.Explanation.Personal = x.ranks, r.Score
		items = append(items, r)
	}
	return items
}
