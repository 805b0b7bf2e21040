package query_test

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/testenv"
)

// stock gives a group items with two of so many words, and a signal for each on average.
func stock(g *group, items, words int) {
	rng := rand.New(rand.NewPCG(1, 2))
	for i := range items {
		attrs := fmt.Appendf(nil, `{"title":"word%dx word%dx"}`, rng.IntN(words), rng.IntN(words))
		g.write(command.Item{ID: fmt.Sprint("i", i), Attrs: attrs}, anySignal(rng, items))
		if i%1000 == 999 {
			g.apply()
		}
	}
	g.write(anySignal(rng, items))
	g.index(256)
}

func anySignal(rng *rand.Rand, items int) command.Signal {
	return command.Signal{Item: fmt.Sprint("i", rng.IntN(items)), Type: "view", Milli: 1000 * (1 + rng.Uint64N(5))}
}

func TestSearch_IsTheSameWithAndWithoutColumns(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const items, words = 3000, 4
	with, without := newGroup(t, false), newGroupWithin(t, false, 1)
	defer with.close()
	defer without.close()
	stock(with, items, words)
	stock(without, items, words)
	rng := rand.New(rand.NewPCG(3, 4))
	for step := range 40 {
		r := query.SearchRequest{Text: fmt.Sprintf("word%dx", rng.IntN(words)), Limit: 1 + rng.IntN(300), Explain: step%8 == 0}
		got, want := with.search(r), without.search(r)
		if len(want.Hits) != r.Limit || !reflect.DeepEqual(got, want) {
			t.Fatalf("step %d: found %v, want %v", step, ids(got), ids(want))
		}
		records := []command.Record{command.Delete{ID: want.Hits[0].ID}}
		for range 30 {
			records = append(records, anySignal(rng, items))
		}
		for _, g := range []*group{with, without} {
			g.write(records...)
			g.apply()
		}
	}
}

// A search for all matches leaves none out because it could not be among the first ones.
func TestSearch_RaisesPopularMatchesWhateverTheLimit(t *testing.T) {
	t.Parallel()
	const items = 900
	rng := rand.New(rand.NewPCG(5, 6))
	attrs := make([]string, items)
	for i := range attrs {
		attrs[i] = fmt.Sprintf(`{"title":"red%s%s"}`, strings.Repeat(" car", rng.IntN(4)), strings.Repeat(" old", rng.IntN(12)))
	}
	g := shelf(t, attrs...)
	signalled := map[string]bool{}
	for range items / 2 {
		id := fmt.Sprint(rng.IntN(items))
		signalled[id] = true
		g.write(command.Signal{Item: id, Type: "view", Milli: 1000 << rng.IntN(8)})
	}
	g.apply()
	for _, words := range []string{"red", "car", "red car", "old car"} {
		all := g.search(query.SearchRequest{Text: words, Limit: items, Explain: true})
		for _, h := range all.Hits {
			if h.Explanation.Popularity > 0 && !signalled[h.ID] || h.Explanation.Popularity == 0 && signalled[h.ID] && words == "car" {
				t.Fatalf("%q: item %s is raised by %v", words, h.ID, h.Explanation.Popularity)
			}
		}
		for _, limit := range []int{1, 5, 20, 100, 199, 200, 201, 400} {
			got := g.search(query.SearchRequest{Text: words, Limit: limit, Explain: true})
			if !reflect.DeepEqual(got.Hits, all.Hits[:limit]) {
				t.Errorf("%q: the first %d are %v, want %v", words, limit, ids(got), ids(all)[:limit])
			}
		}
	}
}

// A group without memory keeps no unions of the words that a prefix begins. Items become popular from far behind, and others come and go.
func TestSearch_IsTheSameWithAndWithoutKeptUnions(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const items = 4000
	with, without := newGroup(t, false), newGroupWithin(t, false, 1)
	defer with.close()
	defer without.close()
	write := func(records ...command.Record) {
		for _, g := range []*group{with, without} {
			for part := range slices.Chunk(records, 500) {
				g.write(part...)
			}
			g.index(1000)
		}
	}
	rng := rand.New(rand.NewPCG(7, 8))
	anyItem := func(i int) command.Item {
		return command.Item{ID: fmt.Sprint("i", i), Attrs: fmt.Appendf(nil, `{"title":"word%dx%s"}`, rng.IntN(3), strings.Repeat(" old", rng.IntN(2)))}
	}
	var records []command.Record
	for i := range items {
		records = append(records, anyItem(i), anySignal(rng, items))
	}
	write(records...)
	for step := range 30 {
		for _, words := range []string{"w", "word", "wor"} {
			r := query.SearchRequest{Text: words, Limit: 1 + rng.IntN(40), Explain: step%8 == 0}
			if got, want := with.search(r), without.search(r); !reflect.DeepEqual(got, want) {
				t.Fatalf("step %d, %q: %d matches, %v; want %d, %v", step, words, got.Matches, ids(got), want.Matches, ids(want))
			}
		}
		if step%6 == 5 {
			write(anyItem(rng.IntN(items + items/2)))
		} else {
			write(command.Signal{Item: fmt.Sprint("i", rng.IntN(items)), Type: "view", Milli: 100_000})
		}
	}
}

// BenchmarkSearch_Columns searches 20,000 items for a word that 2,000 of them have, with ten signals before each search.
func BenchmarkSearch_Columns(b *testing.B) {
	const items, words = 20_000, 20
	for _, budget := range []int64{1, 128 << 20} {
		b.Run(fmt.Sprintf("resident=%t", budget > 1), func(b *testing.B) {
			g := newGroupWithin(b, false, budget)
			defer g.close()
			stock(g, items, words)
			g.search(query.SearchRequest{Text: "word0x", Limit: 20})
			rng := rand.New(rand.NewPCG(3, 4))
			b.ReportAllocs()
			for b.Loop() {
				b.StopTimer()
				for range 10 {
					g.write(anySignal(rng, items))
				}
				g.apply()
				b.StartTimer()
				g.search(query.SearchRequest{Text: fmt.Sprintf("word%dx", rng.IntN(words)), Limit: 20})
			}
		})
	}
}
