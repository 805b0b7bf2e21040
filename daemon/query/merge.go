package query

import (
	"cmp"

	"github.com/tidaldb/tidal/daemon/query/rank"
)

// This file merges the lists of shards as the stages do within one store.

// Precedence orders a feed whose order is that of the signals: by falling mass, then by rising id.
func Precedence(x, y Ranked) int { return rank.Precedence(x, y) }

// Select returns the items of a feed whose order is that of the signals, given the first items of the whole order. ended:
// there are no others. If it needs more of them, need is how many in total; otherwise need is 0.
func Select(ranked []Ranked, ended bool, limit int, d Diversity) (out Ranking, need int) {
	out.Order = ByScore
	if d == (Diversity{}) {
		if len(ranked) < limit && !ended {
			return out, limit
		}
		out.Items = ranked[:min(len(ranked), limit)]
		return out, 0
	}
	shares := d.Shares()
	scan := d.Scan(limit)
	for _, r := range ranked[:min(len(ranked), scan)] {
		if !shares.Take(r.Attrs) {
			out.Passed = true
			continue
		}
		out.Items = append(out.Items, r)
		if len(out.Items) == limit {
			return out, 0
		}
	}
	if len(ranked) > scan {
		out.Exhausted = true
		return out, 0
	}
	if ended {
		return out, 0
	}
	return Ranking{}, min(usualScan*max(len(ranked), limit), scan) + 1
}

// Lists are the lists of all shards that are fused into one.
type Lists[T any] = rank.Lists[T]

// Fuse merges the best hits by text with the best ones by vector, as the search r for both does. boosted returns them as the boosts order
// them, and is called only if that may change the page.
func Fuse(r *SearchRequest, plain Lists[Hit], boosted func() Lists[Hit]) (hits []Hit) {
	fusion := rank.Fusion{TextDivisor: 1, Depth: r.ListDepth(), Examined: r.Examined(), Highest: HighestFactor(r.Boosts, r.Personal)}
	for _, x := range fuse(fusion, r.Boosts, plain, boosted, func(h *Hit) (string, Factors) { return h.ID, h.Factors }) {
		h := *x.Item
		h.Score, h.Factors = x.Score(), x.Factors
		if r.Explain {
			h.Explanation = cmp.Or(h.Explanation, &TextExplanation{})
			h.Explanation.Text, h.Explanation.Vector = x.Ranks.Text, x.Ranks.Vector
		}
		hits = append(hits, h)
	}
	return hits
}

// FuseLike is Fuse for a feed of items like others, of which the caller examines so many. Each item has an explanation with its ranks.
func FuseLike(boosts []Boost, examined int, plain Lists[Ranked], boosted func() Lists[Ranked]) (items []Ranked) {
	fusion := rank.Fusion{TextDivisor: rank.LikeTextDivisor, Depth: FusedItems, Examined: examined, Highest: HighestFactor(boosts, false)}
	for _, x := range fuse(fusion, boosts, plain, boosted, func(r *Ranked) (string, Factors) { return r.ID, r.Factors }) {
		r := *x.Item
		r.Score, r.Factors, r.Explanation = x.Score(), x.Factors, cmp.Or(r.Explanation, &Explanation{})
		r.Explanation.Ranks, r.Explanation.Personal = x.Ranks, x.Sum()
		items = append(items, r)
	}
	return items
}

// fuse is rank.Fuse for the lists of shards, whose failures the caller notes itself.
func fuse[T any](f rank.Fusion, boosts []Boost, plain Lists[T], boosted func() Lists[T], identify func(*T) (string, Factors)) []rank.Fused[T] {
	var further func() (Lists[T], error)
	if len(boosts) > 0 {
		further = func() (Lists[T], error) { return boosted(), nil }
	}
	fused, _ := rank.Fuse(f, plain, identify, further) // Only further could fail.
	return fused
}
