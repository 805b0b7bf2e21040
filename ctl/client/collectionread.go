package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
)

// StoredItem is an item with its signal totals.
type StoredItem[T any] struct {
	api.ItemAnswer
	Attrs T `json:"attrs"`
}

// RankQuery selects a page of a ranked feed. The zero value asks for the 20 items with the highest scores.
type RankQuery struct {
	User        string   // personalizes the feed and omits items that the user has hidden or seen
	IncludeSeen bool     // keeps the items that User has seen
	Like        []string // ranks by the similarity to these items: at most 64 ids without commas
	Filter      string   // conditions such as genre:Drama,year>=1990; see Quote
	Order       string   // api.OrderScore, api.OrderTrending, api.OrderNew, api.OrderNear or api.OrderAgain; if empty, personalized where possible
	Sort        string   // orders by attributes instead: price:asc,year:desc
	Diversity   string   // ATTRIBUTE:N allows at most N results with the same value
	Exclude     []string // items to omit: at most 1,000 ids, without commas or surrounding spaces
	Fields      []string // the attributes to return, or nil for all
	Explain     bool     // adds a breakdown of each score
	Complete    bool     // fails rather than return a degraded page
	NoRules     bool     // ignores the collection's merchandising rules

	Limit  int    // 1 to 1,000; 0 means 20
	Offset int    // the number of results before the page: at most 10,000
	Next   string // the previous page's Next cursor

	Boost  []string // multiplies the scores of some items: at most 8, see Boost
	Near   string   // gives each result its distance from a point, see Near
	Within string   // keeps only items within this radius of Near, such as 500m, 25km or 10mi
	Place  string   // the location attribute, as PATH or LATPATH,LONPATH; if empty, the usual attribute names are used

	Distinct string // an attribute; only the best item with each value is returned, across all pages
}

// RankedPage is a page of a ranked feed.
type RankedPage[T any] struct {
	api.FeedAnswer
	Results []RankedItem[T] `json:"results"`
}

// RankedItem is a result of a ranked feed.
type RankedItem[T any] struct {
	api.FeedItem
	Attrs T `json:"attrs"`
}

// SearchPage is a page of search results.
type SearchPage[T any] struct {
	api.SearchAnswer
	Results []FoundItem[T] `json:"results"`
}

// FoundItem is a search result.
type FoundItem[T any] struct {
	api.SearchItem
	Attrs T `json:"attrs"`
}

// Item reads an item. If there is none, the error satisfies IsNotFound.
func (c *Collection[T]) Item(ctx context.Context, id string) (item StoredItem[T], err error) {
	if err := api.CheckID("id", id); err != nil {
		return item, err
	}
	err = c.get(ctx, "/items/"+segment(id), url.Values{}, &item)
	return item, err
}

// Feed reads a page of the ranked feed.
func (c *Collection[T]) Feed(ctx context.Context, q RankQuery) (page RankedPage[T], err error) {
	query, err := q.encode()
	if err != nil {
		return page, err
	}
	err = c.get(ctx, "/feed", query, &page)
	return page, err
}

// Search runs a full-text, vector or hybrid search, optionally filtered by attributes. It ignores
// q.Collection.
func (c *Collection[T]) Search(ctx context.Context, q api.SearchRequest) (page SearchPage[T], err error) {
	q.Collection, q.MinIndex = c.name, max(q.MinIndex, c.minIndex)
	body, err := encode(q)
	if err != nil {
		return page, err
	}
	err = c.read(ctx, request{method: http.MethodPost, path: "/search", query: url.Values{}, body: body}, &page)
	return page, err
}

// get reads a route that takes the collection as a parameter.
func (c *Collection[T]) get(ctx context.Context, path string, query url.Values, into any) error {
	query.Set("collection", c.name)
	return c.read(ctx, request{method: http.MethodGet, path: path, query: query}, into)
}

func (c *Collection[T]) read(ctx context.Context, req request, into any) error {
	if err := api.CheckID("collection", c.name); err != nil {
		return err
	}

	if c.minIndex != 0 {
		req.query.Set("min_index", strconv.FormatUint(c.minIndex, 10))
	}
	if c.maxLag != "" {
		req.query.Set("max_lag", c.maxLag)
	}
	if c.linearizable {
		req.query.Set("consistency", api.ConsistencyLinearizable)
	}
	body, err := c.client.retryRead(ctx, req)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(body, into); err != nil {
		return fmt.Errorf("decode the response from %s: %w", req.path, err)
	}
	return nil
}

func (q RankQuery) encode() (url.Values, error) {
	// The server splits these lists on commas and trims the ids in exclude.
	for _, id := range q.Like {
		if strings.Contains(id, ",") {
			return nil, api.BadField("like", "the id %q has a comma", id)
		}
	}
	for _, id := range q.Exclude {
		if strings.Contains(id, ",") || strings.TrimSpace(id) != id {
			return nil, api.BadField("exclude", "the id %q has a comma or a leading or trailing space; use the filter -id:%s", id, Quote(id))
		}
	}
	query := values("user", q.User, "like", strings.Join(q.Like, ","), "filter", q.Filter, "order", q.Order, "sort", q.Sort,
		"diversity", q.Diversity, "exclude", strings.Join(q.Exclude, ","), "next", q.Next, "limit", numberOr(q.Limit), "offset", numberOr(q.Offset),
		"near", q.Near, "within", q.Within, "place", q.Place, "distinct", q.Distinct)
	for _, boost := range q.Boost {
		query.Add("boost", boost)
	}
	if q.Fields != nil {
		query.Set("fields", attributeList(q.Fields))
	}
	if q.IncludeSeen {
		query.Set("seen", api.SeenInclude)
	}
	if q.Explain {
		query.Set("explain", "true")
	}
	if q.NoRules {
		query.Set("rules", api.RulesOff)
	}
	if q.Complete {
		query.Set("require", api.RequireComplete)
	}
	return query, nil
}

// Quote quotes a value or attribute name for use in a filter, so that none of its characters is parsed as an
// operator:
//
//	filter := "studio:" + client.Quote(studio) + ",year>=1990"
//
// Do not use strconv.Quote instead. Filters only support JSON's escape sequences.
func Quote(value string) string {
	return `"` + strings.ReplaceAll(strings.ReplaceAll(value, `\`, `\\`), `"`, `\"`) + `"`
}

// IsNotFound reports whether a member responded that the item or another named object does not exist. An unknown collection is
// a different error, api.CodeUnknownCollection.
func IsNotFound(err error) bool {
	p, ok := errors.AsType[*ProblemError](err)
	return ok && p.Problem.Code == api.CodeNotFound
}

// attributeList joins the names of attributes for a query parameter, and quotes those that contain a comma.
func attributeList(names []string) string {
	entries := slices.Clone(names)
	for i, name := range names {
		if strings.Contains(name, ",") && !strings.HasPrefix(name, `"`) {
			quoted, _ := json.Marshal(name) // Strings can always be encoded.
			entries[i] = string(quoted)
		}
	}
	return strings.Join(entries, ",")
}
