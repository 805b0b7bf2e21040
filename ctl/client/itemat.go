package client

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"

	"github.com/tidaldb/tidal/daemon/api"
)

// CurrentItemAt performs a linearizable read of an item. Like WriteAt, it only contacts the given member, and
// waits for as long as ctx allows. It returns a *ProblemError if the member rejects the request.
func (c *Client) CurrentItemAt(ctx context.Context, at Place, collection, id string) (api.ItemAnswer, error) {
	endpoint, err := c.lastRoute(ctx, at)
	if err != nil {
		return api.ItemAnswer{}, err
	}
	query := url.Values{"collection": {collection}, "consistency": {api.ConsistencyLinearizable}}
	r, err := c.roundTrip(ctx, http.MethodGet, resolve(endpoint, "/items/"+segment(id), query), nil, nil)
	if err != nil {
		return api.ItemAnswer{}, err
	}
	var item api.ItemAnswer
	if err := json.Unmarshal(r.body, &item); err != nil {
		return api.ItemAnswer{}, foreignErrorf("the response is not an item: %v", err)
	}
	return item, nil
}
