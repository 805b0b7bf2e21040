package data

import (
	"maps"
	"slices"

	"github.com/tidaldb/tidal/daemon/index/vector"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/query/recommend"
)

// feedShards computes req's feed across all shards. The result is the same as for a replicated collection
// with the responding shards' items. It returns a *query.NoItemError if a seed item does not exist.
func feedShards(x *scatter, c entity.Collection, req FeedRequest) (query.Ranking, error) {
	interactions := hasInteractions(&c)
	if len(req.Like) > 0 {
		return likeShards(x, req, interactions)
	}
	if req.Again {
		return againShards(x, req), nil
	}
	var out query.Ranking
	if interactions && req.User != "" && !req.ByScore {
		out = personalShards(x, req)
	}
	if out.Order == query.ByUser {
		return out, nil
	}
	building := out.Building
	out = rankShards(x, req)
	out.Building = building
	for i := range out.Items {
		out.Items[i].Score = c.Score(out.Items[i].SteeredMass(), x.common.Now)
	}
	return out, nil
}

// rankShards computes the popularity feed across all shards.
func rankShards(x *scatter, req FeedRequest) query.Ranking {
	return feedList(x, query.FeedRequest{User: req.User, Unseen: !req.Seen, Filter: req.Filter}, req, bySignals)
}

// againShards merges the user's own choices from all shards.
func againShards(x *scatter, req FeedRequest) query.Ranking {
	r := query.FeedRequest{User: req.User, Again: true, Now: x.common.Now, Filter: req.Filter, Explain: req.Explain}
	out := feedList(x, r, req, byRating)
	out.Order = query.ByRepeats
	return out
}

// hasInteractions reports whether c's shards store user histories.
func hasInteractions(c *entity.Collection) bool { return c.InteractionsFrom != 0 && !c.NoInteractions }

// findNeighbours runs package recommend's steps on all shards, and returns the request that ranks their items
// by the resulting neighbours. It returns nil if the user has no history, or if a shard has no panel, in
// which case building is set.
func findNeighbours(x *scatter, req FeedRequest) (_ *query.FeedRequest, building bool) {
	common := &query.Common{}
	r := query.FeedRequest{User: req.User, Personal: true, Like: req.Like, Explain: req.Explain, Exact: req.exact(), Shards: x.shards, Common: common}
	for step := range recommend.Steps {
		var parts []*query.Overlap
		if step == 0 || common.Liked.Len()+common.Disliked.Len() > 0 {
			got := x.ask(ShardQuery{Overlap: &r}, x.all(0))
			for _, number := range slices.Sorted(maps.Keys(got)) {
				parts = append(parts, got[number].Overlap)
			}
		}
		if slices.ContainsFunc(parts, func(o *query.Overlap) bool { return o.Liked == nil }) {
			return nil, true
		}
		common.Add(parts)
		if len(req.Like) == 0 && !common.Personal() {
			return nil, false
		}
	}
	r.Unseen, r.Filter = !req.Seen, req.Filter
	return &r, false
}

// personalShards computes the personalized feed across all shards. The result's order is unset if
// findNeighbours returns nil.
func personalShards(x *scatter, req FeedRequest) query.Ranking {
	r, building := findNeighbours(x, req)
	if r == nil {
		return query.Ranking{Building: building}
	}

	out := recommendShards(x, *r, req, byRating)
	if out.Voted == nil || *out.Voted >= query.EnoughVoted {
		return out
	}

	r.Without, r.Boosts, r.NoWords = req.Without, req.Boosts, req.noWords
	r.Resembling, _ = query.FindResembling(shardStores{x}, r.ResembleRequest()) // Failures are recorded in x.
	if len(r.Resembling) == 0 {
		return out
	}
	return recommendShards(x, *r, req, byRating)
}

// mixer gives the reserved positions of a personalized feed to unseen items. See query.Mix.
type mixer struct {
	x   *scatter
	r   query.FeedRequest
	req FeedRequest

	unseen  []query.Ranked // the longest known prefix of the ranking without seen items
	isWhole bool           // the shards have no other unseen items
}

// mix returns the feed that starts with best. merged is the prefix of the shards' ranking whose groups best represents,
// and ended reports that the ranking has no other items.
func (m *mixer) mix(best, merged []query.Ranked, ended bool) []query.Ranked {
	unseen := slices.DeleteFunc(slices.Clone(merged), func(item query.Ranked) bool { return item.Seen })
	unseen = query.DistinctItems(m.req.Distinct, query.Shown{}, unseen)
	if len(unseen) > len(m.unseen) {
		m.unseen = unseen
	}

	// The ranking usually contains enough unseen items, so that no further round is needed.
	for {
		items, unfilled := query.Mix(best, m.unseen, m.req.Distinct, m.req.positions)
		if unfilled == 0 || ended || m.isWhole {
			return items
		}

		m.fetchUnseen(len(m.unseen) + unfilled*m.itemsPerPosition())
	}
}

// itemsPerPosition returns how many unseen items to fetch for each unfilled position. Spare items cost less than a
// further round.
func (m *mixer) itemsPerPosition() int {
	switch {
	case m.req.Diversity != (query.Diversity{}): // A diverse page usually examines four times its limit.
		return 4
	case m.req.Distinct != "": // The feed may have the groups of some of them already.
		return 2
	}
	return 1
}

// fetchUnseen asks the shards for the top limit unseen items.
func (m *mixer) fetchUnseen(limit int) {
	r := m.r
	r.Unseen = true

	req := m.req
	req.Limit = limit
	req.Diversity = query.Diversity{} // It applies to the mixed list.

	m.unseen = feedList(m.x, r, req, byRating).Items
	m.isWhole = len(m.unseen) < limit
}

// recommendShards ranks items across all shards using r, a result of findNeighbours.
func recommendShards(x *scatter, r query.FeedRequest, req FeedRequest, order func(a, b hit) int) query.Ranking {
	out := feedList(x, r, req, order)
	out.Order = query.ByUser
	for _, item := range out.Items {
		if e := item.Explanation; e != nil && len(e.Reasons) > 0 {
			e.Because = r.Common.Liked.Because(e.Reasons)
		}
	}
	return out
}

// feedList runs r on all shards, merges the results by order, and applies req's reserved positions, limit and diversity.
func feedList(x *scatter, r query.FeedRequest, req FeedRequest, order func(a, b hit) int) (out query.Ranking) {
	r.Without, r.Shown, r.Boosts = req.Without, req.shown, req.Boosts
	r.Distinct = req.Distinct
	var mixing *mixer
	if req.mixes && r.Personal && !r.Unseen {
		mixing = &mixer{x: x, r: r, req: req}
	}

	var truncated query.Truncated
	voted := map[int]*int{} // by shard
	exhausted, building := false, false
	front(x, ShardQuery{Feed: &r}, req.Limit, order, func(part ShardPart) []query.Hit {
		exhausted, building = exhausted || part.Feed.Exhausted, building || part.Feed.Building
		voted[part.Shard] = part.Feed.Voted
		truncated.Add(part.Feed.Truncated...)
		hits := make([]query.Hit, len(part.Feed.Items))
		for i, item := range part.Feed.Items {
			hits[i].Ranked = item
		}
		return hits
	}, func(items []query.Hit, ended bool) (need int) {
		merged := itemsOf(items)
		best := query.DistinctItems(req.Distinct, query.Shown{}, merged) // The shards have left out what was shown.
		if mayFillPage := ended || len(best) >= req.Limit; mixing != nil && mayFillPage {
			best = mixing.mix(best, merged, ended)
		}
		out, need = query.Select(x.until, best, ended, req.Limit, req.Diversity)
		return withDuplicates(need, len(items), len(best))
	})
	out.Truncated = truncated
	out.Exhausted = out.Exhausted || exhausted && len(out.Items) < req.Limit
	out.Building, out.Voted = building, sumOfVoted(voted)
	return out
}

func itemsOf(hits []query.Hit) []query.Ranked {
	items := make([]query.Ranked, len(hits))
	for i := range hits {
		items[i] = hits[i].Ranked
	}
	return items
}

// likeShards finds the items most similar to the seed items across all shards, by text, by embedding and, if
// interactions is set, by collaborative filtering. It returns a *query.NoItemError if a seed item does not
// exist.
func likeShards(x *scatter, req FeedRequest, interactions bool) (out query.Ranking, err error) {
	var tops []ShardTop
	for _, id := range req.Like {
		if top := (ShardTop{Shard: x.shardOf(id)}); !slices.Contains(tops, top) {
			tops = append(tops, top)
		}
	}
	var parts []query.Traits
	for _, part := range x.ask(ShardQuery{Traits: req.Like}, tops) {
		parts = append(parts, *part.Traits)
	}
	if len(x.missing) > 0 || x.refused != nil {
		return out, nil
	}
	words, vectors, err := query.Given(req.Like, parts)
	if err != nil {
		return out, err
	}
	var common query.Statistics
	if len(words) > 0 {
		var counts ShardQuery
		for _, w := range words {
			counts.Terms = append(counts.Terms, w.Term)
		}
		common = x.statistics(counts)
	}
	for i, n := range common.Counts {
		words[i].Items = n
	}
	r := query.SearchRequest{Limit: query.FusedItems, User: req.User, Filter: req.Filter, Without: slices.Concat(req.Like, req.Without), Unseen: !req.Seen}
	r.Common = &common
	r.Boosts = req.Boosts
	words = query.Telling(words, len(req.Like), common.Stats)
	var byUsers *query.FeedRequest
	var building bool
	if interactions {
		byUsers, building = findNeighbours(x, req)
	}

	lists := func(defers bool) (lists query.Lists[query.Ranked]) {
		r.DefersFactors = defers
		if len(words) > 0 {
			byWords := r
			byWords.Alike = words
			lists.Texts = itemsOf(searchList(x, byWords, byText).Hits)
		}
		if len(vectors) > 0 {
			byMean := r
			byMean.Vector = vector.Mean(vectors)
			lists.Vectors = itemsOf(searchList(x, byMean, byVector).Hits)
		}
		if byUsers != nil {
			all := req
			all.Limit, all.Diversity, all.shown = query.FusedItems, query.Diversity{}, query.Shown{}
			all.Distinct = ""
			byUsers.DefersFactors = defers
			users := recommendShards(x, *byUsers, all, byText) // by score, then by age
			lists.Users, building = users.Items, building || users.Building
		}
		return lists
	}
	examined := query.Examined(req.Limit, req.Diversity, req.Distinct, req.shown)
	fused := query.FuseLike(req.Boosts, examined, lists(len(req.Boosts) > 0), func() query.Lists[query.Ranked] { return lists(false) })
	fused = query.DistinctItems(req.Distinct, req.shown, fused)
	out, _ = query.Select(x.until, fused, true, req.Limit, req.Diversity)
	out.Order, out.Building = query.ByLikeness, building
	if !req.Explain {
		for i := range out.Items {
			out.Items[i].Explanation = nil
		}
	}
	return out, nil
}
