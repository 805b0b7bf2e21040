package codes

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/index/vector"
	"github.com/tidaldb/tidal/daemon/index/vector/vectortest"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/memory"
	"github.com/tidaldb/tidal/testenv"
)

const (
	testDimension  = 32
	testCollection = entity.CollectionID(1)
	testNext       = 3*segmentItems + 1000
)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// pool has the codes that items get. Many items have the same one, so estimates are often equal.
var pool = sync.OnceValue(func() (all [][]byte) {
	space := vectortest.NewSpace(testDimension)
	for n := range 3000 {
		code, _ := vector.Encode(nil, vectortest.Bytes(space.Vector(n)))
		all = append(all, code)
	}
	return all
})

// model is the content of a store at one revision.
type model struct {
	view    *state.View
	codes   []uint16 // by number: 1 + the position in pool; 0: none
	centres *vector.Centres
	lists   []int // by position in pool
}

// bench changes codes and centres in a store as apply would.
type bench struct {
	t      testing.TB
	store  *state.Store
	budget *memory.Budget
	now    model // without a view
}

// newBench returns a bench whose codes may take twice so many bytes; 0: the default.
func newBench(t *testing.T, budget int64) *bench {
	opts := state.Options{FS: vfs.NewMem(), Dir: "/state", Budget: memory.NewBudget(2 * budget * 8 / 7)}
	pos := state.Position{Applied: ident.EntryID{Term: 1, Index: 1}, Conf: &pb.ConfState{Voters: []uint64{1}}}
	check(t, state.Create(opts, pos, func(b *state.Batch) error {
		index := entity.Index{Next: testNext, Items: testNext - 1}
		b.Set(entity.IndexKey(testCollection), index.Append(nil))
		return nil
	}))
	store, err := state.Open(opts)
	check(t, err)
	t.Cleanup(func() { check(t, store.Close()) })
	return &bench{t: t, store: store, budget: opts.Budget, now: model{codes: make([]uint16, testNext)}}
}

func (b *bench) commit(fill func(*state.Batch)) {
	batch, pos := b.store.NewBatch(), b.store.Position()
	fill(batch)
	pos.Applied.Index++
	check(b.t, batch.Commit(pos))
	check(b.t, batch.Close())
}

// change gives each of count items from first on a random code or, with the probability none, no code.
func (b *bench) change(r *rand.Rand, first, count int, none float64) {
	b.now.codes = slices.Clone(b.now.codes)
	end := min(first+count, testNext)
	for n := first; n < end; n++ {
		b.now.codes[n] = uint16(1 + r.IntN(len(pool())))
		if r.Float64() < none {
			b.now.codes[n] = 0
		}
	}
	b.commit(func(batch *state.Batch) {
		for i := first / vector.BlockItems; i*vector.BlockItems < end; i++ {
			var block []byte
			for place, code := range b.now.codes[i*vector.BlockItems : min(testNext, (i+1)*vector.BlockItems)] {
				if code > 0 {
					block = vector.Put(block, place, pool()[code-1])
				}
			}
			if key := entity.AppendCodesKey(nil, testCollection, uint32(i)); len(block) == 0 {
				batch.Delete(key)
			} else {
				batch.Set(key, block)
			}
		}
	})
}

func (b *bench) train(r *rand.Rand) {
	centres, err := vector.Train(context.Background(), slices.Concat(pool()[r.IntN(2000):][:600]...), testDimension, 40+r.IntN(40))
	check(b.t, err)
	centres.Probes = 1 + r.IntN(3)
	b.now.centres, b.now.lists = centres, nil
	for a, i := centres.NewAssigner(), 0; i < len(pool()); i++ {
		b.now.lists = append(b.now.lists, a.List(pool()[i]))
	}
	b.commit(func(batch *state.Batch) { batch.Set(entity.CentresKey(testCollection), centres.Append(nil)) })
}

func (b *bench) model() model {
	m := b.now
	m.view = b.store.NewView()
	b.t.Cleanup(func() { check(b.t, m.view.Close()) })
	return m
}

// plain is Search by its definition. lists reports that the result is from lists.
func (m model) plain(r Request) (best []vector.Estimated, lists bool) {
	estimates := make([]int64, len(pool()))
	for i, code := range pool() {
		estimates[i] = r.Query.Estimate(code)
	}
	among := func(probed []uint32) (all []vector.Estimated) {
		for n, code := range m.codes {
			number := uint32(n)
			if code == 0 || r.Selects != nil && !r.Selects(number) || probed != nil && !slices.Contains(probed, uint32(m.lists[code-1])) {
				continue
			}
			if admitted, _ := r.Admits(number); admitted {
				all = append(all, vector.Estimated{Estimate: estimates[code-1], Number: number})
			}
		}
		slices.SortFunc(all, func(x, y vector.Estimated) int {
			return cmp.Or(cmp.Compare(y.Estimate, x.Estimate), cmp.Compare(x.Number, y.Number))
		})
		return all[:min(len(all), r.Limit)]
	}
	s := search{Request: r, centres: m.centres}
	if probes := s.probes(testNext, testNext-1, r.Only.Len()); probes > 0 {
		best = among(m.centres.Nearest(r.Query, probes))
		if len(best) == r.Limit {
			return best, true
		}
	}
	return among(nil), false
}

func drawRequest(r *rand.Rand) Request {
	q, _ := vector.NewQuery(vectortest.Bytes(vectortest.Unclustered(testDimension, r.Int())))
	request := Request{Collection: testCollection, Dimension: testDimension, Query: q, Limit: []int{1, 200, 200, 600}[r.IntN(4)]}
	request.Admits = func(n uint32) (bool, error) { return n%11 != 0, nil }
	if every := []uint32{0, 0, 0, 2, 50, 3001}[r.IntN(6)]; every > 0 {
		request.Selects = func(n uint32) bool { return n%every == 1 }
		if r.IntN(3) > 0 {
			request.Only = text.NewSet(testNext)
			for n := uint32(1); n < testNext; n += every {
				request.Only.Add(n)
			}
		}
	}
	return request
}

// Whatever is in memory, and whichever views were searched before, the result is that of the definition.
func TestSearch_DependsOnTheViewAlone(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for name, budget := range map[string]int64{"all in memory": 0, "some in memory": 1 << 20, "none in memory": 1} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, b := rand.New(rand.NewPCG(uint64(budget), 7)), newBench(t, budget)
			b.change(r, 1, testNext, 0.95)
			b.change(r, segmentItems-1000, stepCodes+3000, 0)
			models, listed, ordered := []model{b.model()}, 0, 0
			for step := range 200 {
				switch x := r.IntN(100); {
				case step%70 == 5:
					b.train(r)
				case step == 130:
					b.now.centres = nil
					b.commit(func(batch *state.Batch) { batch.Delete(entity.CentresKey(testCollection)) })
				case step == 50:
					b.change(r, segmentItems, stepCodes+2000, 0) // too many for one step
				case step == 180:
					b.now.codes = slices.Concat(make([]uint16, 5*vector.BlockItems), b.now.codes[5*vector.BlockItems:])
					b.commit(func(batch *state.Batch) {
						batch.DeleteRange(entity.AppendCodesKey(nil, testCollection, 0), entity.AppendCodesKey(nil, testCollection, 5))
					})
				case x < 30:
					b.change(r, 1+r.IntN(testNext-1), 1+r.IntN(1500), []float64{0.7, 0.99, 1}[r.IntN(3)])
				}
				models = append(models, b.model())
				m, request := models[len(models)-1], drawRequest(r)
				if r.IntN(4) == 0 {
					m = models[r.IntN(len(models))]
				}
				got, err := Search(m.view, request)
				check(t, err)
				want, lists := m.plain(request)
				if !slices.Equal(got, want) {
					t.Fatalf("step %d, revision %d: %d items %v, want %d items %v", step, m.view.Revision(), len(got), got, len(want), want)
				}
				if lists {
					listed++
				}
				ordered += checkCache(t, b.budget, m.view)
			}
			if listed < 50 || (ordered > 0) != (budget != 1) {
				t.Errorf("%d results were from lists, and %d times a segment was ordered", listed, ordered)
			}
		})
	}
}

// checkCache checks the accounts of a cache, and returns how many of its segments are ordered by the newest centres.
func checkCache(t *testing.T, budget *memory.Budget, view *state.View) (ordered int) {
	c, err := cacheOf(view)
	check(t, err)
	var used int64
	for _, x := range c.collections {
		for _, s := range x.slots {
			used += s.entry.Bytes()
			if s.segment != nil && s.entry.Bytes() < s.segment.bytes() {
				t.Fatalf("a segment of %d bytes counts %d", s.segment.bytes(), s.entry.Bytes())
			}
			if s.segment != nil && x.centres != nil && s.segment.centres == x.centres {
				ordered++
			}
		}
	}
	if counted := budget.Usage()[memory.Codes].Bytes; used != counted || used > budget.Limit() {
		t.Fatalf("the segments count %d bytes and the cache %d, with a budget of %d", used, counted, budget.Limit())
	}
	return ordered
}

func TestSearch_WhileOthersSearchAndCommit(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r, b := rand.New(rand.NewPCG(8, 9)), newBench(t, 0)
	b.change(r, 1, testNext, 0.95)
	var searches sync.WaitGroup
	defer searches.Wait()
	for step := range 60 {
		if step%25 == 3 {
			b.train(r)
		}
		b.change(r, 1+r.IntN(testNext-1), 3000, 0.9)
		m, request := b.model(), drawRequest(r)
		searches.Go(func() {
			got, err := Search(m.view, request)
			if want, _ := m.plain(request); err != nil || !slices.Equal(got, want) {
				t.Errorf("step %d: %v, %v, want %v", step, got, err, want)
			}
		})
	}
}

// Warm ends, also if the codes do not fit or commits overtake its views. It leaves no step to the searches.
func TestWarm(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const segments = testNext/segmentItems + 1
	for _, c := range []struct {
		name           string
		budget         int64
		lists, commits bool
		loaded         int
	}{
		{name: "without lists", loaded: segments},
		{name: "with lists", lists: true, loaded: segments},
		{name: "between commits", lists: true, commits: true, loaded: segments},
		{name: "without room", budget: 1000, lists: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			r, b := rand.New(rand.NewPCG(12, 13)), newBench(t, c.budget)
			b.change(r, 1, testNext, 0.8)
			if c.lists {
				b.train(r)
			}

			calls := 0
			for done := false; !done; calls++ {
				if calls > 5*segments {
					t.Fatalf("Warm is not done after %d calls", calls)
				}
				view := b.model().view
				if c.commits {
					b.change(r, 1+r.IntN(testNext-1), 10, 0.5)
				}
				var err error
				done, err = Warm(view, testCollection, testDimension)
				check(t, err)
			}
			if calls <= c.loaded {
				t.Errorf("%d calls have loaded %d segments, want one step in each", calls, c.loaded)
			}

			m := b.model()
			all, err := cacheOf(m.view)
			check(t, err)
			x, loaded := all.collections[testCollection], 0
			for _, s := range x.slots {
				if s.segment != nil && s.segment.centres == x.centres && (x.centres != nil) == c.lists {
					loaded++
				}
			}
			if loaded != c.loaded {
				t.Errorf("%d segments are loaded and in order, want %d", loaded, c.loaded)
			}

			request := drawRequest(r)
			got, err := Search(m.view, request)
			if want, _ := m.plain(request); err != nil || !slices.Equal(got, want) {
				t.Errorf("found %v, %v, want %v", got, err, want)
			}
		})
	}
}

// After some searches, a search reads no codes from the store, also after changes.
func TestSearch_CatchesUp(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r, b := rand.New(rand.NewPCG(10, 11)), newBench(t, 0)
	b.change(r, 1, testNext, 0.7)
	for _, change := range []func(){func() { b.train(r) }, func() { b.change(r, segmentItems-2000, 4000, 0.5) }, func() { b.train(r) }} {
		change()
		m := b.model()
		for range 25 {
			_, err := Search(m.view, drawRequest(r))
			check(t, err)
		}
		c, err := cacheOf(m.view)
		check(t, err)
		from := source{m.view, testCollection, testDimension}
		centres, err := c.centres(from)
		check(t, err)
		parts, err := c.parts(from, testNext, centres)
		check(t, err)
		for _, p := range parts {
			if p.stale.len() > 0 || p.segment.centres != centres {
				t.Fatalf("the segment from item %d on has %d stale blocks, or is not ordered", p.first, p.stale.len())
			}
		}
	}
}
