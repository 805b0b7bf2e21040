package data

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/testenv"
)

// jobBoard returns collections with more matches than the order of the words can raise. Few items have "part time", and many "full time".
func jobBoard(t *testing.T, shards int) *pair {
	const posts = 300
	x := newTwins(t, shards)
	t.Cleanup(x.close)
	x.entry(command.EncodeFeature(ident.Eager))
	x.write(func(c string) command.Record {
		return command.Collection{Name: c, Schema: entity.DefaultCollection().Schema, Sharded: c == "parts"}
	})

	random := rand.New(rand.NewPCG(uint64(shards), 1))
	sentences := []string{"full time", "part of it", "time to learn", "on time", "full pay", "a small team", "night shifts", "weekends"}
	var w command.Write
	for i := range posts {
		about := []string{"take part", "in due time"}
		for range random.IntN(12) {
			about = append(about, sentences[random.IntN(len(sentences))])
		}
		if random.IntN(15) == 0 {
			about = append(about, "part time")
		}
		random.Shuffle(len(about), func(a, b int) { about[a], about[b] = about[b], about[a] })

		id, views := fmt.Sprintf("p%03d", i), random.Uint64N(4)
		attrs := fmt.Appendf(nil, `{"about":%q,"open":%t}`, strings.Join(about, ". "), i%2 == 0)
		for _, c := range []string{"whole", "parts"} {
			w.Records = append(w.Records, command.Item{Collection: c, ID: id, Attrs: attrs})
			if views > 0 {
				w.Records = append(w.Records, command.Signal{Collection: c, Item: id, Type: "view", Milli: 1000 * views})
			}
		}
	}
	x.entry(command.EncodeWrites(ident.MakeStamp(noon)+ident.Stamp(x.next), [][]byte{command.EncodeWrite(w)}))
	x.index()
	return pairOf(x)
}

// scoredPages returns the ids and the scores of the first results of a search, which it reads in pages.
func (p *pair) scoredPages(t *testing.T, r query.SearchRequest, results int, byCursor bool) (all []string) {
	for page := (Page{}); len(all) < results; {
		ctx, b := p.entry.Open(context.Background())
		out, _, err := p.entry.Search(ctx, SearchRequest{SearchRequest: r, Page: page})
		b.Close()
		if err != nil {
			t.Fatal(err)
		}

		for _, item := range out.Results {
			all = append(all, fmt.Sprint(item.ID, " ", item.Score))
		}
		if out.Next == "" {
			break
		}
		page = Page{Offset: len(all)}
		if byCursor {
			page = Page{Next: out.Next}
		}
	}
	return all[:min(len(all), results)]
}

func TestSearch_RaisesPhrasesAlikeInShardsAndOnAnyPage(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const results = 130
	byScore := query.Sort{{Attribute: "open"}, {Attribute: api.SortByScore, Descending: true}}
	for _, shards := range []int{2, 5} {
		p := jobBoard(t, shards)
		for _, r := range []query.SearchRequest{
			{Text: "part time"}, {Text: "full time"}, {Text: "part time team"}, {Text: "zebra part time"}, {Text: "on time"},
			{Text: "week en"}, {Text: "night shifts week en", Sort: query.Sort{{Attribute: "open"}}}, {Text: "part time", Sort: byScore},
		} {
			r.Collection, r.Limit = "whole", results
			want := p.scoredPages(t, r, results, false)

			for _, r.Collection = range []string{"whole", "parts"} {
				for _, r.Limit = range []int{results, 9} {
					for _, byCursor := range []bool{false, true} {
						if got := p.scoredPages(t, r, results, byCursor); !slices.Equal(got, want) {
							t.Fatalf("%q in %s, %d shards, pages of %d, by cursor %t:\n%v\nwant\n%v", r.Text, r.Collection, shards, r.Limit, byCursor, got, want)
						}
					}
				}
			}
		}
	}
}

func TestSearch_RaisesPhrases(t *testing.T) {
	t.Parallel()
	p := jobBoard(t, 2)
	for _, collection := range []string{"whole", "parts"} {
		first := p.search(t, query.SearchRequest{Collection: collection, Text: "part time", Limit: 3}).Results
		lacksPhrase := func(item api.SearchItem) bool { return !strings.Contains(string(item.Attrs), "part time") }
		if len(first) != 3 || slices.ContainsFunc(first, lacksPhrase) {
			t.Errorf("%s: the first results are %v, want three with the phrase", collection, first)
		}
	}
}
