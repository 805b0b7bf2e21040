// Package present is the last stage of a search or feed. It reads ranked items until the page is full, and
// adds any requested explanations, highlights, snippets, facets, numeric bounds and typo corrections.
//
// It never reorders items, and omits only the ones that were already shown or that Distinct or Diversity skips. Its
// results are charged to the request's budget.
package present

import (
	"fmt"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/interpret"
	"github.com/tidaldb/tidal/daemon/query/rank"
	"github.com/tidaldb/tidal/daemon/query/selection"
)

// resultBytes is the approximate size of a facet value, or of a result excluding its attributes.
const resultBytes = 256

// Request selects a page from a ranking.
type Request struct {
	Limit int // the page is empty if 0 or less
	// Skip is the number of leading items that the caller discards. They count towards Limit, and their
	// attributes are not read.
	Skip      int
	Shown     selection.Shown
	Diversity Diversity
	// Scan is how many items that were not shown may be examined to fill the page.
	Scan int
}

// Page is one page of results.
type Page[T any] struct {
	Items []T
	// Passed reports that Diversity has left out an item.
	Passed bool
	// Exhausted reports that the page is not full because of a bound, although there may be more items.
	Exhausted bool
}

// fill consumes ranking until the page is full. complete builds the result for an entry and its item, which
// has no attributes if it is skipped.
func fill[T any](c *corpus.Corpus, ranking rank.Ranking, r Request, complete func(x *rank.Entry, item rank.Item) (T, error)) (page Page[T], _ error) {
	shares := r.Diversity.Shares()
	examined, unshown := 0, ranking.Total
	for i := 0; i < len(ranking.Entries) && len(page.Items) < r.Limit && examined < r.Scan; i++ {
		x := &ranking.Entries[i]
		item := rank.Item{ID: x.ID, Score: x.Score, Mass: x.Mass, Factors: x.Factors, Seen: x.Seen}
		skipped := len(page.Items) < r.Skip && r.Diversity == Diversity{}
		if item.ID == "" && r.Shown.Len() > 0 {
			item.ID = c.Columns.ID(x.Number)
		}
		if r.Shown.Has(item.ID) {
			unshown--
			continue
		}

		examined++
		if !skipped {
			taken, err := read(c, x.Number, &item, shares)
			if err != nil {
				return page, err
			}
			if !taken {
				page.Passed = true
				continue
			}
		}
		result, err := complete(x, item)
		if err != nil {
			return page, err
		}
		if page.Items == nil {
			page.Items = make([]T, 0, min(r.Limit, len(ranking.Entries)))
		}
		page.Items = append(page.Items, result)
	}

	gaveUp := examined == r.Scan && unshown > examined
	page.Exhausted = len(page.Items) < r.Limit && (gaveUp || ranking.Cut)
	return page, nil
}

// read loads item's attributes, and its id if missing. It reports whether the diversity limits in shares
// allow the item.
func read(c *corpus.Corpus, number uint32, item *rank.Item, shares Shares) (taken bool, err error) {
	var stored entity.Item
	var exists bool
	if item.ID == "" {
		item.ID, stored, exists, err = c.ItemAt(number)
	} else {
		stored, exists, err = c.Item(item.ID)
	}
	if err == nil && !exists {
		err = fmt.Errorf("rank of an item %q that is not there", item.ID)
	}
	if err != nil || !shares.Take(stored.Attrs) {
		return false, err
	}
	item.Version, item.Created, item.Attrs = stored.Version, stored.Created, stored.Attrs
	return true, c.View.Turn().Hold(resultBytes + len(item.Attrs))
}

// Feed returns a page of a feed. If explain is not nil, it is called to explain each entry's score.
func Feed(c *corpus.Corpus, ranking rank.Ranking, r Request, explain func(*rank.Entry) *rank.Explanation) (Page[rank.Item], error) {
	return fill(c, ranking, r, func(x *rank.Entry, item rank.Item) (rank.Item, error) {
		if explain != nil {
			item.Explanation = explain(x)
		}
		return item, nil
	})
}

// Ranked is the item of a Hit.
type Ranked = rank.Item

// Hit is a search result. Members exchange it as JSON, so its field names must not change.
type Hit struct {
	Ranked
	Explanation *TextExplanation `json:"Explanation"` // nil unless requested for a full-text query
	// Highlights holds the match positions by attribute. It is nil if none were requested or found.
	Highlights map[string][]api.Highlight `json:"Highlights,omitempty"`
	MorePlaces bool                       `json:"MorePlaces,omitempty"` // Highlights is truncated
	// Snippets holds the excerpts by attribute. It is nil if none were requested or found.
	Snippets map[string]api.Snippet `json:"Snippets,omitempty"`
	// Full reports that the item contains all query words other than stop words.
	Full bool `json:"Full"`
	// Leads reports that the item is in the top tier although it is not Full, because no item matches better.
	Leads bool `json:"Leads,omitempty"`
	// Words is the item's grade in a sorted stepwise search. See selection.Relaxation.
	Words int `json:"Words,omitempty"`
	// Trend explains a rank.Trending score. It is nil unless requested.
	Trend *entity.Trend `json:"Trend,omitempty"`
}

// Details selects the optional parts of a hit.
type Details struct {
	Explain   bool
	Highlight []string // attributes to highlight
	AllPlaces bool     // Do not truncate at api.MaxHighlights.
	Snippets  []SnippetRequest
}

// Hits returns a page of search results for q.
func Hits(index *corpus.Index, q *interpret.Query, ranking rank.Ranking, r Request, details Details) (Page[Hit], error) {
	highlighter := newHighlighter(index.Corpus, q, details)
	return fill(index.Corpus, ranking, r, func(x *rank.Entry, item rank.Item) (_ Hit, err error) {
		hit := Hit{Ranked: item, Full: x.Full, Leads: x.Leads && !x.Full, Words: x.Words}
		if item.Attrs == nil {
			return hit, nil
		}

		if details.Explain {
			hit.Trend = x.Trend
		}
		if details.Explain && ranking.ByText {
			hit.Explanation, err = explain(index, q, x, item.Attrs)
		}
		if err == nil && highlighter != nil {
			err = highlighter.mark(&hit)
		}
		if err == nil && highlighter != nil {
			err = highlighter.addSnippets(&hit, details.Snippets)
		}
		return hit, err
	})
}
