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
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/query/querytest"
	"github.com/tidaldb/tidal/testenv"
)

func TestSearchShards_PhrasesAndSynonymsAreThoseOfAReplicatedCollection(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	synonyms, err := entity.MakeSynonyms(map[string][]string{"nyc": {"new york"}, "new york": {"nyc", "newark"}, "new": {"newark", "night"}})
	if err != nil {
		t.Fatal(err)
	}
	schema := entity.Schema{HalfLife: time.Hour, Types: []entity.SignalType{{Name: "view", Milli: 1000}}, Synonyms: synonyms}
	stored := []string{"new", "york", "nyc", "newark", "night", "nights", "dark"}
	typed := append([]string{`"new york"`, `"dark ni`, "-dark", `-"york night"`, "nihgt", `"nihgt"`, "ne"}, stored...)
	rapid.Check(t, func(t *rapid.T) {
		x := newTwins(t, rapid.IntRange(1, 4).Draw(t, "shards"))
		defer x.close()
		x.entry(command.EncodeFeature(ident.CapFinding))
		x.write(func(c string) command.Record {
			return command.Collection{Name: c, Schema: schema, Sharded: c == "parts"}
		})
		words := func(from []string, most int) string {
			return strings.Join(rapid.SliceOfN(rapid.SampledFrom(from), 1, most).Draw(t, "words"), " ")
		}
		for i := range rapid.IntRange(1, 30).Draw(t, "items") {
			attrs := fmt.Appendf(nil, `{"title":%q,"year":%d}`, words(stored, 5), i%3)
			x.write(func(c string) command.Record { return command.Item{Collection: c, ID: fmt.Sprint(i), Attrs: attrs} })
		}
		x.index()
		whole, parts, done := x.views()
		defer done()
		c := *x.schemas(whole)["parts"]
		for range 10 {
			r := query.SearchRequest{
				Collection: "whole", Now: noon, Limit: 10, Explain: true, Facets: []string{"year"}, Highlight: []string{"title"},
				NoTypos: rapid.Bool().Draw(t, "no typos"),
			}
			r.Text, r.Phrases = query.Parse(words(typed, 3))
			want, err := querytest.Search(whole, r)
			if err != nil {
				t.Fatal(err)
			}
			got := searchShards(newScatter(x.p, c, func(q ShardQuery) map[int]ShardPart { return readAll(t, parts, c, q) }), r)
			if got, want := shown(t, got), shown(t, want); got != want {
				t.Fatalf("search for %q with %v over %d shards finds\n%s\nwant\n%s", r.Text, r.Phrases, len(parts), got, want)
			}
		}
	})
}
