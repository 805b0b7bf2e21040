//go:build unix

package query_test

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
)

var (
	catalogueItems = flag.Int("catalogue.items", 20_000, "number of items that BenchmarkSearch_Words searches")
	catalogueDir   = flag.String("catalogue.dir", "", "directory in which BenchmarkSearch_Words keeps its store between runs")
)

// zipf returns a number below n; k has a probability that is about proportional to 1/(k+10).
func zipf(r *rand.Rand, n int) int {
	return max(0, min(n-1, int(10*math.Pow(float64(n+10)/10, r.Float64()))-10))
}

// lexicon has made-up words of at least five letters, the most frequent ones first.
type lexicon []string

func newLexicon(n int) (words lexicon) {
	r := rand.New(rand.NewPCG(1, 2))
	onsets := strings.Fields("b br c ch cl d dr f fl g gr h j k l m n p pl pr r s sh st t th tr v w z")
	codas := []string{"", "", "", "n", "r", "l", "m", "t"}
	for known := map[string]bool{}; len(words) < n; {
		word := ""
		for range 2 + r.IntN(2) {
			word += onsets[r.IntN(len(onsets))] + string("aeiou"[r.IntN(5)]) + codas[r.IntN(len(codas))]
		}
		if len(word) >= 5 && !known[word] {
			known[word], words = true, append(words, word)
		}
	}
	return words
}

// text returns n words.
func (l lexicon) text(r *rand.Rand, n int) string {
	picked := make([]string, n)
	for i := range picked {
		picked[i] = l[zipf(r, len(l))]
	}
	return strings.Join(picked, " ")
}

// misspelt returns a word with one wrong letter.
func (l lexicon) misspelt(r *rand.Rand) string {
	word := l.text(r, 1)
	at := 1 + r.IntN(len(word)-2)
	return word[:at] + "q" + word[at+1:]
}

func catalogueID(n int) string { return fmt.Sprintf("%016x", uint64(n)*0x9e3779b97f4a7c15) }

func catalogueSignal(r *rand.Rand, items int) command.Signal {
	return command.Signal{Item: catalogueID(zipf(r, items) * 7919 % items), Type: "view", Milli: 1000}
}

// openCatalogue returns a group with items like those of testenv/reads, on disk. It fills the store unless an earlier run has.
func openCatalogue(b *testing.B, words lexicon, items int) *group {
	dir := *catalogueDir
	if dir == "" {
		dir = b.TempDir()
	}
	opts := state.Options{FS: vfs.Default, Dir: filepath.Join(dir, fmt.Sprint(items)), CacheBytes: 32 << 20, Bulky: entity.BulkyTables()}
	_, missing := os.Stat(opts.Dir)
	var err error
	if missing != nil {
		genesis := membership.Genesis{Members: []membership.Member{{ID: 1, Name: "a", Incarnation: ident.Incarnation{1}, Role: membership.RoleVoter}}}
		pos := state.Position{Applied: ident.EntryID{Term: 1, Index: 1}, Conf: genesis.ConfState()}
		err = state.Create(opts, pos, func(b *state.Batch) error { return apply.Bootstrap(b, genesis.Roster()) })
	}
	g := &group{t: b}
	if err == nil {
		g.store, err = state.Open(opts)
	}
	if err == nil {
		b.Cleanup(g.close)
		g.m, err = apply.New(g.store)
	}
	if err != nil {
		b.Fatal(err)
	}
	g.next = g.store.Position().Applied.Index + 1
	if missing == nil {
		return g
	}
	g.add(command.EncodeFeature(ident.Eager))
	schema := entity.DefaultCollection().Schema
	schema.Search = new(entity.DefaultSearch())
	schema.Search.Fields = []entity.SearchField{{Name: "about", Weight: 1}, {Name: "title", Weight: 3}}
	g.write(command.Collection{Name: "default", Schema: schema})
	r := rand.New(rand.NewPCG(3, 4))
	for i := range items {
		attrs := fmt.Appendf(nil, `{"about":%q,"title":%q}`, words.text(r, 30), words.text(r, 4))
		if g.write(command.Item{ID: catalogueID(i), Attrs: attrs}); i%2000 == 1999 {
			g.index(2000)
		}
	}
	for i := range 2 * items {
		if g.write(catalogueSignal(r, items)); i%2000 == 1999 {
			g.apply()
		}
	}
	g.index(2000)
	for range 300 { // each merges a part of the runs
		g.write(command.Index{Most: 1})
		g.apply()
	}
	if _, err := g.store.Flush(); err != nil {
		b.Fatal(err)
	}
	return g
}

// processorMicros returns the processor time of this process so far.
func processorMicros() float64 {
	var r syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &r) // cannot fail for a process itself
	return float64(r.Utime.Nano()+r.Stime.Nano()) / 1000
}

// BenchmarkSearch_Words draws a new text for each search, and writes a signal before every tenth one.
func BenchmarkSearch_Words(b *testing.B) {
	words := newLexicon(30_000)
	g := openCatalogue(b, words, *catalogueItems)
	g.search(typedIn(words[0]))
	r := rand.New(rand.NewPCG(5, 6))
	for _, kind := range []struct {
		name string
		text func() string
	}{
		{"words", func() string { return words.text(r, 1+r.IntN(2)) }},
		{"prefix", func() string { return words.text(r, 1)[:3] }},
		{"typos", func() string { return words.misspelt(r) + " " + words.text(r, 1) }},
		{"ten words", func() string { return words.text(r, 10) }},
		{"letter", func() string { return words.text(r, 1)[:1] }},
		{"64 common", func() string { return strings.Join(words[:64], " ") }},
		{"common phrase", func() string { return `"` + words[0] + " " + words[1] + `"` }},
	} {
		b.Run(kind.name, func(b *testing.B) {
			b.ReportAllocs()
			before := processorMicros()
			for i := 0; b.Loop(); i++ {
				if i%10 == 0 {
					g.write(catalogueSignal(r, *catalogueItems))
					g.apply()
				}
				request := typedIn(kind.text())
				request.Limit = 20
				g.search(request)
			}
			b.ReportMetric((processorMicros()-before)/float64(b.N), "cpu-µs/op")
		})
	}
}
