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

// Fuse merges the best hits by text with the best ones by vector, as a search for both does.
func Fuse(words, vectors []Hit, explain bool) (hits []Hit) {
	for _, x := range rank.Fuse(nil, words, vectors, 1, func(h *Hit) string { return h.ID }) {
		h := *x.Item
		h.Score = x.Score()
		if explain {
			h.Explanation = cmp.Or(h.Explanation, &TextExplanation{})
			h.Explanation.Text, h.Explanation.Vector = x.Ranks.Text, x.Ranks.Vector
		}
		hits = append(hits, h)
	}
	return hits
}

// FuseLike fuses the lists of a feed of items like others. Each item has an explanation with its ranks.
func FuseLike(users, texts, vectors []Ranked) (items []Ranked) {
	for _, x := range rank.Fuse(users, texts, vectors, rank.LikeTextDivisor, func(r *Ranked) string { return r.ID }) {
		r := *x.Item
		r.Score, r.Explanation = x.Score(), cmp.Or(r.Explanation, &Explanation{})
		r.Explanation.Ranks, r.Explanation.Personal = x.Ranks, r.Score
		items = append(items, r)
	}
	return items
}
