// Package querytest runs queries on a replicated collection by its name, for tests and simulations that have a view and no member.
// Each function fails with a *query.NoCollectionError if there is no such collection, and with another error if it is sharded.
package querytest

import (
	"fmt"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/state"
)

func replicated(view *state.View, name string) (entity.Collection, error) {
	c, err := query.Collection(view, name)
	if err == nil && c.Sharded {
		err = fmt.Errorf("collection %q is sharded, so its items are not in this view", name)
	}
	return c, err
}

// Item is ItemWith without pending operations.
func Item(view *state.View, collection, id string, now int64) (query.Details, bool, error) {
	return ItemWith(view, collection, id, now, query.Pending{})
}

// ItemWith is query.ItemOf for the collection with a name.
func ItemWith(view *state.View, collection, id string, now int64, pending query.Pending) (query.Details, bool, error) {
	c, err := replicated(view, collection)
	if err != nil {
		return query.Details{}, false, err
	}
	return query.ItemOf(view, c, id, now, pending)
}

// Feed is query.FeedOf for the collection that r names.
func Feed(view *state.View, r query.FeedRequest) (query.Ranking, error) {
	c, err := replicated(view, r.Collection)
	if err != nil {
		return query.Ranking{}, err
	}
	return query.FeedOf(view, c, r)
}

// Search is query.SearchOf for the collection that r names.
func Search(view *state.View, r query.SearchRequest) (query.SearchResult, error) {
	c, err := replicated(view, r.Collection)
	if err != nil {
		return query.SearchResult{}, err
	}
	return query.SearchOf(view, c, r)
}
