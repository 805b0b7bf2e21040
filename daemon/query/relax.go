package query

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/text"
)

// Relaxation says how many words of a text the items have. It is zero without SearchRequest.Stepwise.
type Relaxation struct {
	// Selected is the most words that an item has which the filter selects. The matches are the items with so many.
	Selected int `json:"Selected"`
	// Unfiltered is the same without the filter of the request.
	Unfiltered int `json:"Unfiltered"`
	// Dropped has the places in the text of the words that a match lacks, ascending.
	Dropped []int `json:"Dropped,omitempty"`
}

// Add merges the relaxation of a further shard.
func (x *Relaxation) Add(shard Relaxation) {
	x.Unfiltered = max(x.Unfiltered, shard.Unfiltered)
	switch {
	case shard.Selected > x.Selected:
		x.Selected, x.Dropped = shard.Selected, shard.Dropped
	case shard.Selected == x.Selected:
		x.Dropped = slices.Compact(slices.Sorted(slices.Values(slices.Concat(x.Dropped, shard.Dropped))))
	}
}

// Settle completes the result of a whole collection. If the filter has removed all items with the most words, the others are only
// partial matches: otherwise adding a filter could raise the count.
func (out *SearchResult) Settle() {
	if out.Relaxed.Unfiltered <= out.Relaxed.Selected {
		return
	}

	out.Matches, out.Partial, out.Bounds = 0, out.Partial+out.Matches, nil
	for i := range out.Facets {
		out.Facets[i].Values = []FacetValue{}
	}
}

// Words returns those of a text in a collection that were dropped, each once.
func (x *Relaxation) Words(c *entity.Collection, typed string) (dropped []string) {
	if len(x.Dropped) == 0 {
		return nil
	}

	s := search{c: c, r: SearchRequest{Text: typed}, analyzer: c.Analyzer()}
	_ = s.split() // The search has reported too many words.
	for i, w := range s.words {
		if slices.Contains(x.Dropped, i) && !slices.Contains(dropped, w.word) {
			dropped = append(dropped, w.word)
		}
	}
	return dropped
}

// wordsIn returns how many words of the text an item with this sum has.
func wordsIn(sum uint32) int { return int(sum / text.OneWord) }

// matches returns the items that have at least so many words.
func (s *search) matches(words int) text.Set {
	set := s.table.NewSet()
	for number, sum := range s.sums.All() {
		if wordsIn(sum) >= words {
			set.Add(number)
		}
	}
	return set
}

// relax sets the counts of out, given that no item has all words, and returns the matches. They are the items with the most words or,
// unless the request is stepwise, with any.
func (s *search) relax(out *SearchResult) (items text.Set, err error) {
	most := 1
	if s.r.Stepwise {
		most = 0
		for _, sum := range s.sums.All() {
			most = max(most, wordsIn(sum))
		}
	}
	items = s.matches(most)
	out.Matches = items.Len()
	if !s.r.Stepwise || s.r.AllWords || len(s.words) == 1 {
		return items, nil
	}

	out.Relaxed = Relaxation{Selected: most, Unfiltered: most}
	known := 0
	for i, w := range s.words {
		if len(w.terms) > 0 {
			known++
		}
		lacked, err := s.lacks(items, w)
		if err != nil {
			return nil, err
		}
		if lacked {
			out.Relaxed.Dropped = append(out.Relaxed.Dropped, i)
		}
	}

	if isFiltered := len(s.r.Filter) > len(s.r.Scope.Filter); isFiltered && most < known {
		wide := s.r
		wide.Filter, wide.Limit, wide.Sort, wide.Facets, wide.Bounds = s.r.Scope.Filter, 0, nil, nil, nil
		found, err := SearchOf(s.view, *s.c, wide)
		if err != nil {
			return nil, err
		}
		out.Relaxed.Unfiltered = found.Relaxed.Selected
	}
	return items, nil
}

// complete sets the counts of out, given that so many items have all words.
func (s *search) complete(out *SearchResult, items int) {
	out.Matches, out.Full = items, true
	if s.r.Stepwise {
		out.Relaxed = Relaxation{Selected: len(s.words), Unfiltered: len(s.words)}
	}
}

// lacks reports whether one of the items lacks a word.
func (s *search) lacks(items text.Set, w queryWord) (bool, error) {
	having := s.table.NewSet()
	for _, m := range w.terms {
		h, err := s.head(m.term)
		if err == nil {
			err = s.postings.Each(text.AppendWordTerm(nil, m.term), h, having.AddPostings)
		}
		if err != nil {
			return false, err
		}
	}
	having.Keep(items)
	return having.Len() < items.Len(), nil
}
