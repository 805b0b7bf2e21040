package data

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/testenv"
)

// equalItems returns twins with items that differ only in their ids. They are created in that order, in entries of random sizes.
func equalItems(t *rapid.T, ids []string) *twins {
	x := newTwins(t, rapid.IntRange(2, 4).Draw(t, "shards"))
	x.entry(command.EncodeFeature(ident.CapInteractions))
	x.entry(command.EncodeFeature(ident.CapFinding))
	x.write(func(c string) command.Record {
		return command.Collection{Name: c, Schema: entity.DefaultCollection().Schema, Sharded: c == "parts"}
	})

	for len(ids) > 0 {
		size := rapid.IntRange(1, len(ids)).Draw(t, "items of an entry")
		var w command.Write
		for _, id := range ids[:size] {
			w.Records = append(w.Records,
				command.Item{Collection: "parts", ID: id, Attrs: []byte(`{"plot":"dark night"}`)},
				command.Signal{Collection: "parts", Item: id, User: "u", Type: "view", Milli: 1000, At: noon})
		}
		x.entry(command.EncodeWrites(ident.MakeStamp(noon)+ident.Stamp(x.next), [][]byte{command.EncodeWrite(w)}))
		ids = ids[size:]
	}
	x.index()
	return x
}

func numberedIDs(n int) (ids []string) {
	for i := range n {
		ids = append(ids, fmt.Sprintf("m%02d", i))
	}
	return ids
}

func rankedIDs(items []query.Ranked) (ids []string) {
	for _, item := range items {
		ids = append(ids, item.ID)
	}
	return ids
}

// A copy or an import creates items in the order of their ids, and timing decides which of them share an entry.
func TestShards_TiesDoNotDependOnWhereEntriesEnd(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		ids := numberedIDs(rapid.IntRange(3, 20).Draw(t, "items"))
		x := equalItems(t, ids)
		defer x.close()
		whole, parts, done := x.views()
		defer done()
		c := *x.schemas(whole)["parts"]
		read := func(q ShardQuery) map[int]ShardPart { return readAll(t, parts, c, q) }

		found := searchShards(newScatter(x.p, c, read), query.SearchRequest{Now: noon, Text: "dark", Limit: len(ids)})
		if got := rankedIDs(itemsOf(found.Hits)); !slices.Equal(got, ids) {
			t.Errorf("the search finds %v, want %v", got, ids)
		}

		similar, err := feedShards(newScatter(x.p, c, read), c, FeedRequest{Like: ids[:1], Limit: len(ids)})
		if got := rankedIDs(similar.Items); err != nil || !slices.Equal(got, ids[1:]) {
			t.Errorf("the items like %s are %v, %v; want %v", ids[0], got, err, ids[1:])
		}
	})
}

// A shard has its ties in the order of their creation, which need not be that of their ids.
func TestShards_TiesDoNotDependOnWherePagesEnd(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		ids := rapid.Permutation(numberedIDs(20)).Draw(t, "ids")
		x := equalItems(t, ids)
		defer x.close()
		whole, parts, done := x.views()
		defer done()
		c := *x.schemas(whole)["parts"]

		list := func(limit int) (all []string) {
			skips := make([]int, len(parts))
			for range (len(ids) + limit - 1) / limit {
				s := newScatter(x.p, c, func(q ShardQuery) map[int]ShardPart { return readAll(t, parts, c, q) })
				s.from = slices.Clone(skips)
				for _, h := range searchShards(s, query.SearchRequest{Now: noon, Text: "dark", Limit: limit}).Hits {
					all = append(all, h.ID)
					skips[s.shardOf(h.ID)-1]++
				}
			}
			return all
		}
		limit := rapid.IntRange(1, 7).Draw(t, "limit")
		if got, want := list(limit), list(len(ids)); !slices.Equal(got, want) || len(want) != len(ids) {
			t.Errorf("pages of %d have %v, and one page has %v", limit, got, want)
		}
	})
}
