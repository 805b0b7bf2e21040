package data

import (
	"context"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/query"
)

// Page selects a page of search or feed results. The zero Page is the first page, with all attributes.
type Page struct {
	Offset int      // number of items that precede the page, 0 to api.MaxOffset
	Next   string   // the cursor of the previous page, instead of Offset
	List   uint64   // hash of the parameters that select and order the items; it ties a cursor to them
	Fields []string // attributes to return; nil means all
}

// window is the plan for reading one page.
type window struct {
	Page
	from   cursor   // where the page begins
	shards *scatter // nil unless the cursor tracks each shard separately
	limit  int
	// depth is the maximum number of unshown items in a list whose items depend on each other, and which
	// every page therefore recomputes from the start. It is 0 for other lists.
	depth int
	drop  int // number of items to read and discard before the page
	// diverse is set for a diversity query, where the limit also determines how many items are examined. If
	// drop is 0, no extra item is read, and a full page always gets a cursor.
	diverse bool
	// distinct, if set, makes the cursor track groups rather than items.
	distinct query.Distinct
	// mixes is set if the feed of a sharded collection reserves positions for unseen items.
	mixes bool

	pins     []*pin      // those that earlier pages have not shown, sorted by position
	unranked query.Shown // the items that are pinned now or were on an earlier page, which the ranking leaves out
}

// listShape describes the list that a page belongs to.
type listShape struct {
	depth     int  // of a vector search, or 0
	like      bool // it is a similar-items feed
	mayMix    bool // see FeedRequest.mayMix
	diversity query.Diversity
	distinct  query.Distinct
	pins      []*pin // that satisfy the filter, in order of precedence
}

// openPage plans the read of a page of up to limit items. Errors are of type *api.Problem.
func (p *partSet) openPage(page Page, limit int, shape listShape) (w window, err error) {
	depth, like := shape.depth, shape.like
	w = window{Page: page, limit: limit, depth: depth, drop: page.Offset, diverse: shape.diversity != query.Diversity{}, distinct: shape.distinct}
	w.mixes = shape.mayMix && p.mayMixShards

	plainParts, mixedParts := 1, 1
	if p.shards != nil && depth == 0 && !like && !w.diverse && w.distinct == "" {
		w.shards = p.shards
		plainParts, mixedParts = p.shards.shards, p.shards.shards
		if shape.mayMix {
			mixedParts *= 2
		}
	}

	switch {
	case page.Next != "":
		w.from, err = decodeCursor(page.Next, page.List, plainParts, mixedParts)
		if err != nil {
			return w, err
		}
	case w.mixes:
		w.from = cursor{shown: query.Shown{Seed: page.List}, skips: make([]int, mixedParts)}
	default:
		w.from = cursor{shown: query.Shown{Seed: page.List}, skips: make([]int, plainParts)}
	}

	parts := len(w.from.skips)
	if w.from.counts == nil && w.from.mayRemember(page.Offset) {
		w.from.counts = make([]int, parts)
	}
	switch {
	case w.shards == nil:
		w.drop += w.from.skips[0]
	case parts == plainParts: // A list stays as its first page was, mixed or not.
		w.mixes = false
		w.shards.from = w.from.skips
	default:
		w.mixes = true
		w.shards.consumed = consumedOf(w.from.skips)
	}

	w.from.pinned.Seed = page.List
	followingPins := w.expectPins(placed(shape.pins))

	if shown := w.from.shown.Len(); like || w.diverse && (depth == 0 || shown > 0) {
		w.depth = api.MaxFeedLimit - shown
	}
	if w.depth > 0 && w.drop >= w.depth+followingPins {
		offset, last := w.drop+len(w.pins)-followingPins, w.depth+len(w.pins)-1
		return w, api.BadField("offset", "%d is above the limit %d for results with vector, like or diversity; raise depth to page further through a vector search", offset, last).
			Exceeds(float64(offset), float64(last), "")
	}
	return w, nil
}

// partOf returns the index of the cursor's part that counts item. A mixed feed counts the unseen items of all shards
// first, and then their seen items.
func (w window) partOf(item *query.Ranked) int {
	if w.shards == nil {
		return 0
	}

	part := w.shards.shardOf(item.ID) - 1
	if w.mixes && item.Seen {
		part += w.shards.shards
	}
	return part
}

// consumedOf groups the skips of a mixed feed's cursor by shard.
func consumedOf(skips []int) []query.Consumed {
	consumed := make([]query.Consumed, len(skips)/2)
	for i := range consumed {
		consumed[i] = query.Consumed{Unseen: skips[i], Seen: skips[len(consumed)+i]}
	}
	return consumed
}

// positions locates the items that w reads in the whole feed.
func (w window) positions() query.Positions {
	positions := query.Positions{Skipped: w.drop, Shown: w.from.shown.Len()}
	if w.shards != nil { // The shards leave out their skipped items too.
		for _, skip := range w.from.skips {
			positions.Shown += skip
		}
	}
	return positions
}

// shown returns the items that the ranking must leave out: those shown on earlier pages, and the pinned ones. If there
// are none it returns the zero value, which shard queries omit.
func (w window) shown() query.Shown {
	switch {
	case w.unranked.Len() > 0:
		return w.from.shown.Union(w.unranked)
	case w.from.shown.Len() > 0:
		return w.from.shown
	}
	return query.Shown{}
}

// reads returns the number of items to read, and how many leading items can be read without their documents.
// It normally includes one extra item to detect a next page.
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

// cut extracts the page from items, adds its pinned items, and returns the next page's cursor, if any. passed means that the
// diversity limit skipped an item. short reports that the page is not full because the depth was reached.
func cut[T any](w window, items []T, passed bool, ranked func(*T) *query.Ranked, itemOf func(query.Hit) T) (page []T, next string, short bool) {
	end, first := w.drop+w.limit, w.drop == 0 && w.from.shown.Len() == 0
	if w.depth > 0 && !first && end > w.depth {
		end, short = w.depth, len(items) >= w.depth
	}
	full := len(items) >= end
	end = min(end, len(items))

	more := len(items) > end
	if w.diverse && end < w.depth {
		more = more || full && w.drop == 0 || passed && w.from.counts != nil
	}

	page, pinned := items[min(w.drop, end):end], 0
	if len(w.pins) > 0 {
		s := splice(w, items[:end], !more || short, itemOf)
		if isLeftOver := s.ranked < end || s.pinned < len(w.pins); isLeftOver {
			more = true
			short = false
		}
		page = s.page
		end = s.ranked
		pinned = s.pinned
	}

	if more && w.limit > 0 && !short {
		ids := make([]string, end)
		parts := make([]int, end)
		for i := range ids {
			item := ranked(&items[i])
			ids[i] = w.distinct.GroupOf(item)
			parts[i] = w.partOf(item)
		}
		next = w.after(ids, parts, w.pinnedAfter(pinned))
	}
	return page, next, short
}

// finishPage sets the distances of page's items, and then removes the attributes that are not in fields, unless that is nil.
func finishPage[T any](p *partSet, page []T, fields []string, ranked func(*T) *query.Ranked) error {
	if p.origin == nil && fields == nil {
		return nil
	}

	projection := query.NewProjection(fields)
	for i := range page {
		if err := p.turn.Step(); err != nil {
			return err
		}

		item := ranked(&page[i])
		p.measure(item)
		if fields != nil {
			item.Attrs = projection.Of(item.Attrs)
		}
	}
	return nil
}

// after returns the next page's cursor, or "" if the list cannot continue. ids lists the dropped items
// followed by the current page, or their groups. parts holds the partOf each. pinned is as in a cursor.
func (w window) after(ids []string, parts []int, pinned query.Shown) string {
	c := cursor{shown: w.from.shown, skips: slices.Clone(w.from.skips), counts: slices.Clone(w.from.counts), depth: w.from.depth, pinned: pinned}
	if w.shards == nil {
		c.skips[0] = 0 // ids already includes the skipped items.
	}

	skipped := min(w.drop, len(ids)) // Only pinned items may be left after the offset.
	if c.counts == nil {
		skipped = len(ids)
	} else if w.diverse { // Diversity is applied afresh on the next page, so positions do not carry over.
		skipped = 0
	}
	for i, part := range parts {
		if i < skipped {
			c.skips[part]++
		} else {
			c.counts[part]++
		}
	}
	c.shown = c.shown.With(ids[skipped:])
	if c.shown.Len() < api.MaxRemembered {
		return c.encode()
	}

	if w.diverse {
		return ""
	}
	for part, count := range c.counts { // More hashes would not fit in a URL, so fall back to positions.
		c.skips[part] += count
	}
	c.counts = nil
	return c.encode()
}

// searchPage uses search to read one page of results for r, and returns it with the next page's cursor.
func (p *partSet) searchPage(page Page, r query.SearchRequest, search searcher, pins []*pin) (query.SearchResult, string, error) {
	depth, isDefault := 0, r.Depth == 0
	if len(r.Vector) > 0 {
		// The depth decides which items match, so all pages need the same.
		if isDefault && page.Next != "" {
			r.Depth = depthOf(page.Next, page.List)
		}
		r.Depth = r.ListDepth()
		depth = r.Depth
		if r.Text != "" { // Hybrid search fuses two lists.
			depth *= 2
		}
	}
	pins, err := p.admitted(pins, r.Filter, r.Distinct)
	if err != nil {
		return query.SearchResult{}, "", err
	}
	shape := listShape{depth: depth, diversity: r.Diversity, distinct: r.Distinct, pins: pins}
	w, err := p.openPage(page, r.Limit, shape)
	if err != nil {
		return query.SearchResult{}, "", err
	}
	if isChosenByLimit := isDefault && r.Depth > query.FusedItems; isChosenByLimit {
		w.from.depth = r.Depth
	}
	r.Limit, r.Skip = w.reads()
	r.Shown = w.shown()
	found, err := search(r)
	if err != nil {
		return found, "", err
	}
	if w.diverse && depth == 0 && len(found.Hits) >= w.depth && found.Matches+found.Partial > api.MaxFeedLimit {
		found.Truncated.Add(api.TruncatedResults)
	}
	unmet, err := unmetNeeds(p, found.Hits, attrsOfHit)
	if err != nil {
		return found, "", err
	}
	p.ignored = append(ignored(r.Sort, r.Diversity, r.Distinct, itemsOf(found.Hits[min(w.drop, len(found.Hits)):])), unmet...)
	rankedOf := func(h *query.Hit) *query.Ranked { return &h.Ranked }
	hits, next, short := cut(w, found.Hits, found.Passed, rankedOf, func(h query.Hit) query.Hit { return h })
	found.Hits, found.Exhausted = hits, short || found.Exhausted && len(hits) < w.limit
	return found, next, finishPage(p, hits, w.Fields, rankedOf)
}

// feedPage returns one page of a feed and the next page's cursor.
func (p *partSet) feedPage(req FeedRequest) (query.Ranking, string, error) {
	if err := p.checkLike(req.Like); err != nil {
		return query.Ranking{}, "", err
	}
	if len(req.Like) > 0 && req.Distinct != "" { // Another size of the same product is no recommendation.
		seeds, err := p.lookUp(req.Like)
		if err != nil {
			return query.Ranking{}, "", err
		}
		req.Filter = slices.Concat(req.Filter, req.Distinct.OtherThan(seeds))
	}

	pins, err := p.admitted(req.pins, req.Filter, req.Distinct)
	if err != nil {
		return query.Ranking{}, "", err
	}
	shape := listShape{like: len(req.Like) > 0, mayMix: req.mayMix(), diversity: req.Diversity, distinct: req.Distinct, pins: pins}
	w, err := p.openPage(req.Page, req.Limit, shape)
	if err != nil {
		return query.Ranking{}, "", err
	}
	limit, skip := w.reads()
	req.Limit, req.shown = limit, w.shown()
	req.mixes = w.mixes
	req.positions = w.positions()
	ranking, err := p.feed(req, skip)
	if err != nil {
		return ranking, "", err
	}
	unmet, err := unmetNeeds(p, ranking.Items, attrsOfRanked)
	if err != nil {
		return ranking, "", err
	}
	p.ignored = append(ignored(nil, req.Diversity, req.Distinct, ranking.Items[min(w.drop, len(ranking.Items)):]), unmet...)
	rankedOf := func(r *query.Ranked) *query.Ranked { return r }
	page, next, short := cut(w, ranking.Items, ranking.Passed, rankedOf, func(h query.Hit) query.Ranked { return h.Ranked })
	ranking.Items, ranking.Exhausted = page, short || ranking.Exhausted && len(page) < w.limit
	return ranking, next, finishPage(p, page, w.Fields, rankedOf)
}

// ignored returns the sort keys and the diversity and distinct parameters whose attribute none of items has, which usually
// indicates a typo.
func ignored(sort query.Sort, d query.Diversity, distinct query.Distinct, items []query.Ranked) (parameters []string) {
	lacking := func(path string) bool {
		for _, item := range items {
			for range filter.Values(item.Attrs, path) {
				return false
			}
		}
		return len(items) > 0
	}
	for _, key := range sort {
		if key.IsAttribute() && lacking(key.Attribute) {
			parameters = append(parameters, "sort."+key.Attribute)
		}
	}
	if d.Most > 0 && len(items) > 0 && !slices.ContainsFunc(items, func(item query.Ranked) bool { return d.Limits(item.Attrs) }) {
		parameters = append(parameters, "diversity")
	}
	if distinct != "" && lacking(string(distinct)) {
		parameters = append(parameters, "distinct")
	}
	return parameters
}

// sortedFeed implements Feed for a request with Sort, by running it as a search with no query text.
func (d *Data) sortedFeed(ctx context.Context, req FeedRequest) (api.FeedAnswer, Reflected, error) {
	found, ref, err := d.search(ctx, SearchRequest{Read: req.Read, Merchandising: req.Merchandising, Page: req.Page, isFeed: true, Near: req.Near, SearchRequest: query.SearchRequest{
		Collection: req.Collection, Filter: req.Filter, User: req.User, Unseen: req.User != "" && !req.Seen, Limit: req.Limit,
		Sort: req.Sort, Without: req.Without, Complete: req.Complete, Explain: req.Explain, Boosts: req.Boosts, Distinct: req.Distinct,
	}})
	out := api.FeedAnswer{
		Results: make([]api.FeedItem, len(found.Results)), Order: api.OrderSorted, Next: found.Next, Ignored: found.Ignored,
		Reflects: found.Reflects, Degraded: found.Degraded, UnavailableShards: found.UnavailableShards, Rules: found.Rules,
	}
	for _, part := range found.Truncated {
		if part == api.TruncatedDistinct || part == api.TruncatedRules {
			out.Truncated = append(out.Truncated, part)
		}
	}
	if req.Sort[0] == query.Newest {
		out.Order = api.OrderNew
	} else if req.Sort.Trending() {
		out.Order = api.OrderTrending
	} else if req.Sort.Closest() {
		out.Order = api.OrderNear
	}
	for i, r := range found.Results {
		out.Results[i] = api.FeedItem{ID: r.ID, Score: r.Score, Attrs: r.Attrs, Distance: r.Distance}
		if r.Explanation == nil {
			continue
		}
		if trend := r.Explanation.Trend; trend != nil {
			out.Results[i].Explanation = &api.FeedExplanation{Because: []string{}, Trend: trend}
		}
		explainBoosts(&out.Results[i], r.Explanation.Boost)
	}
	return out, ref, err
}

// sortedList is like searchList, for a search with Sort. A shard's items are omitted if another shard has
// better matches.
func sortedList(x *scatter, r query.SearchRequest) query.SearchResult {
	compare := r.Sort.Comparer()
	if r.Sort.Trending() {
		r.Sort = trendingShards(x)
	} else if r.Sort.Closest() {
		compare = byDistance(r.Sort[0].Origin, r.Sort[1:])
	}
	out := searchList(x, r, func(a, b hit) int {
		// Falling back to the best items can mix full and partial matches, so the grade decides.
		if a.Words != b.Words {
			return b.Words - a.Words
		}
		if r.Sort.Trending() {
			return byRating(a, b)
		}
		return compare(a.Ranked, b.Ranked)
	})
	out.Partial = 0
	out.Hits = slices.DeleteFunc(out.Hits, func(h query.Hit) bool { return out.Full && !h.Full || h.Words < out.Relaxed.Selected })
	return out
}
