package client

import (
	"context"
	"net/http"
	"net/url"

	"github.com/tidaldb/tidal/daemon/api"
)

// Settings returns the collection's schema. Read it through Linearizable if you plan to modify it and pass it
// to Declare.
func (c *Collection[T]) Settings(ctx context.Context) (settings api.CollectionAnswer, err error) {
	err = c.read(ctx, request{method: http.MethodGet, path: "/collections/" + segment(c.name), query: url.Values{}}, &settings)
	return settings, err
}
