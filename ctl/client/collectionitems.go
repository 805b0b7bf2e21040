package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
)

// ListQuery selects a page of the items of a collection. The zero value asks for the first 100.
type ListQuery struct {
	Filter string   // conditions such as genre:Drama,year>=1990; see Quote
	Fields []string // the attributes to return; nil: all
	Limit  int      // 1 to 1,000; 0 means 100
	Next   string   // the Next of the previous page
}

// ItemPage is a page of the items of a collection.
type ItemPage[T any] struct {
	api.ItemList
	Items []ListedItem[T] `json:"items"`
}

// ListedItem is an item without its signals.
type ListedItem[T any] struct {
	api.ListedItem
	Attrs T `json:"attrs"`
}

// List reads a page of items in the order of their ids. The list continues as long as a page has Next, even if it is empty.
func (c *Collection[T]) List(ctx context.Context, q ListQuery) (page ItemPage[T], err error) {
	query := values("filter", q.Filter, "limit", numberOr(q.Limit), "next", q.Next)
	if q.Fields != nil {
		query.Set("fields", strings.Join(q.Fields, ","))
	}
	err = c.get(ctx, "/items", query, &page)
	return page, err
}

// User reads a page of the history of a user, with at most limit interactions and limit hidden items; 0 means 100. next is empty,
// or the Next of the previous page.
func (c *Collection[T]) User(ctx context.Context, id string, limit int, next string) (history api.UserHistory, err error) {
	if err := api.CheckID("id", id); err != nil {
		return history, err
	}
	err = c.get(ctx, "/users/"+segment(id), values("limit", numberOr(limit), "next", next), &history)
	return history, err
}

// PatchItem changes some attributes of an item atomically. patch is a JSON Merge Patch (RFC 7396), such as a map in which nil
// removes an attribute. If there is no such item, the error satisfies IsNotFound.
func (c *Collection[T]) PatchItem(ctx context.Context, id string, patch any, opts ...WriteOption) (Written, error) {
	if err := api.CheckID("id", id); err != nil {
		return Written{}, err
	}
	body, err := encode(map[string]any{"attrs": patch})
	if err != nil {
		return Written{}, err
	}
	query := url.Values{"collection": {c.name}, "attrs": {"nested"}}
	return c.send(ctx, keyed(request{method: http.MethodPatch, path: "/items/" + segment(id), query: query, body: body}, opts))
}

// DeleteItems deletes or counts the items with some ids, or a part of those that match a filter: repeat it with the Next of the
// result until that is empty. It ignores req.Collection. After a lost response, the counts lack the items that were deleted then.
func (c *Collection[T]) DeleteItems(ctx context.Context, req api.DeletionRequest) (done api.Deletion, err error) {
	for i, id := range req.IDs {
		if err := api.CheckID(fmt.Sprintf("ids[%d]", i), id); err != nil {
			return done, err
		}
	}
	req.Collection = c.name
	r := request{method: http.MethodPost, path: "/deletions", query: url.Values{}, repeatable: true}
	r.body, err = encode(req)
	if err != nil {
		return done, err
	}
	var body []byte
	if req.DryRun {
		body, err = c.client.retryRead(ctx, r)
	} else {
		if len(req.IDs) > 0 {
			r = keyed(r, nil)
		}
		var acknowledged response
		acknowledged, err = c.client.retryWrite(ctx, r)
		body = acknowledged.body
	}
	if err != nil {
		return done, err
	}
	if err := json.Unmarshal(body, &done); err != nil {
		return done, fmt.Errorf("decode the response from %s: %w", r.path, err)
	}
	return done, nil
}
