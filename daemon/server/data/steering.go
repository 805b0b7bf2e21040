package data

import (
	"maps"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query"
)

// hasScore reports whether sorting by keys depends on scores.
func hasScore(keys query.Sort) bool { return len(keys) == 0 || keys.HasScore() || keys.Trending() }

// steer prepares r's boosts, personalization and geo search for the parts. near may be nil. It fails in the
// same cases as locate.
func (p *partSet) steer(r *query.SearchRequest, near *Near, read Read) error {
	if !hasScore(r.Sort) {
		r.Boosts = nil
	}
	if r.Personal {
		r.ExactPanel = r.Complete || read.Linearizable
		r.PanelIndex = read.MinIndex
	}

	circle, err := p.locate(near)
	if err != nil {
		return err
	}
	r.Filter = append(slices.Clip(r.Filter), circle...)
	if r.Sort.Closest() {
		r.Sort = slices.Clone(r.Sort)
		r.Sort[0].Origin = p.origin
	}
	return nil
}

// addNeighbours adds the user's neighbours from all shards to the personalized search r. If there is nothing
// to personalize with, it turns r into a plain search. building reports that a shard has no panel.
func addNeighbours(x *scatter, c *entity.Collection, r *query.SearchRequest) (building bool) {
	r.Personal = false
	if !hasInteractions(c) {
		return false
	}

	asFeed := FeedRequest{User: r.User, Seen: true, Complete: r.ExactPanel, Read: Read{MinIndex: r.PanelIndex}}
	found, building := findNeighbours(x, asFeed)
	if found == nil {
		return building
	}

	hasNeighbours := found.Common.Liked.Len()+found.Common.Disliked.Len() > 0
	hasInterests := len(found.Common.Liked.Weights) > 0
	if hasNeighbours || hasInterests {
		r.Personal, r.ExactPanel = true, found.Exact
		r.Neighbours, r.Shards = found.Common, found.Shards
	}
	return building
}

// boostExplanation explains the boosts in f, or returns nil if boosting did not apply to the ranking.
func boostExplanation(f query.Factors, boosts []query.Boost) *api.BoostExplanation {
	if f.Boost == 0 {
		return nil
	}

	e := &api.BoostExplanation{Factor: f.Boost, Each: slices.Repeat([]float64{1}, len(boosts))}
	for i, boost := range boosts {
		if f.Satisfied.Has(i) {
			e.Each[i] = boost.Factor
		}
	}
	return e
}

// isSteered reports whether a boost, personalization or a pin has affected item's place.
func isSteered(item *query.Ranked) bool {
	return item.Factors != query.Factors{} || item.PinnedBy != ""
}

func pinExplanation(item *query.Ranked) api.PinExplanation {
	return api.PinExplanation{Pinned: item.PinnedBy != "", Rule: item.PinnedBy}
}

// explainFactors adds each hit's boost, personalization factor and pin, if any, to its result's explanation.
func explainFactors(results []api.SearchItem, hits []query.Hit, boosts []query.Boost) {
	for i, h := range hits {
		if !isSteered(&h.Ranked) {
			continue
		}
		if results[i].Explanation == nil {
			results[i].Explanation = &api.SearchExplanation{Words: []api.WordScore{}}
		}
		results[i].Explanation.Boost = boostExplanation(h.Factors, boosts)
		results[i].Explanation.PersonalFactor = h.Factors.Personal
		results[i].Explanation.Count = h.Factors.Count
		results[i].Explanation.PinExplanation = pinExplanation(&h.Ranked)
	}
}

// explainBoosts adds boost, which may be nil, to a feed result. If the result has no explanation yet, the
// rest of its score comes from signals.
func explainBoosts(result *api.FeedItem, boost *api.BoostExplanation) {
	if boost == nil {
		return
	}
	if result.Explanation == nil {
		result.Explanation = &api.FeedExplanation{Because: []string{}, Popularity: result.Score / boost.Factor}
	}
	result.Explanation.Boost = boost
}

// sumOfVoted sums query.Ranking.Voted over shards. It returns nil if any shard did not report a count.
func sumOfVoted(shards map[int]*int) *int {
	sum := 0
	for _, voted := range shards {
		if voted == nil {
			return nil
		}
		sum += *voted
	}
	return &sum
}

// shardStores implements query.Stores. Its methods never return errors, because the scatter records failures.
type shardStores struct{ *scatter }

func (s shardStores) Resemble(r query.ResembleRequest) (parts []query.ResemblePart, _ error) {
	got := s.ask(ShardQuery{Resemble: &r}, s.all(0))
	for _, number := range slices.Sorted(maps.Keys(got)) {
		parts = append(parts, *got[number].Resemble)
	}
	return parts, nil
}

func (s shardStores) Count(terms []string) (query.Statistics, error) {
	// A personalized feed does not wait for indexing, so pending items found in this round must not mark it
	// incomplete.
	behind := maps.Clone(s.behind)
	all := s.statistics(ShardQuery{Terms: terms})
	s.behind = behind
	return all, nil
}
