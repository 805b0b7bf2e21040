package rank

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/interpret"
	"github.com/tidaldb/tidal/daemon/query/selection"
)

// scorer computes scores for the items of a sorted list. The score may also be a sort key.
type scorer interface {
	// key sets the fields that api.SortByScore compares.
	key(item *sortable)
	entry(number uint32) Entry
}

// Sorted returns the top of items in the order of keys, excluding any that were already shown. Entries carry
// their popularity scores as of now, in Unix milliseconds.
func Sorted(c *corpus.Corpus, items text.Set, keys Sort, w Window, now int64) (Ranking, error) {
	return sorted(c, items, keys, w, signalScorer{c, now})
}

// SortedMatches is like Sorted for full-text matches, and entries carry their relevance scores. These include
// popularity and phrase proximity only if the score is a sort key.
func SortedMatches(index *corpus.Index, q *interpret.Query, matches *selection.Matches, keys Sort, w Window) (Ranking, error) {
	scores := textScorer{relevance: newRelevance(index, q, matches), words: matches.Relaxed.Selected}
	if keys.HasScore() {
		scores.boost = boostOf(index)
	}

	var front *Front
	if keys.HasScore() && len(q.Words) > 1 && w.Places > 0 && matches.Items > 0 {
		var err error
		scores.raised, front, err = scores.relevance.raisedContenders(w.Cutoff)
		if err != nil {
			return Ranking{}, err
		}
	}

	ranking, err := sorted(index.Corpus, matches.Set, keys, w, scores)
	ranking.ByText, ranking.Front = true, front
	return ranking, err
}

func sorted(c *corpus.Corpus, items text.Set, keys Sort, w Window, scores scorer) (_ Ranking, err error) {
	if w.Places <= 0 {
		return Ranking{}, nil
	}

	var top []*sortable
	var trends *trendOrder
	scores = w.Steering.scorerFor(keys, scores)
	if keys.Trending() {
		trends = newTrendOrder(c, keys[0], w.Steering)
		top, err = trends.first(items, w.Places)
	} else if keys.Closest() {
		top, err = closest(c, items, keys, w.Places, scores.key)
	} else {
		top, err = newSorter(c, keys, w.Places, scores.key).first(items)
	}
	if err != nil {
		return Ranking{}, err
	}
	if w.Shown.Len() > 0 {
		top = slices.DeleteFunc(top, func(x *sortable) bool { return w.Shown.Has(x.name()) })
		top = top[:min(len(top), w.Places-w.Shown.Len())]
	}

	entries := make([]Entry, len(top))
	for i, x := range top {
		if i < w.Skip {
			entries[i] = Entry{Number: x.number, ID: x.id}
			continue
		}
		entries[i] = scores.entry(x.number)
		entries[i].ID = x.id
		if trends == nil {
			continue
		}
		entries[i].ID = x.name()
		if err := trends.score(&entries[i]); err != nil {
			return Ranking{}, err
		}
	}
	return Ranking{Entries: entries, Total: len(entries)}, nil
}

// signalScorer scores items by their signals.
type signalScorer struct {
	corpus *corpus.Corpus
	now    int64
}

func (s signalScorer) key(item *sortable) { item.signals = s.corpus.Columns.Scores.Mass(item.number) }

func (s signalScorer) entry(number uint32) Entry {
	mass := s.corpus.Columns.Scores.Mass(number)
	return Entry{Number: number, Mass: mass, Score: s.corpus.Schema.Score(mass, s.now)}
}

// textScorer scores items by their relevance.
type textScorer struct {
	relevance *relevance
	boost     boost
	words     int                  // see Entry.Words
	raised    map[uint32]candidate // items with a proximity bonus, by number
}

func (s textScorer) candidate(number uint32) candidate {
	if c, ok := s.raised[number]; ok {
		return c
	}

	c := s.relevance.candidate(number)
	if s.boost == (boost{}) {
		return c
	}
	return s.boost.raise(c, s.relevance.index.Columns.Scores.Rank(number))
}

func (s textScorer) key(item *sortable) { item.relevance = float64(s.candidate(item.number).score) }

func (s textScorer) entry(number uint32) Entry {
	x := s.candidate(number).entry()
	x.Full, x.Words = s.relevance.found.All.Has(number), s.words
	return x
}
