package data_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/copies"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/server/data"
	"github.com/tidaldb/tidal/daemon/server/ops/opstest"
	"github.com/tidaldb/tidal/daemon/state"
)

// frozenCopy is the only copy of a shard. It stays at the index of its view.
type frozenCopy struct{ view *state.View }

func (frozenCopy) Holders(shard.Placement, int) []copies.Holder { return nil }

func (frozenCopy) Refused() map[int]shard.Pace { return nil }

func (c frozenCopy) Read(_ context.Context, _ int, least, _ uint64, from func(*state.View) error) error {
	if c.view.Position().Applied.Index < least {
		return errors.New("the copy has not applied the index")
	}
	return from(c.view)
}

func TestShards_SayThatTheirOnlyCopyIsBehind(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	m := opstest.New(t, opstest.Genesis("a"), "a")
	m.Activate(t, ident.Eager)
	m.PlaceShards(t, 1)
	d := newData(t, m)
	if _, err := d.Write(ctx, write(command.Collection{Name: "shop", Schema: entity.DefaultCollection().Schema, Sharded: true})); err != nil {
		t.Fatal(err)
	}

	view := m.Replica().View()
	defer func() { _ = view.Close() }()
	d.Shards.Copies = frozenCopy{view}
	d.Shards.Deadline = time.Minute

	search := func(complete bool) (api.SearchAnswer, error) {
		out, _, err := d.Search(ctx, data.SearchRequest{SearchRequest: query.SearchRequest{Collection: "shop", Text: "shoe", Limit: 1, Complete: complete}})
		return out, err
	}
	feed := func(req data.FeedRequest) (api.FeedAnswer, error) {
		req.Collection = "shop"
		req.Limit = 1
		out, _, err := d.Feed(ctx, req)
		return out, err
	}
	if out, err := search(true); err != nil || out.Degraded {
		t.Fatalf("with a current copy, the search is %+v, %v", out, err)
	}

	written, err := d.Write(ctx, write(command.Item{Collection: "shop", ID: "new", Attrs: []byte(`{"title":"shoe"}`)}))
	if err != nil {
		t.Fatal(err)
	}

	if out, err := search(false); err != nil || !out.Degraded || *out.LagEvents != 1 {
		t.Errorf("the search is %+v, %v; want it degraded with a lag of 1", out, err)
	}
	if out, err := feed(data.FeedRequest{}); err != nil || !out.Degraded || *out.LagEvents != 1 {
		t.Errorf("the feed is %+v, %v; want it degraded with a lag of 1", out, err)
	}
	if out, err := feed(data.FeedRequest{Read: data.Read{MinIndex: written.ID.Index}}); err != nil || len(out.UnavailableShards) != 1 {
		t.Errorf("with min_index, the feed is %+v, %v; want it without the shard", out, err)
	}
	if out, _, err := d.Items(ctx, data.ListRequest{Collection: "shop", Limit: 1}); err != nil || *out.LagEvents != 1 {
		t.Errorf("the list is %+v, %v; want a lag of 1", out, err)
	}
	if out, _, err := d.Sizes(ctx, data.Read{}); err != nil || *out.LagEvents != 1 {
		t.Errorf("the sizes are %+v, %v; want a lag of 1", out, err)
	}

	refusals := map[string]error{}
	_, refusals["a complete search"] = search(true)
	_, refusals["a complete feed"] = feed(data.FeedRequest{Complete: true})
	_, refusals["a feed like the new item"] = feed(data.FeedRequest{Like: []string{"new"}})
	_, _, refusals["the new item"] = d.Item(ctx, "shop", "new", data.Read{})
	for name, err := range refusals {
		if _, ok := errors.AsType[*data.ShardUnavailableError](err); !ok {
			t.Errorf("%s: the error is %v, want that the shard is unavailable", name, err)
		}
	}
}
