package query

import (
	"fmt"
	"math"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/query/interpret"
	"github.com/tidaldb/tidal/daemon/query/present"
	"github.com/tidaldb/tidal/daemon/query/rank"
	"github.com/tidaldb/tidal/daemon/query/selection"
	"github.com/tidaldb/tidal/daemon/state"
)

// SearchOf returns the items of c in a view that match a text and a filter, and that the user does not hide. The best matches
// precede the others; otherwise they are ordered by score, and then by age. Errors:
// *TooManyWordsError, *DimensionError, *api.Problem, *IndexBehindError, or those of the store.
func SearchOf(view *state.View, c entity.Collection, r SearchRequest) (out SearchResult, err error) {
	items := corpus.Open(view, &c)
	defer items.Close(&err)
	if n := len(r.Vector) / entity.FloatBytes; n > 0 && c.Dimension > 0 && n != c.Dimension {
		return SearchResult{}, &DimensionError{Collection: c.Name, Have: n, Want: c.Dimension}
	}

	index, err := openIndex(items, r.Scope, r.Common)
	if err != nil {
		return SearchResult{}, err
	}
	var words *corpus.Index
	if r.HasWords() {
		words = index
	}
	lacking, err := completeness{r.Complete, r.HasWaited}.check(items, words)
	if err != nil {
		return SearchResult{}, err
	}

	out, err = runSearch(index, &r)
	if err != nil {
		return SearchResult{}, fmt.Errorf("search collection %q: %w", c.Name, err)
	}
	out.Unindexed = lacking
	return out, nil
}

// openIndex returns the index as a scope shows it. common is nil unless the corpus is a shard that ranks with the statistics of all.
func openIndex(items *corpus.Corpus, scope Scope, common *Statistics) (index *corpus.Index, err error) {
	var shards *corpus.Shards
	if common != nil {
		shards = &corpus.Shards{Stats: common.Stats, MostPopular: common.Most}
	}

	var inScope text.Set
	if scope.Confines(items) {
		var selected *selection.Selection
		selected, err = selection.Of(items, selection.Conditions{Filter: scope.Filter})
		if err == nil {
			inScope = items.CopySet(selected.Set())
		}
	}
	if err == nil {
		index, err = items.Index(scope, inScope, shards)
	}
	if err != nil {
		return nil, fmt.Errorf("read the index of collection %q: %w", items.Schema.Name, err)
	}
	return index, nil
}

// search is a request with its meaning. No method changes it. Each kind of search is one method, which passes the result of each stage
// to the next one.
type search struct {
	*SearchRequest
	index    *corpus.Index
	query    *interpret.Query
	steering *rank.Steering // nil: nothing multiplies the scores
	grouping *grouping      // nil without Distinct
}

func runSearch(index *corpus.Index, r *SearchRequest) (out SearchResult, err error) {
	typed := interpret.Request{Input: r.Input(), Phrases: r.Phrases, NoTypos: r.NoTypos, AllWords: r.AllWords}
	if r.inShard() {
		typed.Chosen = r.Common.Words
	}
	q, err := interpret.Text(index, typed)
	if err != nil {
		return out, err
	}

	steering, err := steeringOf(index, q, r)
	defer steering.release()
	if err != nil {
		return out, err
	}

	s := search{SearchRequest: r, index: index, query: q, steering: steering.Steering}
	s.grouping = groupingOf(index.Corpus, r.Distinct, &r.Shown)
	switch kindOf(r, len(q.Words) > 0) {
	case kindByLikeWords:
		out, err = s.byLikeWords()
	case kindByVector:
		out, err = s.byVector()
	case kindByTextAndVector:
		out, err = s.byTextAndVector()
	case kindByText:
		out, err = s.byText()
	case kindWithoutText:
		out, err = s.withoutText()
	}
	out.Words, out.Building = len(q.Words), steering.building
	out.Truncated.Add(q.Truncated...)
	if s.grouping.isCut() && len(out.Hits) < r.Limit {
		out.Truncated.Add(api.TruncatedDistinct)
		out.Exhausted = true
	}
	return out, err
}

// byText returns the matches of the words, by relevance or in the order of Sort.
func (s search) byText() (SearchResult, error) {
	found, err := selection.ByText(s.index, s.query, s.conditions(), s.AllWords)
	if err != nil {
		return SearchResult{}, err
	}
	scored := s.window()
	if s.grouping != nil { // The number of items to score is not known yet.
		scored = rank.Window{}
	}
	matches, err := s.choose(found, scored)
	if err != nil {
		return SearchResult{}, err
	}
	if s.OnlyMatches {
		matches.Matches = matches.AllLeading()
	}
	out := SearchResult{Matches: matches.Count, Full: matches.Complete > 0, Relaxed: matches.Relaxed, Bests: matches.proposed}

	var ranking rank.Ranking
	if len(s.Sort) > 0 {
		ranking, err = s.top(matches.Set, func(w rank.Window) (rank.Ranking, error) {
			return rank.SortedMatches(s.index, s.query, matches.Matches, s.Sort, w)
		})
	} else {
		out.Partial = matches.Items - matches.Count
		ranking, err = s.top(matches.Any, func(w rank.Window) (rank.Ranking, error) {
			return steered(s.steering, s.DefersFactors, func(steering *rank.Steering) (rank.Ranking, error) {
				return steering.ByRelevance(s.index, s.query, matches.Matches, matches.scores, w)
			})
		})
	}
	if err != nil {
		return out, err
	}
	out.Front = ranking.Front

	out.Corrections, err = present.Corrections(s.index, s.query)
	if err != nil {
		return out, err
	}
	return s.present(out, matches.Set, ranking, s.scan())
}

// withoutText returns the items that the filter selects, by their signals or in the order of Sort.
func (s search) withoutText() (out SearchResult, _ error) {
	selected, err := selection.Of(s.index.Corpus, s.conditions())
	if err != nil {
		return out, err
	}
	if s.query.OnlySymbols {
		selected = selected.Narrowed(s.index.NewSet())
	}

	onlyColumns := len(s.query.Phrases) == 0 && s.index.Columns.Numbered()
	out.Whole = onlyColumns && s.index.Unindexed() > 0

	// The plain list of all items needs no set of them.
	var items text.Set
	out.Matches = int(s.index.Columns.Index().Items)
	if selected.Restricts() || s.Describes() || len(s.Sort) > 0 || s.index.Unindexed() > 0 {
		items = selected.Set()
		out.Matches = items.Len()
	}

	if len(s.Sort) > 0 {
		ranking, err := s.top(items, func(w rank.Window) (rank.Ranking, error) {
			return rank.Sorted(s.index.Corpus, items, s.Sort, w, s.Now)
		})
		if err != nil {
			return out, err
		}
		return s.present(out, items, ranking, s.scan())
	}

	first := func(limit int) (rank.Ranking, error) {
		return s.steering.BySignals(s.index.Corpus, selected.ExceptShown(s.Shown), s.Pending, limit, s.Now)
	}
	page, err := fillPage(s.Limit, s.Diversity, s.grouping.over(first, selected.Set), s.page)
	if err != nil {
		return out, err
	}
	return s.withPage(out, items, page)
}

// byVector returns the selected items by the falling cosines of their embeddings. The words only serve AllWords.
func (s search) byVector() (SearchResult, error) {
	selected, _, err := s.selectForVector()
	if err != nil {
		return SearchResult{}, err
	}

	around, err := rank.Around(s.index.Corpus, selected, s.Vector, s.ListDepth())
	if err != nil {
		return SearchResult{}, err
	}
	few := max(s.window().Places, 1)
	describesOtherItems := s.steering != nil && s.Describes()
	if s.Diversity != (Diversity{}) || s.grouping != nil || s.inShard() || describesOtherItems { // The lists of shards are merged by their cosines.
		few = 0
	}
	ranking, err := steered(s.steering, s.DefersFactors, func(steering *rank.Steering) (rank.Ranking, error) {
		return steering.Nearest(around, selected, s.ListDepth(), few)
	})
	if err != nil {
		return SearchResult{}, err
	}

	numbers := around.Numbers()
	if describesOtherItems {
		numbers = ranking.Numbers()
	}
	out := SearchResult{Matches: len(numbers)}
	if around.More {
		out.Truncated.Add(api.TruncatedResults)
	}
	ranking, err = s.grouping.within(ranking)
	if err != nil {
		return out, err
	}
	out, err = s.present(out, s.describedSet(numbers), ranking, math.MaxInt)
	for i := range out.Hits {
		out.Hits[i].Full = s.ByVector && s.AllWords
	}
	return out, err
}

// byTextAndVector fuses the best items by text with the items with the most similar embeddings.
func (s search) byTextAndVector() (SearchResult, error) {
	selected, found, err := s.selectForVector()
	if err != nil {
		return SearchResult{}, err
	}

	depth := s.ListDepth()
	window := rank.Window{Places: depth, Skip: s.Skip, Shown: s.Shown}
	if s.grouping != nil {
		window.Skip = 0
	}
	matches, err := s.choose(found, window)
	if err != nil {
		return SearchResult{}, err
	}
	around, err := rank.Around(s.index.Corpus, selected, s.Vector, depth)
	if err != nil {
		return SearchResult{}, err
	}
	ranking, err := s.steering.Hybrid(depth, s.Examined(), s.AllWords, func(steering *rank.Steering) (byText, byVector rank.Ranking, err error) {
		byText, err = steering.ByRelevance(s.index, s.query, matches.Matches, matches.scores, window)
		if err == nil {
			byVector, err = steering.Nearest(around, selected, depth, 0)
		}
		return byText, byVector, err
	})
	if err != nil {
		return SearchResult{}, err
	}

	out := SearchResult{Matches: ranking.Total, Full: matches.Complete > 0}
	if found.Items > depth || around.More {
		out.Truncated.Add(api.TruncatedResults)
	}
	out.Corrections, err = present.Corrections(s.index, s.query)
	if err != nil {
		return out, err
	}
	described := s.describedSet(ranking.Numbers())
	ranking, err = s.grouping.within(ranking)
	if err != nil {
		return out, err
	}
	return s.present(out, described, ranking, s.scan())
}

// selectForVector returns the items among which a vector is compared, and those of them that have words of the text.
func (s search) selectForVector() (*selection.Selection, *selection.Matches, error) {
	selected, err := selection.Of(s.index.Corpus, s.conditions())
	if err != nil || len(s.query.Words) == 0 {
		return selected, nil, err
	}

	found := selection.Find(s.index, s.query, s.conditions(), selected, s.AllWords)
	if s.AllWords {
		selected = selected.Narrowed(found.All)
	}
	return selected, found, nil
}

// byLikeWords returns the items in a shard that have the words in Alike.
func (s search) byLikeWords() (out SearchResult, _ error) {
	selected, err := selection.Of(s.index.Corpus, s.conditions())
	if err != nil {
		return out, err
	}
	ranking, err := steered(s.steering, s.DefersFactors, func(steering *rank.Steering) (rank.Ranking, error) {
		return steering.ByLikeWords(s.index, selected, s.Alike, max(s.scan(), FusedItems))
	})
	if err != nil {
		return out, err
	}

	page, err := s.page(ranking, s.scan())
	out.Hits, out.Passed, out.Exhausted = page.Items, page.Passed, page.Exhausted
	return out, err
}

func (s search) conditions() selection.Conditions {
	return selection.Conditions{Filter: s.Filter, Phrases: s.query.Phrases, Without: s.Without, User: s.User, Pending: s.Pending.Hides, Unseen: s.Unseen}
}

// scan returns how many items may be examined to fill the page.
func (s search) scan() int { return s.Diversity.Scan(s.Limit) }

// window returns how much of an order the page needs.
func (s search) window() rank.Window {
	if s.Limit <= 0 {
		return rank.Window{}
	}
	return rank.Window{Places: s.scan() + s.Shown.Len(), Skip: s.Skip, Shown: s.Shown, Cutoff: s.Cutoff, Steering: s.steering}
}

// top returns as much of an order as the page needs, with only the best item of each group. ranked holds the order's items.
func (s search) top(ranked text.Set, order func(rank.Window) (rank.Ranking, error)) (rank.Ranking, error) {
	w := s.window()
	if s.grouping == nil || w.Places == 0 {
		return order(w)
	}

	w.Skip = 0 // Any item may turn out to be on the page.
	first := func(places int) (rank.Ranking, error) {
		w.Places = places
		return order(w)
	}
	return s.grouping.over(first, func() text.Set { return ranked })(s.scan())
}

// describedSet returns the items of a list as a set, if the request describes them.
func (s search) describedSet(numbers []uint32) text.Set {
	if !s.Describes() {
		return nil
	}
	items := s.index.NewSet()
	for _, number := range numbers {
		items.Add(number)
	}
	return items
}

// present returns counts with the page of a ranking, and with the facets and bounds of the matches.
func (s search) present(counts SearchResult, matches text.Set, ranking rank.Ranking, scan int) (SearchResult, error) {
	page, err := s.page(ranking, scan)
	if err != nil {
		return counts, err
	}
	return s.withPage(counts, matches, page)
}

func (s search) page(ranking rank.Ranking, scan int) (present.Page[Hit], error) {
	r := present.Request{Limit: s.Limit, Skip: s.Skip, Shown: s.Shown, Diversity: s.Diversity, Scan: scan}
	details := present.Details{Explain: s.Explain, Highlight: s.Highlight, AllPlaces: s.AllPlaces, Snippets: s.Snippets}
	return present.Hits(s.index, s.query, ranking, r, details)
}

func (s search) withPage(out SearchResult, matches text.Set, page present.Page[Hit]) (SearchResult, error) {
	out.Hits, out.Passed, out.Exhausted = page.Items, page.Passed, page.Exhausted
	err := out.describe(s.index, s.SearchRequest, matches)
	return out, err
}
