package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/tidaldb/tidal/daemon/api"
)

// Read is a search or a feed for [Client.Multi]. Its implementations are the [PreparedRead] types.
type Read interface {
	// encodeFor validates the read, and returns it in the wire format.
	encodeFor(c *Client) (api.MultiRead, error)
	// decode stores a successful response as the result.
	decode(body []byte)
	// fail stores err as the result.
	fail(err error)
	// retryAlone repeats a read that failed with previous as a request of its own, and stores the result.
	retryAlone(ctx context.Context, previous error)
}

// PreparedRead is a search or a feed that [Client.Multi] runs, and whose result is a page of type P. Create one with
// [Collection.PrepareSearch] or [Collection.PrepareFeed]. It is not safe for concurrent use.
type PreparedRead[P any] struct {
	Page P     // the result of the last Multi call, if Err is nil
	Err  error // why the read failed in the last Multi call

	client  *Client
	route   string
	params  any
	invalid error // why the read cannot be sent, if it cannot
	alone   func(context.Context) (P, error)
}

// PrepareSearch returns the equivalent of [Collection.Search] for [Client.Multi], with c's read consistency. It sends no request.
func (c *Collection[T]) PrepareSearch(q api.SearchRequest) *PreparedRead[SearchPage[T]] {
	params := q
	params.Collection = c.name
	params.Consistency = cmp.Or(q.Consistency, c.consistency())
	params.MinIndex = max(q.MinIndex, c.minIndex)
	params.MaxLag = cmp.Or(q.MaxLag, c.maxLag)

	return &PreparedRead[SearchPage[T]]{
		client:  c.client,
		route:   api.RouteSearch,
		params:  params,
		invalid: api.CheckID("collection", c.name),
		alone:   func(ctx context.Context) (SearchPage[T], error) { return c.Search(ctx, q) },
	}
}

// PrepareFeed returns the equivalent of [Collection.Feed] for [Client.Multi], with c's read consistency. It sends no request.
func (c *Collection[T]) PrepareFeed(q RankQuery) *PreparedRead[RankedPage[T]] {
	params := q.params()
	params.Collection = c.name
	params.Consistency = c.consistency()
	params.MinIndex = c.minIndex
	params.MaxLag = c.maxLag

	// A retry is a GET /feed, so the ids must also fit in a query string.
	_, badList := q.encode()
	var badUser error
	if q.User != "" {
		badUser = api.CheckID("user", q.User) // JSON would turn invalid UTF-8 into another user's id.
	}

	return &PreparedRead[RankedPage[T]]{
		client:  c.client,
		route:   api.RouteFeed,
		params:  params,
		invalid: cmp.Or(api.CheckID("collection", c.name), badList, badUser),
		alone:   func(ctx context.Context) (RankedPage[T], error) { return c.Feed(ctx, q) },
	}
}

// consistency returns the value of the consistency parameter for c's reads, or "" for the default.
func (c *Collection[T]) consistency() string {
	if c.linearizable {
		return api.ConsistencyLinearizable
	}
	return ""
}

// feedParams is an api.RankRequest with signed numbers, so that a negative one does not wrap around.
type feedParams struct {
	api.RankRequest
	Limit  int `json:"limit,omitempty"`
	Offset int `json:"offset,omitempty"`
}

// params returns q as the parameters of a feed in POST /multi.
func (q RankQuery) params() feedParams {
	request := api.RankRequest{
		User: q.User, Filter: q.Filter, Exclude: q.Exclude,
		Order: q.Order, Sort: q.Sort, Boost: q.Boost, Diversity: q.Diversity, Distinct: q.Distinct,
		Near: q.Near, Within: q.Within, Place: q.Place,
		Next: q.Next, Fields: q.Fields, Explain: q.Explain,
	}
	if len(q.Like) > 0 { // A member rejects an empty list.
		request.Like = q.Like
	}
	if q.IncludeSeen {
		request.Seen = api.SeenInclude
	}
	if q.NoRules {
		request.Rules = api.RulesOff
	}
	if q.Complete {
		request.Require = api.RequireComplete
	}
	return feedParams{RankRequest: request, Limit: q.Limit, Offset: q.Offset}
}

func (r *PreparedRead[P]) encodeFor(c *Client) (api.MultiRead, error) {
	if r.client != c {
		return api.MultiRead{}, api.BadField("collection", "does not belong to the Client that Multi was called on")
	}
	if r.invalid != nil {
		return api.MultiRead{}, r.invalid
	}

	params, err := encode(r.params)
	return api.MultiRead{Route: r.route, Params: params}, err
}

func (r *PreparedRead[P]) decode(body []byte) {
	var page P
	if err := json.Unmarshal(body, &page); err != nil {
		r.fail(fmt.Errorf("decode the %s response from %s: %w", r.route, pathMulti, err))
		return
	}
	r.Page, r.Err = page, nil
}

func (r *PreparedRead[P]) fail(err error) {
	var none P
	r.Page, r.Err = none, err
}

func (r *PreparedRead[P]) retryAlone(ctx context.Context, previous error) {
	r.Page, r.Err = r.alone(ctx)

	// If ctx ended before a member responded again, the previous error is more informative.
	_, hasResponse := errors.AsType[*ProblemError](r.Err)
	isInterrupted := r.Err != nil && ctx.Err() != nil
	if isInterrupted && !hasResponse {
		r.Err = fmt.Errorf("%w (gave up: %w)", previous, context.Cause(ctx))
	}
}
