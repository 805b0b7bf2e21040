package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"

	"github.com/tidaldb/tidal/daemon/api"
)

// CurrentCollections is a linearizable version of Collections. It needs a leader.
func (c *Client) CurrentCollections(ctx context.Context) (api.Collections, Source, error) {
	return get[api.Collections](ctx, c, "/collections", url.Values{"consistency": {"linearizable"}})
}

// SaltFingerprint returns the api.SaltFingerprint of the cluster's salt for user hashes. It needs a leader.
func (c *Client) SaltFingerprint(ctx context.Context) (string, error) {
	all, _, err := get[api.Collections](ctx, c, "/collections", url.Values{"consistency": {"linearizable"}, "salt": {"true"}})
	return all.SaltFingerprint, err
}

// CurrentCollection is a linearizable version of Collection. It needs a leader.
func (c *Client) CurrentCollection(ctx context.Context, name string) (api.CollectionAnswer, Source, error) {
	return get[api.CollectionAnswer](ctx, c, "/collections/"+segment(name), url.Values{"consistency": {"linearizable"}})
}

// CurrentFeed is a linearizable version of Feed, for read-modify-write updates to a feed's settings. It needs
// a leader.
func (c *Client) CurrentFeed(ctx context.Context, name string) (api.Feed, Source, error) {
	return race(ctx, c, func(ctx context.Context, endpoint *url.URL) (api.Feed, Source, error) {
		// The feed route has no consistency parameter, but a member that has just served a linearizable read
		// has caught up.
		linearizable := url.Values{"consistency": {"linearizable"}}
		_, source, err := getAt[api.CollectionAnswer](ctx, c, endpoint, "/collections/"+api.DefaultCollection, linearizable)
		if HasCode(err, api.CodeNotAllowed) { // A limited key may still list its own collections.
			_, source, err = getAt[api.Collections](ctx, c, endpoint, "/collections", linearizable)
		}
		if p, ok := errors.AsType[*api.Problem](err); err != nil && (!ok || p.Status != http.StatusNotFound) {
			return api.Feed{}, source, err
		}
		return getAt[api.Feed](ctx, c, endpoint, feedPath(name), nil)
	})
}

// PutCollection creates a collection or replaces its settings, as [Collection.Declare] does. It is safe to retry.
// See [Client.Promote] for its errors.
func (c *Client) PutCollection(ctx context.Context, name string, settings api.Schema) (api.Declared, Source, error) {
	return changeBy[api.Declared](ctx, c, http.MethodPut, "/collections/"+segment(name), settings, "")
}

// PatchCollection applies a JSON Merge Patch to a collection's settings and returns the result. It is safe to
// retry. See [Client.Promote] for its errors.
func (c *Client) PatchCollection(ctx context.Context, name string, patch json.RawMessage) (api.CollectionAnswer, Source, error) {
	return changeBy[api.CollectionAnswer](ctx, c, http.MethodPatch, "/collections/"+segment(name), patch, "")
}

// DeleteCollection deletes the collection that now has the given name, with all its data, and returns its last
// settings. It requires the operate role. See [Client.Promote] for its errors. Use [Client.DeleteCollectionIf] if you
// retry after a *LostError, because the name may belong to a new collection by then.
func (c *Client) DeleteCollection(ctx context.Context, name string) (api.CollectionAnswer, Source, error) {
	if err := api.CheckID("name", name); err != nil {
		return api.CollectionAnswer{}, Source{}, err
	}

	seen, source, err := c.CurrentCollection(ctx, name)
	switch {
	case HasCode(err, api.CodeNotAllowed): // A key without the read role cannot learn the version. The request is sent only once.
		return changeBy[api.CollectionAnswer](ctx, c, http.MethodDelete, "/collections/"+segment(name), nil, "")
	case err != nil:
		return api.CollectionAnswer{}, source, err
	}
	return c.DeleteCollectionIf(ctx, seen)
}

// DeleteCollectionIf is like DeleteCollection, but only deletes the collection that seen describes, so it is safe to
// retry. If a new collection has taken the name, the error has the code api.CodePreconditionFailed.
func (c *Client) DeleteCollectionIf(ctx context.Context, seen api.CollectionAnswer) (api.CollectionAnswer, Source, error) {
	path := "/collections/" + segment(seen.Name)
	for {
		condition := http.Header{"If-Match": {seen.ETag()}}
		was, source, err := changeUntil[api.CollectionAnswer](ctx, c, http.MethodDelete, path, nil, condition, "", (*ProblemError).isFinal)
		if !HasCode(err, api.CodePreconditionFailed) {
			return was, source, err
		}

		// A change to the settings also changes the version, but not the id.
		now, _, unread := c.CurrentCollection(ctx, seen.Name)
		if unread != nil || now.ID != seen.ID || now.Version == seen.Version {
			return was, source, cmp.Or(unread, err)
		}
		seen = now
	}
}
