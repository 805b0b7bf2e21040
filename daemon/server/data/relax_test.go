package data

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/query/querytest"
	"github.com/tidaldb/tidal/testenv"
)

func (p *pair) search(t rapid.TB, r query.SearchRequest) api.SearchAnswer {
	ctx, b := p.entry.Open(context.Background())
	defer b.Close()
	out, _, err := p.entry.Search(ctx, SearchRequest{SearchRequest: r})
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func drawStock(t *rapid.T) (*pair, []product) {
	x := newTwins(t, rapid.IntRange(1, 3).Draw(t, "shards"))
	t.Cleanup(x.close)
	x.entry(command.EncodeFeature(ident.Eager))
	return pairOf(x), stock(x, rapid.SampledFrom([]int{6, 15, 30}).Draw(t, "items"), rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0)))
}

// description is what a response should say about its matches.
type description struct {
	matches         int
	sorted, dropped []string
	years           map[string]int
}

// checkDescription searches by relevance and by year. Both must describe the same items.
func (p *pair) checkDescription(t *rapid.T, r query.SearchRequest, want description) {
	for _, r.Sort = range []query.Sort{nil, {{Attribute: "year"}}} {
		got := p.search(t, r)
		var ids []string
		for _, item := range got.Results {
			ids = append(ids, item.ID)
		}

		counted := *got.Matches == want.matches && *got.Matches+got.PartialMatches == len(ids) && maps.Equal(got.Facets["year"], want.years)
		if !counted || !slices.Equal(got.DroppedWords, want.dropped) || r.Sort != nil && !slices.Equal(ids, want.sorted) {
			t.Fatalf("%s by %v: %d and %d matches %v, facet %v, dropped %q\nwant %+v", r.Collection, r.Sort, *got.Matches, got.PartialMatches, ids, got.Facets, got.DroppedWords, want)
		}
		if slices.ContainsFunc(ids[:want.matches], func(id string) bool { return !slices.Contains(want.sorted, id) }) {
			t.Fatalf("%s by %v: the results %v do not begin with the matches %v", r.Collection, r.Sort, ids, want.sorted)
		}
	}
}

// withWordsOfTheBest returns those of some products that have all words of one of the best products, or more words than it. The best
// ones are those with every word, or else with the highest score.
func withWordsOfTheBest(some, all []product, words []string, scores map[string]int) []product {
	own := func(p product) []string {
		return slices.DeleteFunc(slices.Clone(words), func(w string) bool { return !strings.Contains(p.title, w) })
	}
	worth := func(p product) int {
		if len(own(p)) == len(words) {
			return math.MaxInt
		}
		return scores[p.id]
	}

	highest := 1
	for _, p := range all {
		highest = max(highest, worth(p))
	}
	return slices.DeleteFunc(slices.Clone(some), func(p product) bool {
		return !slices.ContainsFunc(all, func(best product) bool {
			lacksAny := slices.ContainsFunc(own(best), func(w string) bool { return !strings.Contains(p.title, w) })
			return worth(best) == highest && (!lacksAny || len(own(p)) > len(own(best)))
		})
	})
}

// textScores returns the sum of each item's scores for words. It searches each word beside one that no item has, so that
// neither phrase proximity nor a whole title adds anything.
func (p *pair) textScores(t *rapid.T, words []string) map[string]int {
	whole, _, done := p.x.views()
	defer done()

	scores := map[string]int{}
	for _, word := range words {
		found, err := querytest.Search(whole, query.SearchRequest{Collection: "whole", Text: word + " zzz", Limit: 100, Explain: true})
		if err != nil {
			t.Fatal(err)
		}
		for _, h := range found.Hits {
			for _, w := range h.Explanation.Words {
				scores[h.ID] += int(math.Round(w.Score * text.ScoreUnit))
			}
		}
	}
	return scores
}

func TestSearch_DescribesTheItemsWithTheWordsOfTheBest(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		p, all := drawStock(t)
		for range 5 {
			words := rapid.Permutation([]string{"red", "oak", "chair", "arms", "lamp", "zzz"}).Draw(t, "words")[:rapid.IntRange(2, 5).Draw(t, "length")]
			scores := p.textScores(t, words)

			minYear := rapid.SampledFrom([]int{0, 2002, 2003}).Draw(t, "year")
			selected := slices.DeleteFunc(slices.Clone(all), func(p product) bool { return p.year < minYear })
			best := withWordsOfTheBest(selected, all, words, scores)
			want := description{matches: len(best), years: map[string]int{}}
			for _, x := range best {
				want.years[fmt.Sprint(x.year)]++
			}
			if len(best) == 0 { // These are not counted, or the filter would raise the count.
				best = withWordsOfTheBest(selected, selected, words, scores)
			}
			slices.SortFunc(best, func(a, b product) int { return cmp.Or(a.year-b.year, cmp.Compare(a.id, b.id)) })
			for _, x := range best {
				want.sorted = append(want.sorted, x.id)
			}

			typed := slices.Insert(words, rapid.IntRange(0, len(words)-1).Draw(t, "place"), "with") // It must change none of this.
			for _, w := range typed {
				if slices.ContainsFunc(best, func(x product) bool { return !strings.Contains(x.title, w) }) {
					want.dropped = append(want.dropped, w)
				}
			}

			r := query.SearchRequest{Text: strings.Join(typed, " "), Limit: 100, Facets: []string{"year"}}
			r.Filter, _ = filter.Parse(fmt.Sprintf("year:%d..", minYear))
			for _, r.Collection = range []string{"whole", "parts"} {
				p.checkDescription(t, r, want)
			}
		}
	})
}

func TestSearch_SortsByAnAttributeAndThenByTheScore(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		p, all := drawStock(t)
		years := map[string]int{}
		for _, x := range all {
			years[x.id] = x.year
		}

		r := query.SearchRequest{Text: rapid.SampledFrom([]string{"chair", "", "oak chair"}).Draw(t, "text"), AllWords: true, Limit: 100}
		for _, r.Collection = range []string{"whole", "parts"} {
			r.Sort = nil
			want := p.search(t, r).Results
			slices.SortFunc(want, func(a, b api.SearchItem) int {
				return cmp.Or(years[b.ID]-years[a.ID], cmp.Compare(b.Score, a.Score), cmp.Compare(a.ID, b.ID))
			})

			r.Sort = query.Sort{{Attribute: "year", Descending: true}, {Attribute: "yaer"}, {Attribute: api.SortByScore, Descending: true}}
			got := p.search(t, r)
			if !slices.EqualFunc(got.Results, want, func(a, b api.SearchItem) bool { return a.ID == b.ID && a.Score == b.Score }) {
				t.Fatalf("%s: %v\nwant %v", r.Collection, got.Results, want)
			}
			if len(want) > 0 && !slices.Equal(got.Ignored, []string{"sort.yaer"}) {
				t.Fatalf("%s: the response calls %q ignored", r.Collection, got.Ignored)
			}
		}
	})
}

// A shard that lacks a word corrects it in more ways than one that has it.
func TestSearch_CorrectsARareWordAlikeInShards(t *testing.T) {
	t.Parallel()
	x := newTwins(t, 3)
	t.Cleanup(x.close)
	x.entry(command.EncodeFeature(ident.Eager))
	stock(x, 0, rand.New(rand.NewPCG(1, 0)))
	titles := append(slices.Repeat([]string{"cable whirlpool desk"}, 30), "table", "whirpool", "disk")
	for i, title := range titles {
		x.write(func(c string) command.Record {
			return command.Item{Collection: c, ID: fmt.Sprint("p", i), Attrs: fmt.Appendf(nil, `{"title":%q}`, title)}
		})
	}
	x.index()

	p := pairOf(x)
	for typed, want := range map[string]int{"table": 1, "disk": 1, "whirpool": 31, "whirpoo": 31} {
		for _, collection := range []string{"whole", "parts"} {
			if got := *p.search(t, query.SearchRequest{Collection: collection, Text: typed}).Matches; got != want {
				t.Errorf("%q has %d matches in %s, want %d", typed, got, collection, want)
			}
		}
	}
}
