package api

import "encoding/json"

// MaxMultiRequests limits the requests in one POST /multi.
const MaxMultiRequests = 32

// The routes that a request in POST /multi can name.
const (
	RouteSearch = "search"
	RouteFeed   = "feed"
)

// MultiRequest is the body of POST /multi.
type MultiRequest struct {
	Requests []MultiRead `json:"requests"`
}

// MultiRead is one search or feed in a MultiRequest.
type MultiRead struct {
	Route string `json:"route"` // RouteSearch or RouteFeed
	// Params is a SearchRequest or a RankRequest, depending on Route.
	Params json.RawMessage `json:"params,omitempty"`
}

// MultiAnswer is the response to POST /multi. It has one response for each request, in the same order.
type MultiAnswer struct {
	Responses []MultiResponse `json:"responses"`
}

// MultiResponse is the response that a MultiRead would have got as a request of its own.
type MultiResponse struct {
	Status int `json:"status"`
	// Body is a SearchAnswer or a FeedAnswer if Status is 200, and otherwise a Problem.
	Body json.RawMessage `json:"body"`
}

// RankRequest holds the parameters of GET /feed as JSON, for a request in POST /multi.
type RankRequest struct {
	Collection string   `json:"collection,omitempty"`
	User       string   `json:"user,omitempty"`
	Seen       string   `json:"seen,omitempty"` // SeenExclude or SeenInclude
	Like       []string `json:"like,omitzero"`  // ids, which may contain commas
	Filter     string   `json:"filter,omitempty"`
	Exclude    []string `json:"exclude,omitempty"`

	Order     string   `json:"order,omitempty"`
	Sort      string   `json:"sort,omitempty"`
	Boost     []string `json:"boost,omitempty"`
	Diversity string   `json:"diversity,omitempty"`
	Distinct  string   `json:"distinct,omitempty"`
	Near      string   `json:"near,omitempty"`
	Within    string   `json:"within,omitempty"`
	Place     string   `json:"place,omitempty"`
	Rules     string   `json:"rules,omitempty"`

	Limit   *uint64  `json:"limit,omitempty"`
	Offset  uint64   `json:"offset,omitempty"`
	Next    string   `json:"next,omitempty"`
	Fields  []string `json:"fields,omitzero"`
	Explain bool     `json:"explain,omitempty"`

	Require     string `json:"require,omitempty"`
	Consistency string `json:"consistency,omitempty"`
	MinIndex    uint64 `json:"min_index,omitempty"`
	MaxLag      string `json:"max_lag,omitempty"`
}
