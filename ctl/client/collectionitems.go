package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"

	"github.com/tidaldb/tidal/daemon/api"
)

// ListQuery selects a page of a collection's items. The zero value selects the first 100.
type ListQuery struct {
	Filter string   // conditions such as genre:Drama,year>=1990; see Quote
	Fields []string // the attributes to return, or nil for all
	Limit  int      // 1 to 1,000; 0 means 100
	Next   string   // the previous page's Next cursor
}

// ItemPage is a page of a collection's items.
type ItemPage[T any] struct {
	api.ItemList
	Items []ListedItem[T] `json:"items"`
}

// ListedItem is an item without its signals.
type ListedItem[T any] struct {
	api.ListedItem
	Attrs T `json:"attrs"`
}

// List returns a page of items, ordered by id. Keep paging until Next is empty, even if a page contains no
// items.
func (c *Collection[T]) List(ctx context.Context, q ListQuery) (page ItemPage[T], err error) {
	query := values("filter", q.Filter, "limit", numberOr(q.Limit), "next", q.Next)
	if q.Fields != nil {
		query.Set("fields", attributeList(q.Fields))
	}
	err = c.get(ctx, "/items", query, &page)
	return page, err
}

// User returns a page of a user's history, with up to limit interactions and limit hidden items (100 if limit
// is 0). next is the previous page's Next cursor, or empty for the first page.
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

// DeleteItems deletes items by id or by filter, or just counts them in a dry run. A filter is processed one
// page at a time, so call it again with the result's Next cursor until that is empty. It ignores
// req.Collection. If a response is lost, the counts omit the items that the lost attempt deleted.
func (c *Collection[T]) DeleteItems(ctx context.Context, req api.DeletionRequest) (done api.Deletion, err error) {
	if err := api.CheckID("collection", c.name); err != nil {
		return done, err
	}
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
