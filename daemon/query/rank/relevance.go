package rank

import (
	"cmp"
	"slices"

	"github.com/tidaldb/tidal/daemon/index/postings/list"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/interpret"
	"github.com/tidaldb/tidal/daemon/query/selection"
)

// candidate is an item with its relevance.
type candidate struct {
	number uint32
	leads  bool // see Entry.Leads
	text   uint32
	near   uint32 // the proximity bonus included in score
	score  uint64 // with popularity
}

// compare orders top-tier matches first, then by descending score, then by ascending item number.
func (c candidate) compare(o candidate) int {
	if c.leads != o.leads {
		if c.leads {
			return -1
		}
		return 1
	}
	if c.score != o.score {
		return cmp.Compare(o.score, c.score)
	}
	return cmp.Compare(c.number, o.number)
}

func (c candidate) entry() Entry {
	x := Entry{Number: c.number, Score: float64(c.score) / text.ScoreUnit, Leads: c.leads, Text: uint64(c.text)}
	if c.near > 0 { // The bonus also scaled the popularity component.
		x.Proximity = x.Text * uint64(c.near) / (c.score - uint64(c.near))
	}
	x.Popularity = c.score - x.Text - x.Proximity
	return x
}

func entriesOf(candidates []candidate) []Entry {
	entries := make([]Entry, len(candidates))
	for i, c := range candidates {
		entries[i] = c.entry()
	}
	return entries
}

// relevance scores the items that a search has found.
type relevance struct {
	index *corpus.Index
	query *interpret.Query
	found *selection.Matches
	words []list.Word
	meter *orderMeter // nil until an item is read
}

func newRelevance(index *corpus.Index, q *interpret.Query, found *selection.Matches) *relevance {
	return &relevance{index: index, query: q, found: found, words: q.Postings()}
}

// ByRelevance returns the most relevant items in found. Matches come before partial matches. Within each
// tier, items are ordered by score, including popularity and phrase proximity, and then by age. scores is
// either zero or the result of Score for the same items and window.
func ByRelevance(index *corpus.Index, q *interpret.Query, found *selection.Matches, scores Scores, w Window) (Ranking, error) {
	ranking := Ranking{Total: found.Items, ByText: true}
	if w.Places <= 0 || found.Items == 0 {
		return ranking, nil
	}

	best, front, err := newRelevance(index, q, found).withProximity(scores, w)
	if err != nil {
		return Ranking{}, err
	}

	ranking.Front = front
	ranking.Entries = entriesOf(best[:min(len(best), w.Places)])
	for i := range ranking.Entries {
		ranking.Entries[i].Full = found.All.Has(ranking.Entries[i].Number)
	}
	return ranking, nil
}

// bestByText returns the top limit items by text score alone. It scores partial matches only if the top tier
// does not fill the list. If scored is not nil, it must hold at least the top limit items, or all of them.
func (r *relevance) bestByText(limit int, scored []list.Scored) []candidate {
	return r.withPartialMatches(r.bestLeading(limit), limit, scored)
}

// bestLeading returns the top limit items of the top tier by text score alone.
func (r *relevance) bestLeading(limit int) []candidate {
	found := r.found
	best := make([]candidate, 0, min(limit, found.Items))
	return appendCandidates(best, topOf(r.index, r.query, found.Tiers, found.Leading, limit), true)
}

// withPartialMatches extends best, the result of bestLeading, to limit items. See bestByText for scored.
func (r *relevance) withPartialMatches(best []candidate, limit int, scored []list.Scored) []candidate {
	found := r.found
	missing := min(limit, found.Items) - len(best)
	if missing == 0 {
		return best
	}

	if scored == nil {
		rest := r.index.NewSet()
		rest.SetDifference(found.Any, found.Leading)
		return appendCandidates(best, topOf(r.index, r.query, found.Tiers, rest, missing), false)
	}
	others := slices.DeleteFunc(slices.Clone(scored), func(x list.Scored) bool { return found.Leading.Has(x.Number) })
	return appendCandidates(best, others[:min(len(others), missing)], false)
}

// topOf returns the top limit of items. The few items that contain several words are scored exhaustively.
// Items with only one word are numerous, but the posting lists' score ceilings prune most of them.
func topOf(index *corpus.Index, q *interpret.Query, t selection.Tiers, items text.Set, limit int) []list.Scored {
	top := list.NewTop(limit)
	switch {
	case t.Several == nil:
		top.OfferWord(q.Words[0].Postings, items)
		return top.Best()
	case items.IsEmpty():
		return nil
	case items.Within(t.Several):
		top.OfferSums(q.Postings(), items)
		return top.Best()
	}

	part := index.CopySet(items)
	part.Keep(t.Several)
	if !part.IsEmpty() {
		top.OfferSums(q.Postings(), part)
	}
	part.SetDifference(items, t.Several)
	for _, w := range q.Words {
		if !w.Small {
			top.OfferWord(w.Postings, part)
		}
	}
	return top.Best()
}

func appendCandidates(all []candidate, scored []list.Scored, leads bool) []candidate {
	for _, x := range scored {
		all = append(all, candidate{number: x.Number, leads: leads, text: x.Score, score: uint64(x.Score)})
	}
	return all
}

// candidate returns item number as a candidate with its text score.
func (r *relevance) candidate(number uint32) candidate {
	c := candidate{number: number, leads: r.found.Leading.Has(number)}
	for _, word := range r.words {
		c.text += word.Score(number)
	}
	c.score = uint64(c.text)
	return c
}
