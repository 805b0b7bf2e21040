package query_test

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/query/querytest"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/testenv"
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
	testenv.Slow(t)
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
