package kit

import (
	"context"
	"encoding/json"
	"net/url"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// ReadAttributes fetches the attributes of the given items, keyed by id, using up to parallel concurrent
// requests. Items that cannot be read for any reason are omitted.
func ReadAttributes(ctx context.Context, c *client.Client, collection string, ids []string, parallel int) map[string]json.RawMessage {
	var mu sync.Mutex
	found := map[string]json.RawMessage{}
	var reads errgroup.Group
	reads.SetLimit(parallel)
	for _, id := range ids {
		reads.Go(func() error {
			item, _, err := c.LocalItem(ctx, collection, id)
			if err == nil {
				mu.Lock()
				defer mu.Unlock()
				found[id] = item.Attrs
			}
			return nil
		})
	}
	_ = reads.Wait() // No read returns an error.
	return found
}

// Query returns the parameters whose values are not empty.
func Query(parameters map[string]string) url.Values {
	query := url.Values{}
	for name, value := range parameters {
		if value != "" {
			query.Set(name, value)
		}
	}
	return query
}

// Selection returns query parameters that apply feed's filters, other than its collections, to the default
// change feed.
func Selection(feed api.FeedSettings) url.Values {
	return Query(map[string]string{"kind": strings.Join(feed.Kinds, ","), "item": feed.Item, "prefix": feed.Prefix, "user": feed.User, "part": feed.Part})
}
