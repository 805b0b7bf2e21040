package data

import (
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/query"
)

// This file holds what reads of shards need only beside members of 0.8.0. Delete it once a rolling upgrade from 0.8.0
// is no longer supported.

// capMixedShards must be active before the feed of a sharded collection reserves positions for unseen items. A member of
// 0.8.0 neither marks seen items, nor accepts ShardTop.Consumed or the cursor of such a feed.
const capMixedShards = ident.CapDated

// capSearchPage must be active before a sharded collection is searched with facet_count=groups or match=best. A member of
// 0.8.0 would count items, and rank some matches among the partial matches.
const capSearchPage = ident.CapSync

// switchedQuery is a ShardQuery with the switches that select the ranking rules of a 0.8.0 holder. Such a holder reads
// an absent switch as the rule of its oldest predecessor. In JSON, Feed and Search replace the embedded fields.
type switchedQuery struct {
	ShardQuery
	Feed   *switchedFeed   `json:"feed,omitempty"`
	Search *switchedSearch `json:"search,omitempty"`

	// These apply to ShardQuery.Words.
	Weighted bool `json:"weighted,omitempty"`
	Refined  bool `json:"refined,omitempty"`
	Precise  bool `json:"precise,omitempty"`
}

type switchedFeed struct {
	*query.FeedRequest
	Refined        bool `json:"Refined"`
	CountsAllVotes bool `json:"CountsAllVotes"`
	CountsRepeats  bool `json:"CountsRepeats"`
}

type switchedSearch struct {
	*query.SearchRequest
	Stepwise        bool `json:"Stepwise"`
	Weighted        bool `json:"Weighted"`
	Refined         bool `json:"Refined"`
	Precise         bool `json:"Precise"`
	BoostsInterests bool `json:"BoostsInterests"`
	CountsRepeats   bool `json:"CountsRepeats"`
}

// withSwitches returns q with every switch on.
func withSwitches(q ShardQuery) switchedQuery {
	out := switchedQuery{ShardQuery: q, Weighted: true, Refined: true, Precise: true}
	if q.Feed != nil {
		out.Feed = &switchedFeed{FeedRequest: q.Feed, Refined: true, CountsAllVotes: true, CountsRepeats: true}
	}
	if q.Search != nil {
		out.Search = &switchedSearch{
			SearchRequest: q.Search, Stepwise: true, Weighted: true, Refined: true, Precise: true, BoostsInterests: true, CountsRepeats: true,
		}
	}
	return out
}

// confirmations are the fields of a ShardPart by which a 0.8.0 coordinator tells a current holder from an older one.
type confirmations struct {
	// Checked confirms that the holder has applied checkSettings.
	Checked bool `json:"checked,omitempty"`
	// Scoped confirms that the holder has applied the query's Scope. It must be false if the query has none.
	Scoped bool `json:"scoped,omitempty"`
}

// confirmationsFor returns the confirmations for a response to q.
func confirmationsFor(q *ShardQuery) confirmations {
	return confirmations{Checked: true, Scoped: !q.Scope.IsZero()}
}
