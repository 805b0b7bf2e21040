package query_test

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/index/vector"
	"github.com/tidaldb/tidal/daemon/index/vector/vectortest"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/query/codes"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/testenv"
)

// embedded is a group with many embeddings.
type embedded struct {
	*group
	t       *testing.T
	vectors map[int][]float32 // by the id of the item
}

func newEmbedded(t *testing.T, budget int64) *embedded {
	g := &embedded{group: newGroupWithin(t, false, budget), t: t, vectors: map[int][]float32{}}
	t.Cleanup(g.close)
	g.add(command.EncodeFeature(ident.CapFinding))
	return g
}

// embed gives the items from first to end, with a distance of every, the vectors of a function; nil: it deletes them.
func (g *embedded) embed(first, end, every int, of func(n int) []float32) {
	var records []command.Record
	for n := first; n < end; n += every {
		id := fmt.Sprint(n)
		if of == nil {
			delete(g.vectors, n)
			records = append(records, command.Delete{ID: id})
			continue
		}
		if g.vectors[n] == nil {
			records = append(records, command.Item{ID: id, Attrs: fmt.Appendf(nil, `{"shelf":%d}`, n%100)})
		}
		g.vectors[n] = of(n)
		records = append(records, command.Embedding{Item: id, Vector: vectortest.Bytes(g.vectors[n])})
	}
	g.write(records...)
	g.index(1024)
}

// train does what the leader does, and returns the new centres; nil: there are none now. due is false if nothing was to do.
func (g *embedded) train() (centres *vector.Centres, due bool) {
	view := g.store.NewView()
	defer func() { _ = view.Close() }()
	record, _, err := view.Get(entity.CollectionKey("default"))
	g.check(err)
	c, err := entity.DecodeCollection("default", record)
	g.check(err)
	plan, err := codes.Survey(view, &c, 4000)
	if g.check(err); plan == nil {
		return nil, false
	}
	data, err := plan.Train(g.t.Context())
	g.check(err)
	g.write(command.Centres{Data: data})
	g.apply()
	if len(data) > 0 {
		centres, err = vector.DecodeCentres(data)
		g.check(err)
	}
	return centres, true
}

// reopened returns a group that has just opened a copy of the state, and can only search.
func (g *embedded) reopened(budget int64) *group {
	opts := state.Options{FS: g.fs, Dir: fmt.Sprint("/copy", budget), DerivedBytes: budget}
	g.check(g.store.Checkpoint(opts.Dir, func(*state.View) error { return nil }))
	store, err := state.Open(opts)
	g.check(err)
	other := &group{t: g.t, store: store}
	g.t.Cleanup(other.close)
	return other
}

func (g *embedded) check(err error) {
	g.t.Helper()
	if err != nil {
		g.t.Fatal(err)
	}
}

// recall returns the share of the ten nearest items that searches find among the items below a shelf. Vectors have the length 1.
func (g *embedded) recall(queries func(n int) []float32, shelves int) float64 {
	const searches = 50
	r, found := query.SearchRequest{Limit: 10}, 0
	if shelves < 100 {
		var err error
		r.Filter, err = filter.Parse(fmt.Sprint("shelf:..", shelves-1))
		g.check(err)
	}
	items := slices.DeleteFunc(slices.Collect(maps.Keys(g.vectors)), func(n int) bool { return n%100 >= shelves })
	cosines := make([]float32, slices.Max(items)+1)
	for i := range searches {
		v := queries(1_000_000 + i)
		for _, n := range items {
			cosines[n] = vectortest.Dot(v, g.vectors[n])
		}
		slices.SortFunc(items, func(a, b int) int { return cmp.Compare(cosines[b], cosines[a]) })
		r.Vector = vectortest.Bytes(v)
		got := ids(g.search(r))
		if len(got) != r.Limit {
			g.t.Fatalf("%d hits on %d shelves, want %d", len(got), shelves, r.Limit)
		}
		for _, n := range items[:r.Limit] {
			if slices.Contains(got, fmt.Sprint(n)) {
				found++
			}
		}
	}
	return float64(found) / float64(searches*r.Limit)
}

func TestSearch_ByVectorInLists(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const items = 16_000
	space := vectortest.NewSpace(96)
	g := newEmbedded(t, 0)
	expect := func(when string) {
		t.Helper()
		for shelves, least := range map[int]float64{100: 0.97, 80: 0.97, 1: 1} {
			if got := g.recall(space.Vector, shelves); got < least {
				t.Errorf("%s, the recall on %d shelves is %.3f, want %.2f", when, shelves, got, least)
			}
		}
	}
	g.embed(0, 3000, 1, space.Vector)
	if _, due := g.train(); due {
		t.Error("a small collection gets centres")
	}
	g.embed(3000, items, 1, space.Vector)
	if centres, _ := g.train(); centres == nil || centres.Probes == 0 {
		t.Fatalf("searches use no lists: %v", centres != nil)
	}
	expect("with new centres")
	g.embed(0, items, 3, func(n int) []float32 { return space.Vector(n + 100_000) })
	g.embed(1, items, 7, nil)
	g.embed(items, items+3000, 1, space.Vector)
	expect("after updates and deletions")
	if _, due := g.train(); due {
		t.Error("new centres are due for vectors of the same kind")
	}

	// Another member has no memory for codes. A third one has started from a copy of the files a moment ago.
	others := map[string]*group{"without memory": g.reopened(1), "restarted": g.reopened(0)}
	for i := range 20 {
		r := query.SearchRequest{Vector: vectortest.Bytes(space.Vector(2_000_000 + i)), Limit: []int{10, 200}[i%2]}
		want := g.search(r)
		for name, other := range others {
			if got := other.search(r); !reflect.DeepEqual(got, want) {
				t.Errorf("a member %s finds %v, want %v", name, ids(got), ids(want))
			}
		}
	}
}

func TestSurvey_FollowsTheCollection(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const dimension = 96
	space := vectortest.NewSpace(dimension)
	g := newEmbedded(t, 0)
	expect := func(when string, wantCentres bool) *vector.Centres {
		t.Helper()
		centres, due := g.train()
		if _, again := g.train(); !due || again || (centres != nil) != wantCentres {
			t.Fatalf("%s: due %v, due again %v, centres %v", when, due, again, centres != nil)
		}
		return centres
	}
	g.embed(0, 4200, 1, space.Vector)
	expect("at first", true)
	g.embed(4200, 6500, 1, space.Vector)
	expect("after growth", true)
	g.embed(0, 6500, 1, func(n int) []float32 { return vectortest.Unclustered(dimension, n) })
	if centres := expect("with another model", true); centres.Probes != 0 {
		t.Errorf("vectors without clusters are searched in %d of %d lists", centres.Probes, centres.Lists())
	}
	g.embed(0, 5000, 1, nil)
	expect("after deletions", false)
}

// A search compares only as many embeddings as its limit needs, yet every limit gives the beginning of the same list.
func TestSearch_ByVectorHasOneOrder(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	space := vectortest.NewSpace(128)
	g := newEmbedded(t, 0)
	g.embed(0, 1500, 1, space.Vector)
	for i := range 30 {
		v := vectortest.Bytes(space.Vector(10_000 + i))
		whole := g.search(query.SearchRequest{Vector: v, Limit: query.FusedItems})
		for _, limit := range []int{1, 3, 11, 21, 150} {
			if got := g.search(query.SearchRequest{Vector: v, Limit: limit}); !reflect.DeepEqual(got.Hits, whole.Hits[:limit]) {
				t.Fatalf("limit %d: %v, want %v", limit, ids(got), ids(whole)[:limit])
			}
		}
	}
	if got := g.recall(space.Vector, 100); got < 0.998 {
		t.Errorf("the recall is %.3f", got)
	}
}
