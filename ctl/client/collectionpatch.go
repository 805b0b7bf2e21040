package client

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/tidaldb/tidal/daemon/api"
)

// PatchCollectionIf is like PatchCollection, but only applies patch to the version of the settings that seen describes.
// If they have changed since, nothing is written and the error has the code api.CodePreconditionFailed.
func (c *Client) PatchCollectionIf(ctx context.Context, seen api.CollectionAnswer, patch json.RawMessage) (api.CollectionAnswer, Source, error) {
	path := "/collections/" + segment(seen.Name)
	condition := http.Header{"If-Match": {seen.ETag()}}
	return changeUntil[api.CollectionAnswer](ctx, c, http.MethodPatch, path, patch, condition, "", (*ProblemError).isFinal)
}
