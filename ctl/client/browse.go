package client

import (
	"bytes"
	"context"
	"encoding/json"
	"net/url"

	"github.com/tidaldb/tidal/daemon/api"
)

// Collections lists the collections with their sizes.
func (c *Client) Collections(ctx context.Context) (api.Collections, Source, error) {
	return get[api.Collections](ctx, c, "/collections", nil)
}

// LatestCollections is another name for CurrentCollections.
func (c *Client) LatestCollections(ctx context.Context) (api.Collections, Source, error) {
	return c.CurrentCollections(ctx)
}

// Collection reads the schema of a collection.
func (c *Client) Collection(ctx context.Context, name string) (api.CollectionAnswer, Source, error) {
	return get[api.CollectionAnswer](ctx, c, "/collections/"+segment(name), nil)
}

// LocalItem reads an item from the state of the member that responds first.
func (c *Client) LocalItem(ctx context.Context, collection, id string) (api.ItemAnswer, Source, error) {
	return get[api.ItemAnswer](ctx, c, "/items/"+segment(id), url.Values{"collection": {collection}})
}

// Ranking reads ranked items, with the parameters of GET /feed.
func (c *Client) Ranking(ctx context.Context, query url.Values) (api.FeedAnswer, Source, error) {
	return get[api.FeedAnswer](ctx, c, "/feed", query)
}

// Changes reads one page of a change feed. query accepts the parameters of GET /feeds/{name}/events, except
// follow. Unlike Follow, it does not open a stream, so the caller is not counted as one of the feed's
// consumers.
func (c *Client) Changes(ctx context.Context, feed string, query url.Values) (Batch, Source, error) {
	return race(ctx, c, func(ctx context.Context, endpoint *url.URL) (b Batch, _ Source, _ error) {
		header, body, err := c.fetch(ctx, resolve(endpoint, feedPath(feed)+"/events", query))
		if err != nil {
			return b, Source{}, err
		}
		var changes []api.Change
		for line := range bytes.Lines(body) {
			var change api.Change
			if err := json.Unmarshal(line, &change); err != nil {
				return b, Source{}, foreignErrorf("the response contains an invalid line: %v", err)
			}
			switch change.Kind {
			case api.KindEnd:
				return b, Source{}, &ProblemError{Endpoint: endpoint.Host, Member: header.Get(api.HeaderMember), Problem: change.Problem}
			case api.KindResolved:
				if b.Position == "" {
					b.After = change.After
				}
				b.Position, b.Changes = change.ID, changes
			default:
				changes = append(changes, change)
			}
		}
		return b, sourceOf(endpoint, header), nil
	})
}
