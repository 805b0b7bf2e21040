package data

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/query/querytest"
	"github.com/tidaldb/tidal/testenv"
)

func TestSearchShards_ShopPagesAreThoseOfAReplicatedCollection(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	schema := entity.Schema{HalfLife: time.Hour, Types: []entity.SignalType{{Name: "view", Milli: 1000}}}
	stored := []string{"running", "runs", "cunning", "shoes", "shoe", "red", "bus"}
	typed := append([]string{"runnign", "bunning", "runing", "sheos", "KT-3", "kt4", "7002"}, stored...)
	rapid.Check(t, func(t *rapid.T) {
		x := newTwins(t, rapid.IntRange(1, 4).Draw(t, "shards"))
		defer x.close()
		x.entry(command.EncodeFeature(ident.CapFinding))
		x.write(func(c string) command.Record {
			return command.Collection{Name: c, Schema: schema, Sharded: c == "parts"}
		})
		words := func(from []string, least, most int) string {
			return strings.Join(rapid.SliceOfN(rapid.SampledFrom(from), least, most).Draw(t, "words"), " ")
		}
		for i := range rapid.IntRange(1, 20).Draw(t, "items") {
			id, price := fmt.Sprint("KT-", i), rapid.SampledFrom([]string{`-1.5`, `"20"`, `"free"`, `[3,300,3]`, `20`, `null`}).Draw(t, "price")
			attrs := fmt.Appendf(nil, `{"brand":%d,"price":%s,"sku":%d,"title":%q}`, i%4, price, 7000+i%5, words(stored, 2, 3))
			x.write(func(c string) command.Record { return command.Item{Collection: c, ID: id, Attrs: attrs} })
			if i%3 > 0 {
				x.write(func(c string) command.Record {
					return command.Embedding{Collection: c, Item: id, Vector: floats(float32(i), 9)}
				})
			}
		}
		x.index()
		whole, parts, done := x.views()
		defer done()
		c := *x.schemas(whole)["parts"]
		replicated := func(r query.SearchRequest) (query.SearchResult, error) { return querytest.Search(whole, r) }
		sharded := func(r query.SearchRequest) (query.SearchResult, error) {
			return searchShards(newScatter(x.p, c, func(q ShardQuery) map[int]ShardPart { return readAll(t, parts, c, q) }), r), nil
		}
		for range 10 {
			r := query.SearchRequest{
				Collection: "whole", Now: noon, Text: words(typed, 0, 3), Limit: rapid.SampledFrom([]int{2, 100}).Draw(t, "limit"), Explain: true,
				AllWords: rapid.Bool().Draw(t, "all"), FacetLimit: rapid.IntRange(0, 2).Draw(t, "facet limit"),
			}
			// If no item has two of the words, only shards give the proximity bonus to an item whose id or SKU was typed.
			if hasIdentifier := strings.ContainsAny(r.Text, "0123456789"); hasIdentifier && strings.Contains(r.Text, " ") {
				r.AllWords = true
			}
			if rapid.Bool().Draw(t, "facets") {
				r.Facets, r.Bounds = []string{"brand", "price"}, []string{"price", "title"}
			}
			if rapid.Bool().Draw(t, "vector") {
				r.Vector = floats(0, 1)
			}
			var err error
			r.Filter, err = filter.Parse(rapid.SampledFrom([]string{"", "brand:1", "brand:1|2,price:10.."}).Draw(t, "filter"))
			if err != nil {
				t.Fatal(err)
			}
			want, err := selectable(replicated)(r)
			if err != nil {
				t.Fatal(err)
			}
			if r.Limit == 100 && len(want.Hits) != want.Matches+want.Partial {
				t.Fatalf("%+v has %d hits, but counts %d and %d", r, len(want.Hits), want.Matches, want.Partial)
			}
			got, _ := selectable(sharded)(r)
			if got, want := shown(t, got), shown(t, want); got != want {
				t.Fatalf("%+v over %d shards finds\n%s\nwant\n%s", r, len(parts), got, want)
			}
		}
	})
}
