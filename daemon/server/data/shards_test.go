package data

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"
	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/query/querytest"
	"github.com/tidaldb/tidal/daemon/state"
)

// ranked is an item with some views, and whether user u hides it.
type ranked struct {
	id, genre string
	views     uint64
	hidden    bool
}

// holding returns a view of a store with items.
func holding(t *rapid.T, c entity.Collection, items []ranked) (view *state.View, done func()) {
	o := state.Options{FS: vfs.NewMem(), Dir: "/state", CacheBytes: 1 << 20}
	at := state.Position{Applied: ident.EntryID{Term: 1, Index: 1}, Conf: &pb.ConfState{Voters: []uint64{1}}}
	err := state.Create(o, at, func(b *state.Batch) error {
		b.Set(entity.CollectionKey(c.Name), c.Encode())
		for _, i := range items {
			row := entity.Row{Exists: true}
			if i.views > 0 {
				row.Observe(0, i.views, entity.MakeMass(i.views, 0))
			}
			b.Set(entity.AppendRowKey(nil, c.ID, i.id), row.Append(nil))
			b.Set(entity.AppendRankKey(nil, c.ID, row.Rank(), i.id), entity.AppendRankValue(nil, 0))
			document := entity.Item{Version: 1, Created: 1, Attrs: fmt.Appendf(nil, `{"g":%q}`, i.genre)}
			b.Set(entity.AppendItemKey(nil, c.ID, i.id), document.Append(nil))
			if i.hidden {
				b.Set(entity.AppendHardNegKey(nil, c.ID, "u", i.id), entity.HardNeg{Hidden: true, Stamp: 1}.Append(nil))
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	s, err := state.Open(o)
	if err != nil {
		t.Fatal(err)
	}
	view = s.NewView()
	return view, func() {
		view.Close()
		s.Close()
	}
}

// readAll reads shards as members do, which exchange JSON.
func readAll(t rapid.TB, views []*state.View, c entity.Collection, q ShardQuery) map[int]ShardPart {
	parts := map[int]ShardPart{}
	asked := through[ShardQuery](t, q)
	for _, top := range asked.Tops {
		part, err := readShard(views[top.Shard-1], c, asked, top, 1200) // few items fit in a response
		if err != nil {
			t.Fatal(err)
		}
		part.Shard = top.Shard
		parts[top.Shard] = through[ShardPart](t, part)
	}
	return parts
}

// newScatter returns a scatter at noon over the shards of a collection, which read reads.
func newScatter(p shard.Placement, c entity.Collection, read func(ShardQuery) map[int]ShardPart) *scatter {
	x := new(Shards).over(context.Background(), p, ShardQuery{Collection: c.Name, Now: noon})
	x.read, x.partial = read, true // As by default, a read does not wait for the index.
	return x
}

// through returns x as another member gets it.
func through[T any](t rapid.TB, x any) (out T) {
	b, err := json.Marshal(x)
	if err == nil {
		err = json.Unmarshal(b, &out)
	}
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// The same items give the same feed, replicated or sharded, for any number of shards, limit, diversity and user.
func TestRankShards_IsTheFeedOfAReplicatedCollection(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		c := entity.DefaultCollection()
		var items []ranked
		for i := range rapid.IntRange(0, 60).Draw(t, "items") {
			items = append(items, ranked{
				id: fmt.Sprint("i", i), genre: rapid.SampledFrom([]string{"a", "b", "c"}).Draw(t, "genre"),
				views: rapid.Uint64Range(0, 9).Draw(t, "views"), hidden: rapid.IntRange(0, 5).Draw(t, "hidden") == 0,
			})
		}
		req := FeedRequest{Collection: c.Name, Limit: rapid.IntRange(1, 30).Draw(t, "limit"), User: rapid.SampledFrom([]string{"", "u", "v"}).Draw(t, "user")}
		if most := rapid.IntRange(0, 3).Draw(t, "most"); most > 0 {
			req.Diversity = query.Diversity{Attribute: "g", Most: most}
		}
		p := shard.New(rapid.IntRange(1, 4).Draw(t, "shards"), []ident.MemberID{1}, 1)
		views := make([]*state.View, len(p.Shards))
		for n := range views {
			own := slices.DeleteFunc(slices.Clone(items), func(i ranked) bool { return p.Of(shard.SlotOf(c.Name, i.id)) != n+1 })
			view, done := holding(t, c, own)
			defer done()
			views[n] = view
		}
		whole, done := holding(t, c, items)
		defer done()
		want, err := querytest.Feed(whole, query.FeedRequest{Collection: c.Name, Limit: req.Limit, User: req.User, Diversity: req.Diversity})
		if err != nil {
			t.Fatal(err)
		}
		x := newScatter(p, c, func(q ShardQuery) map[int]ShardPart { return readAll(t, views, c, q) })
		got := rankShards(x, req)
		id := func(all []query.Ranked) (ids []string) {
			for _, r := range all {
				ids = append(ids, r.ID)
			}
			return ids
		}
		if len(x.missing) > 0 || !slices.Equal(id(got.Items), id(want.Items)) || got.Exhausted != want.Exhausted {
			t.Fatalf("over %d shards the feed is %v (exhausted %t), replicated %v (exhausted %t)", len(p.Shards), id(got.Items), got.Exhausted, id(want.Items), want.Exhausted)
		}
	})
}

// Whichever shards do not respond, a feed has the items of the others, and names exactly these shards.
func TestScatter_NamesWhatIsMissing(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		c := entity.DefaultCollection()
		var items []ranked
		for i := range rapid.IntRange(0, 30).Draw(t, "items") {
			items = append(items, ranked{id: fmt.Sprint("i", i), views: rapid.Uint64Range(0, 9).Draw(t, "views")})
		}
		p := shard.New(rapid.IntRange(1, 5).Draw(t, "shards"), []ident.MemberID{1}, 1)
		views := make([]*state.View, len(p.Shards))
		var down []int
		for n := range views {
			view, done := holding(t, c, slices.DeleteFunc(slices.Clone(items), func(i ranked) bool { return p.Of(shard.SlotOf(c.Name, i.id)) != n+1 }))
			defer done()
			if views[n] = view; rapid.Bool().Draw(t, "down") {
				down = append(down, n+1)
			}
		}
		left, done := holding(t, c, slices.DeleteFunc(slices.Clone(items), func(i ranked) bool { return slices.Contains(down, p.Of(shard.SlotOf(c.Name, i.id))) }))
		defer done()
		req := FeedRequest{Limit: rapid.IntRange(1, 30).Draw(t, "limit")}
		want, err := querytest.Feed(left, query.FeedRequest{Collection: c.Name, Limit: req.Limit})
		if err != nil {
			t.Fatal(err)
		}
		x := newScatter(p, c, func(q ShardQuery) map[int]ShardPart {
			q.Tops = slices.DeleteFunc(slices.Clone(q.Tops), func(top ShardTop) bool { return slices.Contains(down, top.Shard) })
			return readAll(t, views, c, q)
		})
		got := rankShards(x, req)
		if !slices.Equal(x.unavailable(), down) || !slices.EqualFunc(got.Items, want.Items, func(a, b query.Ranked) bool { return a.ID == b.ID }) {
			t.Fatalf("without the shards %v, %v are missing, and the feed is %+v, want %+v", down, x.unavailable(), got.Items, want.Items)
		}
	})
}
