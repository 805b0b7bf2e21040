package query

import (
	"cmp"

	"github.com/tidaldb/tidal/daemon/query/rank"
	"github.com/tidaldb/tidal/daemon/state/budget"
)

// This file merges results from shards, mirroring what the stages do within one store.

// Precedence compares the items of a popularity feed by descending mass, then ascending id.
func Precedence(x, y Ranked) int { return rank.Precedence(x, y) }

// Select builds a popularity feed page from ranked, a prefix of the full order. ended means that there are no
// more items. If the prefix is too short, need is the total length required; otherwise it is 0. If turn
// ends, the page is empty, and the caller must report the turn's error.
func Select(turn *budget.Turn, ranked []Ranked, ended bool, limit int, d Diversity) (out Ranking, need int) {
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
		if turn.Step() != nil {
			return Ranking{}, 0
		}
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

// Fuse merges the top full-text and vector hits for the hybrid search r. boosted returns the lists in boosted
// order, and is called only if that could change the page.
func Fuse(r *SearchRequest, plain Lists[Hit], boosted func() Lists[Hit]) (hits []Hit) {
	fusion := rank.Fusion{TextDivisor: 1, Depth: r.ListDepth(), Examined: r.Examined(), Highest: r.highestFactor()}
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

// FuseLike is like Fuse, for a similar-items feed of which the caller uses the first examined items. Each
// item's explanation contains its ranks.
func FuseLike(boosts []Boost, examined int, plain Lists[Ranked], boosted func() Lists[Ranked]) (items []Ranked) {
	fusion := rank.Fusion{TextDivisor: rank.LikeTextDivisor, Depth: FusedItems, Examined: examined, Highest: highestBoost(boosts)}
	for _, x := range fuse(fusion, boosts, plain, boosted, func(r *Ranked) (string, Factors) { return r.ID, r.Factors }) {
		r := *x.Item
		r.Score, r.Factors, r.Explanation = x.Score(), x.Factors, cmp.Or(r.Explanation, &Explanation{})
		r.Explanation.Ranks, r.Explanation.Personal = x.Ranks, x.Sum()
		items = append(items, r)
	}
	return items
}

// fuse calls rank.Fuse on lists from shards. The caller records shard failures itself.
func fuse[T any](f rank.Fusion, boosts []Boost, plain Lists[T], boosted func() Lists[T], identify func(*T) (string, Factors)) []rank.Fused[T] {
	var further func() (Lists[T], error)
	if len(boosts) > 0 {
		further = func() (Lists[T], error) { return boosted(), nil }
	}
	fused, _ := rank.Fuse(f, plain, identify, further) // Only further could fail.
	return fused
}
