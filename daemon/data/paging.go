package data

import (
	"context"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/query"
)

// Page selects a part of the list of a search or a feed. The zero Page is the first one, with all attributes.
type Page struct {
	Offset int      // number of items that precede the page, 0 to api.MaxOffset
	Next   string   // the cursor of the previous page, instead of Offset
	List   uint64   // hash of the parameters that select and order the items; it ties a cursor to them
	Fields []string // attributes to return; nil: all
}

// window is the plan for reading one page.
type window struct {
	Page
	shards *scatter // nil: the collection is replicated
	limit  int
	// depth is where the pages of a list end whose items depend on each other, so that every page computes it from its start.
	// 0: the list has no such end.
	depth int
	drop  int   // number of items that are read and precede the page
	from  []int // number of items that each shard skips; nil: the cursor has a single position
	// diverse reports that the limit also bounds how many items are examined. The first page then reads no item beyond its
	// limit, and has a cursor whenever it is full.
	diverse bool
}

// open plans the read of a page of at most limit items. depth is window.depth, unless that is 0 and the list has a diversity.
// Error: *api.Problem.
func (p Page) open(limit, depth int, d query.Diversity, shards *scatter) (w window, err error) {
	w = window{Page: p, shards: shards, limit: limit, drop: p.Offset, diverse: d != query.Diversity{}}
	if w.diverse && depth == 0 {
		depth = api.MaxFeedLimit
	}
	w.depth = depth
	positions := []int{p.Offset}
	perShard := shards != nil && depth == 0
	if perShard {
		positions = make([]int, shards.shards)
	}
	if p.Next != "" {
		positions, err = decodeCursor(p.Next, p.List, len(positions))
		if err != nil {
			return w, err
		}
	}
	if perShard {
		w.from, shards.from = positions, positions
	} else {
		w.drop = positions[0]
	}
	if depth > 0 && w.drop >= depth {
		return w, api.BadField("offset", "%d is above the limit %d of a list with vector, like or diversity; depth extends a search with vector", w.drop, depth-1).
			Exceeds(float64(w.drop), float64(depth-1), "")
	}
	return w, nil
}

// reads returns how many items to read, and how many of the first ones need no documents. One item beyond the page shows whether
// another page follows.
func (w window) reads() (limit, skip int) {
	switch {
	case w.limit <= 0:
		return 0, 0
	case w.diverse && w.drop == 0:
		return w.limit, 0
	case w.depth > 0:
		return min(w.drop+w.limit+1, max(w.depth, w.limit)), 0
	}
	return w.drop + w.limit + 1, w.drop
}

// cut returns the page among the items that were read, and the cursor of the next page, if there is one. short reports that the
// page has fewer items than its limit because it has reached the depth.
func cut[T any](w window, items []T, ranked func(*T) *query.Ranked) (page []T, next string, short bool) {
	end := w.drop + w.limit
	if w.depth > 0 && w.drop > 0 && end > w.depth {
		end, short = w.depth, len(items) >= w.depth
	}
	more := len(items) > end || w.diverse && w.drop == 0 && len(items) == end && end < w.depth
	if more && w.limit > 0 && !short {
		positions := []int{end}
		if w.from != nil {
			positions = append([]int(nil), w.from...)
			for i := range items[:end] {
				positions[w.shards.shardOf(ranked(&items[i]).ID)-1]++
			}
		}
		next = encodeCursor(w.List, positions)
	}
	page = items[min(w.drop, len(items)):min(end, len(items))]
	if w.Fields != nil {
		fields := query.NewProjection(w.Fields)
		for i := range page {
			r := ranked(&page[i])
			r.Attrs = fields.Of(r.Attrs)
		}
	}
	return page, next, short
}

// searchPage returns the page of a search, and the cursor of the next one. search returns the first hits of the list.
func searchPage(p Page, r query.SearchRequest, shards *scatter, search searcher) (query.SearchResult, string, error) {
	depth := 0
	if len(r.Vector) > 0 {
		// A longer list compares more embeddings exactly, and may begin differently, so the limit of a later page does not extend it.
		if r.Depth == 0 && (p.Offset > 0 || p.Next != "") {
			r.Depth = query.FusedItems
		}
		r.Depth = r.ListDepth()
		depth = r.Depth
		if r.Text != "" { // two lists are merged
			depth *= 2
		}
	}
	w, err := p.open(r.Limit, depth, r.Diversity, shards)
	if err != nil {
		return query.SearchResult{}, "", err
	}
	r.Limit, r.Skip = w.reads()
	found, err := search(r)
	if err != nil {
		return found, "", err
	}
	if w.diverse && depth == 0 && len(found.Hits) >= w.depth && found.Matches+found.Partial > w.depth {
		found.Truncated.Add(api.TruncatedResults)
	}
	page, next, short := cut(w, found.Hits, func(h *query.Hit) *query.Ranked { return &h.Ranked })
	found.Hits, found.Exhausted = page, short || found.Exhausted && len(page) < w.limit
	return found, next, nil
}

// feedPage returns the page of a feed, and the cursor of the next one. feed returns the first items of the list.
func feedPage(req FeedRequest, shards *scatter, feed func(req FeedRequest, skip int) (query.Ranking, error)) (query.Ranking, string, error) {
	depth := 0
	if len(req.Like) > 0 {
		depth = api.MaxFeedLimit
	}
	w, err := req.Page.open(req.Limit, depth, req.Diversity, shards)
	if err != nil {
		return query.Ranking{}, "", err
	}
	limit, skip := w.reads()
	req.Limit = limit
	ranking, err := feed(req, skip)
	if err != nil {
		return ranking, "", err
	}
	page, next, short := cut(w, ranking.Items, func(r *query.Ranked) *query.Ranked { return r })
	ranking.Items, ranking.Exhausted = page, short || ranking.Exhausted && len(page) < w.limit
	return ranking, next, nil
}

// sortedFeed is Feed for a request with Sort. Such a feed is a search without words.
func (d *Data) sortedFeed(ctx context.Context, req FeedRequest) (api.FeedAnswer, Reflected, error) {
	found, ref, err := d.search(ctx, SearchRequest{Read: req.Read, Page: req.Page, SearchRequest: query.SearchRequest{
		Collection: req.Collection, Filter: req.Filter, User: req.User, Unseen: req.User != "" && !req.Seen, Limit: req.Limit,
		Sort: req.Sort, Without: req.Without, Complete: req.Complete, Explain: req.Explain,
	}})
	out := api.FeedAnswer{
		Results: make([]api.FeedItem, len(found.Results)), Order: api.OrderSorted, Next: found.Next,
		Reflects: found.Reflects, Degraded: found.Degraded, UnavailableShards: found.UnavailableShards,
	}
	if req.Sort[0] == query.Newest {
		out.Order = api.OrderNew
	} else if req.Sort.Trending() {
		out.Order = api.OrderTrending
	}
	for i, r := range found.Results {
		out.Results[i] = api.FeedItem{ID: r.ID, Score: r.Score, Attrs: r.Attrs}
		if e := r.Explanation; e != nil {
			out.Results[i].Explanation = &api.FeedExplanation{Because: []string{}, Trend: e.Trend}
		}
	}
	return out, ref, err
}

// sortedList is searchList for a search with Sort. If one shard has items with all words, the items of other shards that have only
// some of them are not in the list.
func sortedList(x *scatter, r query.SearchRequest) query.SearchResult {
	compare := r.Sort.Comparer()
	if r.Sort.Trending() {
		r.Sort = trendingShards(x)
	}
	out := searchList(x, r, func(a, b hit) int {
		if a.Full != b.Full {
			return byText(a, b)
		}
		if r.Sort.Trending() {
			return byRating(a, b)
		}
		return compare(a.Ranked, b.Ranked)
	})
	out.Partial = 0
	for out.Full && len(out.Hits) > 0 && !out.Hits[len(out.Hits)-1].Full {
		out.Hits = out.Hits[:len(out.Hits)-1]
	}
	return out
}
