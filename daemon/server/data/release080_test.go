package data

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"testing"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// recordingHolder passes the queries of shards to a pair, and keeps each query and its response as JSON.
type recordingHolder struct {
	*pair
	mu        sync.Mutex
	exchanges []exchange
}

type exchange struct{ query, response []byte }

func (h *recordingHolder) Do(ctx context.Context, address string, r *proxy.Request) (*proxy.Response, error) {
	response, err := h.pair.Do(ctx, address, r)
	if err != nil {
		return nil, err
	}

	h.mu.Lock()
	defer h.mu.Unlock()
	h.exchanges = append(h.exchanges, exchange{r.Body, response.Body})
	return response, nil
}

func TestShardMessages_HaveWhatRelease080Reads(t *testing.T) {
	t.Parallel()
	m := newMarket(t, ident.Eager)
	m.write(itemOf("a", map[string]any{"title": "oak lamp", "shop": 1}))
	holder := &recordingHolder{pair: m.pair}
	m.entry.Shards.Remote = holder

	search := listing{}
	search.Collection = "parts"
	search.Text = "lamp"
	m.whole(search)

	scopedFeed := feedOf("parts", "", 1)
	scopedFeed.Read.Scope = m.scope("shop:1")
	m.whole(scopedFeed)

	switches := map[string][]string{
		"words":  {".weighted", ".refined", ".precise"},
		"search": {".search.Stepwise", ".search.Weighted", ".search.Refined", ".search.Precise", ".search.BoostsInterests", ".search.CountsRepeats"},
		"feed":   {".feed.Refined", ".feed.CountsAllVotes", ".feed.CountsRepeats"},
	}
	asked := map[string]bool{}
	for _, x := range holder.exchanges {
		var fields map[string]any
		if err := json.Unmarshal(x.query, &fields); err != nil {
			t.Fatal(err)
		}

		values := leaves(t, x.query)
		for kind, paths := range switches {
			if fields[kind] == nil {
				continue
			}
			asked[kind] = true
			for _, path := range paths {
				if !slices.Equal(values[path], []any{true}) {
					t.Errorf("%s is not set in %s", path, x.query)
				}
			}
		}

		var parts []map[string]any
		if err := json.Unmarshal(x.response, &parts); err != nil {
			t.Fatal(err)
		}
		hasScope := fields["scope"] != nil
		for _, part := range parts {
			confirmsScope := part["scoped"] == true
			if part["checked"] != true || confirmsScope != hasScope {
				t.Errorf("0.8.0 would not accept %v as a response to %s", part, x.query)
			}
		}
	}
	if len(asked) != len(switches) {
		t.Errorf("the holder has received only %v", asked)
	}
}
