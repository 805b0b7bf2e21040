// Package present is the last stage of a search or a feed. It reads the items of a ranking until the page is full, and adds what the
// request asks for: explanations, highlights, facets, bounds, and the spellings of corrections.
//
// It never changes an order, and leaves out only the items that were shown before or that Diversity passes over. What it returns is charged
// to the budget of the request.
//
// Callers: query.
package present

import (
	"fmt"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/interpret"
	"github.com/tidaldb/tidal/daemon/query/rank"
	"github.com/tidaldb/tidal/daemon/query/selection"
)

// resultBytes is about the memory of a result beside its attributes, or of a value of a facet.
const resultBytes = 256

// Request says which part of a ranking is the page.
type Request struct {
	Limit int // 0 or less: the page is empty
	// Skip is the number of first items that the caller discards. They count towards Limit, and lack their attributes.
	Skip      int
	Shown     selection.Shown
	Diversity Diversity
	// Scan is how many items that were not shown may be examined to fill the page.
	Scan int
}

// Page is the items that a request gets.
type Page[T any] struct {
	Items []T
	// Passed reports that Diversity has left out an item.
	Passed bool
	// Exhausted reports that the page is not full because of a bound, although there may be more items.
	Exhausted bool
}

// fill takes the entries of a ranking until the page is full. complete makes the result for an entry with its item, which lacks its
// attributes if it is skipped.
func fill[T any](c *corpus.Corpus, ranking rank.Ranking, r Request, complete func(x *rank.Entry, item rank.Item) (T, error)) (page Page[T], _ error) {
	shares := r.Diversity.Shares()
	examined, unshown := 0, ranking.Total
	for i := 0; i < len(ranking.Entries) && len(page.Items) < r.Limit && examined < r.Scan; i++ {
		x := &ranking.Entries[i]
		item := rank.Item{ID: x.ID, Score: x.Score, Mass: x.Mass, Factors: x.Factors}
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

// read gives the item with a number its attributes, and its id if it lacks that. It reports whether its shares leave room for it.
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

// Feed returns the page of a feed. explain is nil, or explains the score of an entry. Errors: those of the store and of the budget.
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

// Hit is an item that a search has found. Members exchange it as JSON, so the names of its fields never change.
type Hit struct {
	Ranked
	Explanation *TextExplanation `json:"Explanation"` // nil: not requested, or there is no text
	// Highlights has the places of matches by attribute; nil: not requested, or there are none.
	Highlights map[string][]api.Highlight `json:"Highlights,omitempty"`
	MorePlaces bool                       `json:"MorePlaces,omitempty"` // Highlights is cut
	// Order ranks hits of shards that have equal scores, the highest first. See rank.Entry.
	Order uint8 `json:"Order,omitempty"`
	// In a search by text, Full reports that the item contains all words that are not small.
	Full bool `json:"Full"`
	// Leads reports that it precedes other items although it does not, because no item is a better match.
	Leads bool `json:"Leads,omitempty"`
	// Words is its grade, see selection.Relaxation, in a stepwise search with a sort.
	Words int `json:"Words,omitempty"`
	// Trend explains the score in the order rank.Trending; nil: not requested.
	Trend *entity.Trend `json:"Trend,omitempty"`
}

// Details says what a hit has besides its item.
type Details struct {
	Explain   bool
	Highlight []string // attributes in which the places of matches are returned
	AllPlaces bool     // They are not cut at api.MaxHighlights.
}

// Hits returns the page of a search for a query. Errors: those of the store and of the budget.
func Hits(index *corpus.Index, q *interpret.Query, ranking rank.Ranking, r Request, details Details) (Page[Hit], error) {
	highlighter := newHighlighter(index.Corpus, q, details)
	return fill(index.Corpus, ranking, r, func(x *rank.Entry, item rank.Item) (_ Hit, err error) {
		hit := Hit{Ranked: item, Full: x.Full, Leads: x.Leads && !x.Full, Words: x.Words, Order: x.Order}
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
		return hit, err
	})
}
