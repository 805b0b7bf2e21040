package rank

import (
	"cmp"

	"github.com/tidaldb/tidal/daemon/postings/list"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/interpret"
	"github.com/tidaldb/tidal/daemon/query/selection"
	"github.com/tidaldb/tidal/daemon/text"
)

// candidate is an item with its relevance.
type candidate struct {
	number uint32
	full   bool  // It has all words.
	order  uint8 // see Entry.Order
	text   uint32
	score  uint64 // with popularity
}

// compare orders candidates: those with all words first, then by falling score, then by rising number.
func (c candidate) compare(o candidate) int {
	if c.full != o.full {
		if c.full {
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
	return Entry{
		Number: c.number, Score: float64(c.score) / text.ScoreUnit, Full: c.full, Order: c.order,
		Text: uint64(c.text), Popularity: c.score - uint64(c.text),
	}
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
	found selection.Found
	words []list.Word
}

func newRelevance(index *corpus.Index, q *interpret.Query, found selection.Found) *relevance {
	return &relevance{index: index, query: q, found: found, words: q.Postings()}
}

// ByRelevance returns the best of the items that a search has found. Those with all words precede the others. Within both, items are
// ordered by their score with popularity, then by the order of their words, then by age. Errors: those of the store.
func ByRelevance(index *corpus.Index, q *interpret.Query, found selection.Found, w Window) (Ranking, error) {
	ranking := Ranking{Total: found.Items, ByText: true}
	if w.Places <= 0 || found.Items == 0 {
		return ranking, nil
	}

	// A tie that crosses the last place needs the items after it. It is rare, and raising them costs more than finding them.
	r := newRelevance(index, q, found)
	byText := r.bestByText(w.Places + maxTied)
	best := r.withPopularity(byText, w.Places+1)
	if len(best) > w.Places && r.tied(best[w.Places-1], best[w.Places]) {
		best = r.withPopularity(byText, w.Places+maxTied)
	}

	if err := r.breakTies(best, w); err != nil {
		return Ranking{}, err
	}
	ranking.Entries = entriesOf(best[:min(len(best), w.Places)])
	return ranking, nil
}

// bestByText returns the best items without regard to popularity, at most limit, in order.
//
// It scores no item of a later tier while the earlier ones fill the list. Items with several words are few, and get their sums. Those with
// one word are many, but the ceilings of the postings rule out most of them unread.
func (r *relevance) bestByText(limit int) (best []candidate) {
	found, top := r.found, list.NewTop(limit)
	if len(r.words) == 1 {
		top.OfferWord(r.words[0], found.All)
	} else if found.Complete > 0 {
		top.OfferSums(r.words, found.All)
	}
	best = appendCandidates(make([]candidate, 0, min(limit, found.Items)), top, true)
	if len(best) == min(limit, found.Items) {
		return best
	}

	top = list.NewTop(limit - len(best))
	tier := r.index.NewSet()
	if len(r.words) > 2 { // Otherwise several words are all words.
		tier.SetDifference(found.Several, found.All)
		top.OfferSums(r.words, tier)
	}
	tier.SetDifference(found.Any, found.Several)
	for _, word := range r.words {
		top.OfferWord(word, tier)
	}
	return appendCandidates(best, top, false)
}

func appendCandidates(all []candidate, top *list.Top, full bool) []candidate {
	for _, x := range top.Best() {
		all = append(all, candidate{number: x.Number, full: full, text: x.Score, score: uint64(x.Score)})
	}
	return all
}

// candidate returns an item that was found, with the score of its text.
func (r *relevance) candidate(number uint32) candidate {
	c := candidate{number: number, full: r.found.All.Has(number)}
	for _, word := range r.words {
		c.text += word.Score(number)
	}
	c.score = uint64(c.text)
	return c
}
