package data

import (
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query"
)

// trendingShards returns a trending sort pinned to the time of the latest signal in any shard, so that scores
// are comparable across shards.
func trendingShards(x *scatter) query.Sort {
	key := query.Trending
	for _, part := range x.ask(ShardQuery{Latest: true}, x.all(0)) {
		key.Latest = max(key.Latest, *part.Latest)
	}
	return query.Sort{key}
}

// explainTrend adds trend, which may be nil, to out's explanation.
func explainTrend(out *api.SearchItem, trend *entity.Trend) {
	if trend == nil {
		return
	}
	if out.Explanation == nil {
		out.Explanation = &api.SearchExplanation{Words: []api.WordScore{}}
	}
	out.Explanation.Trend = new(api.TrendExplanation(*trend))
}
