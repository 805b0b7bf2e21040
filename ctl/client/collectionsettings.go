package client

import (
	"context"
	"net/http"
	"net/url"

	"github.com/tidaldb/tidal/daemon/api"
)

// Settings reads the schema of the collection. Use Linearizable before a Declare that starts from the result.
func (c *Collection[T]) Settings(ctx context.Context) (settings api.CollectionAnswer, err error) {
	err = c.read(ctx, request{method: http.MethodGet, path: "/collections/" + segment(c.name), query: url.Values{}}, &settings)
	return settings, err
}
