package query_test

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/apply"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/filter"
	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/membership"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/query/querytest"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/text"
)

// group applies a log to a store.
type group struct {
	t     fataler
	fs    vfs.FS
	store *state.Store
	m     *apply.Machine
	next  uint64
	batch []*pb.Entry // not applied yet
}

type fataler interface{ Fatalf(string, ...any) }

// newGroup returns a group whose log may use the search index, unless former is set.
func newGroup(t fataler, former bool) *group { return newGroupWithin(t, former, 0) }

// newGroupWithin is newGroup with a budget for the columns.
func newGroupWithin(t fataler, former bool, budget int64) *group {
	opts := state.Options{FS: vfs.NewMem(), Dir: "/state", DerivedBytes: budget}
	genesis := membership.Genesis{Members: []membership.Member{{ID: 1, Name: "a", Incarnation: ident.Incarnation{1}, Role: membership.RoleVoter}}}
	pos := state.Position{Applied: ident.EntryID{Term: 1, Index: 1}, Conf: genesis.ConfState()}
	g := &group{t: t, fs: opts.FS, next: 2}
	err := state.Create(opts, pos, func(b *state.Batch) error { return apply.Bootstrap(b, genesis.Roster()) })
	if err == nil {
		g.store, err = state.Open(opts)
	}
	if err == nil {
		g.m, err = apply.New(g.store)
	}
	if err != nil {
		t.Fatalf("open: %v", err)
	}
	if !former {
		g.add(command.EncodeFeature(ident.CapSearch))
	}
	return g
}

func (g *group) add(data []byte) {
	g.batch = append(g.batch, &pb.Entry{Term: proto.Uint64(1), Index: proto.Uint64(g.next), Type: pb.EntryNormal.Enum(), Data: data})
	g.next++
}

func (g *group) write(records ...command.Record) {
	g.add(command.EncodeWrites(ident.MakeStamp(now)+ident.Stamp(g.next), [][]byte{command.EncodeWrite(command.Write{Records: records})}))
}

func (g *group) apply() {
	if err := g.m.Apply([]*apply.Run{{Entries: g.batch}}); err != nil {
		g.t.Fatalf("apply: %v", err)
	}
	g.batch = nil
}

// index applies index records until no item is pending, and returns how many.
func (g *group) index(most uint64) (steps int) {
	g.apply()
	for ; g.unindexed() > 0; steps++ {
		g.write(command.Index{Most: most})
		g.apply()
	}
	return steps
}

func (g *group) unindexed() uint64 {
	view := g.store.NewView()
	defer view.Close()
	n, err := apply.Unindexed(view)
	if err != nil {
		g.t.Fatalf("unindexed: %v", err)
	}
	return n
}

func (g *group) search(r query.SearchRequest) query.SearchResult {
	view := g.store.NewView()
	defer view.Close()
	r.Collection, r.Now = cmp.Or(r.Collection, "default"), now
	got, err := querytest.Search(view, r)
	if err != nil {
		g.t.Fatalf("search for %q: %v", r.Text, err)
	}
	return got
}

func (g *group) close() {
	if err := g.store.Close(); err != nil {
		g.t.Fatalf("close: %v", err)
	}
}

func ids(r query.SearchResult) (all []string) {
	for _, h := range r.Hits {
		all = append(all, h.ID)
	}
	return all
}

// film is an item as the model has it.
type film struct {
	id     string
	number int // of its creation
	attrs  map[string]any
	views  int
	hidden bool
}

// fieldWeight returns how often the words of an attribute of a film count.
func fieldWeight(s entity.Search, name string) int {
	if len(s.Fields) == 0 {
		return cmp.Or(map[string]int{"title": 3}[name], 1)
	}
	if at := slices.IndexFunc(s.Fields, func(f entity.SearchField) bool { return f.Name == name }); at >= 0 {
		return s.Fields[at].Weight
	}
	return 0
}

// weights returns the terms of a film, and their weights.
func (f *film) weights(s entity.Search) (map[string]text.Weight, text.Weight) {
	counts, length := map[string]uint64{}, uint64(0)
	for name, value := range f.attrs {
		values, many := value.([]any)
		if !many {
			values = []any{value}
		}
		for _, v := range values {
			words, _ := v.(string)
			for _, term := range text.NewAnalyzer(s.Language).Terms(words) {
				counts[term] += uint64(fieldWeight(s, name))
				length += uint64(fieldWeight(s, name))
			}
		}
	}
	weights := map[string]text.Weight{}
	for term, n := range counts {
		if n > 0 {
			weights[term] = text.MakeWeight(n, length)
		}
	}
	return weights, text.MakeWeight(1, length)
}

// orderPoints counts the words of a search that follow their predecessor in one text of a film, and again those that do so
// directly. matched has the terms that each word matches.
func (f *film) orderPoints(s entity.Search, matched []map[string]uint64) (points int) {
	for i := 1; i < len(matched); i++ {
		best := 0
		for _, name := range []string{"title", "plot"} {
			if fieldWeight(s, name) == 0 {
				continue
			}
			follows := 0 // the points of word i at the next place
			for _, term := range text.NewAnalyzer(s.Language).Terms(f.attrs[name].(string)) {
				if matched[i][term] > 0 {
					best = max(best, follows)
				}
				follows = min(follows, 1)
				if matched[i-1][term] > 0 {
					follows = 2
				}
			}
		}
		points += best
	}
	return points
}

func (f *film) has(attribute, value string) bool {
	values, many := f.attrs[attribute].([]any)
	if !many {
		values = []any{f.attrs[attribute]}
	}
	return slices.Contains(values, any(value))
}

// naive ranks all films that selects takes, by the definition of a search.
func naive(films map[string]*film, s entity.Search, words string, selects func(*film) bool) (order []string, matches int) {
	type scored struct {
		*film
		words map[string]text.Weight
		found int
		text  uint64
		score uint64
	}
	var all []*scored
	frequency := map[string]uint64{}
	stats := text.Stats{}
	for _, f := range films {
		w, length := f.weights(s)
		all = append(all, &scored{film: f, words: w})
		for term := range w {
			frequency[term]++
		}
		stats.Items++
		stats.Length += length.Length()
	}
	type queryWord struct{ word, term string }
	var query []queryWord
	for word, term := range text.NewAnalyzer(s.Language).Terms(words) {
		query = append(query, queryWord{word, term})
	}
	var matched []map[string]uint64
	for i, q := range query {
		match := map[string]uint64{}
		matched = append(matched, match)
		if frequency[q.term] > 0 {
			match[q.term] = 1000
		}
		for term := range frequency {
			if i == len(query)-1 && term != q.term && strings.HasPrefix(term, text.Fold(q.word)) {
				match[term] = 800
			}
		}
		if len(match) == 0 {
			for term := range frequency {
				n, ok, _ := text.NewSpeller(q.term, text.Typos(utf8.RuneCountInString(text.Fold(q.word)))).Next([]rune(term), 0)
				if ok && n > 0 && term[0] == q.term[0] {
					match[term] = []uint64{0, 600, 300}[n]
				}
			}
		}
		items := uint64(0)
		for term := range match {
			items = max(items, frequency[term])
		}
		for _, f := range all {
			best := uint32(0)
			for term, weight := range match {
				if w, ok := f.words[term]; ok {
					best = max(best, stats.Scores(items, weight)[w], 1)
				}
			}
			if best > 0 {
				f.found++
				f.text += uint64(best)
			}
		}
	}
	all = slices.DeleteFunc(all, func(f *scored) bool { return f.found == 0 || !selects(f.film) })
	most := 0
	for _, f := range films {
		most = max(most, f.views)
	}
	rank := func(views int) entity.Mass {
		row := entity.Row{Exists: true}
		for range views {
			row.Observe(0, 1000, entity.MakeMass(1e6, entity.MakeTick(now, entity.DefaultCollection().HalfLife)))
		}
		return row.Rank()
	}
	for _, f := range all {
		if f.score = f.text; most > 0 {
			f.score += f.text * uint64(rank(f.views).Popularity(rank(most))) * uint64(s.Popularity) / (1000 << 16)
		}
		if f.found == len(query) {
			matches++
		}
	}
	slices.SortFunc(all, func(x, y *scored) int {
		if full := x.found == len(query); full != (y.found == len(query)) {
			return map[bool]int{true: -1, false: 1}[full]
		}
		return cmp.Or(cmp.Compare(y.score, x.score), cmp.Compare(y.orderPoints(s, matched), x.orderPoints(s, matched)), cmp.Compare(x.number, y.number))
	})
	for _, f := range all {
		order = append(order, f.id)
	}
	return order, cmp.Or(matches, len(all))
}

// Whatever was written, and however the log was divided, a search ranks as the definition says.
func TestSearch_RanksAsTheNaiveModel(t *testing.T) {
	t.Parallel()
	vocabulary := []string{"alien", "aliens", "godfather", "godmother", "the", "night", "nights", "dark", "running", "run", "runaway", "café", "x", "heatwave", "heat"}
	rapid.Check(t, func(t *rapid.T) {
		g := newGroup(t, false)
		defer g.close()
		films, created := map[string]*film{}, 0
		settings := entity.DefaultSearch()
		words := func(name string, most int) string {
			return strings.Join(rapid.SliceOfN(rapid.SampledFrom(vocabulary), 0, most).Draw(t, name), " ")
		}
		for range rapid.IntRange(1, 60).Draw(t, "writes") {
			id := fmt.Sprint("m", rapid.IntRange(0, 20).Draw(t, "id"))
			switch rapid.IntRange(0, 9).Draw(t, "write") {
			case 0:
				g.write(command.Delete{ID: id})
				delete(films, id)
			case 1, 2:
				g.write(command.Signal{Item: id, Type: "view", Milli: 1000})
				if f := films[id]; f != nil {
					f.views++
				} else {
					g.write(command.Delete{ID: id}) // the model has no signals without an item
				}
			case 3:
				if f := films[id]; f != nil {
					f.hidden = rapid.Bool().Draw(t, "hide")
					g.write(command.HardNeg{Item: id, User: "u", Hide: f.hidden})
				}
			case 4:
				settings.Language = rapid.SampledFrom([]string{"english", "none"}).Draw(t, "language")
				settings.Fields = rapid.SampledFrom([][]entity.SearchField{nil, {{Name: "title", Weight: 2}}}).Draw(t, "fields")
				settings.Popularity = rapid.SampledFrom([]int{0, 1000, 10_000}).Draw(t, "popularity")
				schema := entity.DefaultCollection().Schema
				own := settings
				schema.Search = &own
				g.write(command.Collection{Schema: schema})
			case 5:
				g.apply()
			default:
				attrs := map[string]any{"title": words("title", 4), "plot": words("plot", 8), "genre": []any{"Drama", rapid.SampledFrom([]string{"Crime", "Drama", "War"}).Draw(t, "genre")}}
				encoded, err := json.Marshal(attrs) // sorts the keys
				if err != nil {
					t.Fatalf("%v", err)
				}
				g.write(command.Item{ID: id, Attrs: encoded})
				f := films[id]
				if f == nil {
					created++
					f = &film{id: id, number: created}
					films[id] = f
					g.write(command.HardNeg{Item: id, User: "u"}) // what users hide outlives an item
				}
				f.attrs = attrs
			}
		}
		g.index(rapid.Uint64Range(1, 5).Draw(t, "step"))
		for range 4 {
			r := query.SearchRequest{Text: words("text", 3), Limit: rapid.SampledFrom([]int{3, 100}).Draw(t, "limit"), Explain: true}
			if typo := rapid.SampledFrom([]string{"", "", "godfahter", "alein", "hea", "zzz"}).Draw(t, "typo"); typo != "" {
				r.Text = strings.TrimSpace(r.Text + " " + typo)
			}
			if r.Text == "" {
				continue
			}
			selects := func(f *film) bool { return true }
			switch rapid.IntRange(0, 3).Draw(t, "selection") {
			case 1:
				r.User, selects = "u", func(f *film) bool { return !f.hidden }
			case 2:
				r.Filter = filter.Filter{{Attribute: "genre", Values: []string{"Crime", "War"}}}
				selects = func(f *film) bool { return f.has("genre", "Crime") || f.has("genre", "War") }
			case 3:
				r.Filter = filter.Filter{{Attribute: "genre", Values: []string{"War"}, Not: true}}
				selects = func(f *film) bool { return !f.has("genre", "War") }
			}
			got := g.search(r)
			want, matches := naive(films, settings, r.Text, selects)
			if want = want[:min(len(want), r.Limit)]; !slices.Equal(ids(got), want) || got.Matches != matches {
				t.Fatalf("search for %q with %+v finds %v, %d matches, want %v, %d", r.Text, r.Filter, ids(got), got.Matches, want, matches)
			}
			for _, h := range got.Hits {
				sum := h.Explanation.Popularity
				for _, w := range h.Explanation.Words {
					sum += w.Score
				}
				if diff := sum - h.Score; diff > 1e-9 || diff < -1e-9 {
					t.Fatalf("item %s has score %v, its parts %+v add up to %v", h.ID, h.Score, h.Explanation, sum)
				}
			}
		}
		view := g.store.NewView()
		defer view.Close()
		if err := apply.Scrub(view, nil); err != nil {
			t.Fatalf("scrub: %v", err)
		}
	})
}

// Results do not depend on which postings have been merged with older ones.
func TestSearch_WhilePostingsAreMerged(t *testing.T) {
	t.Parallel()
	g := newGroup(t, false)
	defer g.close()
	r := rand.New(rand.NewPCG(1, 2))
	texts := map[string][]string{}
	write := func() {
		id, words := fmt.Sprint(r.IntN(150)), []string{}
		for range 25 {
			words = append(words, fmt.Sprintf("w%d", r.IntN(9000)))
		}
		texts[id] = words
		g.write(command.Item{ID: id, Attrs: fmt.Appendf(nil, `{"genre":%q,"text":%q}`, words[0], strings.Join(words, " "))})
		g.apply()
	}
	check := func(when string) {
		t.Helper()
		genres := map[string]int{}
		for _, words := range texts {
			genres[words[0]]++
		}
		for i := range 20 {
			word, want := fmt.Sprintf("w%d", 100+70*i), 0
			for _, words := range texts {
				if slices.ContainsFunc(words, func(w string) bool { return strings.HasPrefix(w, word) }) {
					want++
				}
			}
			if got := g.search(query.SearchRequest{Text: word}); got.Matches != want && len(got.Corrections) == 0 {
				t.Fatalf("%s: %q matches %d items, want %d %+v", when, word, got.Matches, want, got)
			}
			filter := filter.Filter{{Attribute: "genre", Values: []string{word}}}
			if got := g.search(query.SearchRequest{Filter: filter}); got.Matches != genres[word] {
				t.Fatalf("%s: genre %s has %d items, want %d", when, word, got.Matches, genres[word])
			}
		}
		got := g.search(query.SearchRequest{Facets: []string{"genre"}}).Facets[0].Values
		for _, v := range got {
			if v.Count != genres[v.Value] {
				t.Fatalf("%s: the facet counts %d items of genre %s, want %d", when, v.Count, v.Value, genres[v.Value])
			}
		}
		if len(got) != min(len(genres), 100) {
			t.Fatalf("%s: %d genres, want %d", when, len(got), len(genres))
		}
	}
	for range 200 {
		write()
	}
	check("before")
	scores := func() (all []string) {
		for i := range 40 {
			for _, h := range g.search(query.SearchRequest{Text: fmt.Sprint("w", 100+20*i), Limit: 3}).Hits {
				all = append(all, fmt.Sprint(h.ID, " ", h.Score))
			}
		}
		return all
	}
	for step := range 12 {
		before := scores()
		g.write(command.Index{Most: 1})
		g.apply()
		if after := scores(); !slices.Equal(before, after) {
			t.Fatalf("part %d changes scores: %v, before %v", step, after, before)
		}
		check(fmt.Sprint("after part ", step))
		write()
	}
	check("later")
}

func movies(g *group) {
	for i, f := range []string{
		`{"genre":"Crime","rating":9.2,"title":"The Godfather","year":1972}`,
		`{"genre":["Crime","Drama"],"rating":9.0,"title":"The Godfather, Part II","year":1974}`,
		`{"genre":"Drama","rating":null,"title":"The Night of the Hunter","year":"1955"}`,
		`{"genre":"Sci-Fi","rating":8.5,"title":"Alien","year":1979.0}`,
	} {
		g.write(command.Item{ID: fmt.Sprint(i), Attrs: []byte(f)})
	}
	g.apply()
}

// What must not bring a member down, or make it answer wrongly.
func TestSearch_InTrouble(t *testing.T) {
	t.Parallel()
	g := newGroup(t, false)
	defer g.close()
	g.apply()
	if got := g.search(query.SearchRequest{Text: "anything", Limit: 10, Facets: []string{"genre"}}); len(got.Hits) != 0 || got.Matches != 0 || got.Unindexed != 0 {
		t.Errorf("an empty collection: %+v", got)
	}
	const items, entryItems = 5_000, 2_500 // a word in every item, in more postings than one record holds
	for from := 0; from < items; from += entryItems {
		var all []command.Record
		for i := from; i < from+entryItems; i++ {
			all = append(all, command.Item{ID: fmt.Sprintf("m%04d", i), Attrs: []byte(`{"title":"common"}`)})
		}
		g.write(all...)
	}
	g.apply()
	const indexed = 16<<10/len(`{"title":"common"}`) + 1
	if got := g.unindexed(); got != uint64(items-2*indexed) {
		t.Errorf("%d items are pending, want %d: an entry indexes %d", got, items-2*indexed, indexed)
	}
	view := g.store.NewView()
	if _, err := querytest.Search(view, query.SearchRequest{Collection: "default", Text: "common", Complete: true}); !errors.As(err, new(*query.IndexBehindError)) {
		t.Errorf("a complete index is required: %v", err)
	}
	_, err := querytest.Search(view, query.SearchRequest{Collection: "default", Phrases: []query.Phrase{{Text: strings.Repeat("word ", 10_000)}}})
	if e, ok := errors.AsType[*query.TooManyWordsError](err); !ok || e.Words != 10_000 {
		t.Errorf("a phrase of 10,000 words: %v", err)
	}
	view.Close()
	g.index(256)
	if got := g.search(query.SearchRequest{Text: "common", Limit: 3}); got.Matches != items || !slices.Equal(ids(got), []string{"m0000", "m0001", "m0002"}) {
		t.Errorf("a word in every item: %v, %d matches", ids(got), got.Matches)
	}
	nothing, err := filter.Parse("title:nothing")
	if err != nil {
		t.Fatal(err)
	}
	for _, words := range []string{"", "common"} {
		if got := g.search(query.SearchRequest{Text: words, Filter: nothing, Limit: 3}); len(got.Hits) != 0 || got.Matches != 0 {
			t.Errorf("a filter that excludes everything: %+v", got)
		}
	}
	// A change of the settings indexes all items again in small steps, and they are found meanwhile.
	schema := entity.DefaultCollection().Schema
	schema.Search = &entity.Search{Language: "none"}
	g.write(command.Collection{Schema: schema})
	g.apply()
	if got := g.search(query.SearchRequest{Text: "common", Limit: 1}); got.Matches != items || got.Unindexed != items {
		t.Errorf("after a change of the settings: %d matches, %d not indexed", got.Matches, got.Unindexed)
	}
	if steps := g.index(500); steps != items/500 {
		t.Errorf("%d steps of 500 items for %d", steps, items)
	}
	// Deleting from the middle of long lists of postings.
	for i := range items {
		if i%7 > 0 {
			g.write(command.Delete{ID: fmt.Sprintf("m%04d", i)})
		}
	}
	g.index(500)
	if got := g.search(query.SearchRequest{Text: "common", Limit: 2}); got.Matches != (items+6)/7 || !slices.Equal(ids(got), []string{"m0000", "m0007"}) {
		t.Errorf("after deletions: %v, %d matches", ids(got), got.Matches)
	}
	view = g.store.NewView()
	defer view.Close()
	if err := apply.Scrub(view, nil); err != nil {
		t.Error(err)
	}
}

// A state that was written before there was a search index is indexed in steps, while writes go on.
func TestSearch_IndexesAFormerState(t *testing.T) {
	t.Parallel()
	g := newGroup(t, true)
	defer g.close()
	movies(g)
	for i := range 100 {
		g.write(command.Item{ID: fmt.Sprintf("more%02d", i), Attrs: []byte(`{"title":"More"}`)})
	}
	g.write(command.Index{Most: 10}) // it has no effect without the capability
	g.apply()
	if got := g.search(query.SearchRequest{Text: "godfather", Limit: 10}); len(got.Hits) != 0 || got.Unindexed != 0 {
		t.Errorf("before: %+v", got)
	}
	g.add(command.EncodeFeature(ident.CapSearch))
	g.apply()
	if got := g.unindexed(); got != 104 {
		t.Errorf("%d items are pending, want 104", got)
	}
	g.write(command.Index{Most: 50})
	g.write(command.Item{ID: "0", Attrs: []byte(`{"title":"Changed"}`)}, command.Delete{ID: "more99"}, command.Item{ID: "new", Attrs: []byte(`{"title":"New"}`)})
	g.index(50)
	for words, want := range map[string]int{"more": 99, "changed": 1, "new": 1, "godfather": 1} {
		if got := g.search(query.SearchRequest{Text: words}); got.Matches != want {
			t.Errorf("%q matches %d items, want %d", words, got.Matches, want)
		}
	}
	all := g.search(query.SearchRequest{Limit: 1000})
	if got := slices.Sorted(slices.Values(ids(all))); len(got) != 104 || len(slices.Compact(got)) != 104 {
		t.Errorf("%d items", len(got))
	}
}
