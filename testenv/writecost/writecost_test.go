//go:build full || soak

// Package writecost_test counts the work of a signal in a store whose caches are all warm, including what their tasks do later. The counts
// do not depend on the machine or its load, so they show in every run what testenv/duel shows only on a quiet machine.
package writecost_test

import (
	"fmt"
	"iter"
	"math"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/memory"
)

const (
	items   = 21_000 // enough to be warmed
	users   = 10_000
	history = 150_000 // signals before the count

	commits = 400
	signals = 32 // in each commit, as with 64 clients
)

// work is what one signal costs.
type work struct {
	writes, writtenBytes        float64 // to the store
	allocations, allocatedBytes float64 // Each read of the store allocates, too.
}

func TestSignal_CostsLittle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.count() // This fills the pools and the block cache.
		cold := s.count()
		s.warm()
		s.count()
		warm := s.count()
		again := s.allocatedByWarmingAgain() / (commits * signals)
		t.Logf("without caches %+v, with them %+v, and %.1f bytes for warming again", cold, warm, again)

		// Each limit is about a sixth above the count. Raise one only for work that is worth what `testenv/duel -writes -before` then shows.
		for _, c := range []struct {
			name      string
			got, most float64
		}{
			{"writes to the store", warm.writes, 3.5},
			{"bytes written to the store", warm.writtenBytes, 200},
			{"allocations without caches", cold.allocations, 3.1},
			{"allocated bytes without caches", cold.allocatedBytes, 950},
			{"allocations for the caches", warm.allocations - cold.allocations, 3.1},
			{"allocated bytes for the caches", warm.allocatedBytes - cold.allocatedBytes, 780},
			{"allocated bytes for warming again", again, 8},
		} {
			if c.got > c.most {
				t.Errorf("%s: %.2f for each signal, want at most %g", c.name, c.got, c.most)
			}
		}
	})
}

// site applies a log to a store, in fake time.
type site struct {
	t       *testing.T
	rng     *rand.Rand
	store   *state.Store
	budget  *memory.Budget
	machine *apply.Machine
	written *writeCounter
}

func (s *site) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// newSite returns a site with items and a history of signals.
func newSite(t *testing.T) *site {
	s := &site{t: t, rng: rand.New(rand.NewPCG(1, 2)), budget: memory.NewBudget(0)}
	opts := state.Options{FS: vfs.NewMem(), Dir: "/state", Budget: s.budget}
	genesis := membership.Genesis{Members: []membership.Member{{ID: 1, Name: "a", Incarnation: ident.Incarnation{1}, Role: membership.RoleVoter}}}
	position := state.Position{Applied: ident.EntryID{Term: 1, Index: 1}, Conf: genesis.ConfState()}
	s.check(state.Create(opts, position, func(b *state.Batch) error { return apply.Bootstrap(b, genesis.Roster()) }))

	var err error
	s.store, err = state.Open(opts)
	s.check(err)
	t.Cleanup(func() { s.check(s.store.Close()) })
	s.machine, err = apply.New(s.store)
	s.check(err)

	view := s.store.NewView()
	// The counter takes the place of the cache of vector codes, which no signal uses.
	s.written, err = state.CacheOf(view, memory.Codes, func(*memory.Account, uint64) *writeCounter { return &writeCounter{} })
	s.check(err)
	s.check(view.Close())

	s.apply(command.EncodeFeature(ident.Eager))
	var records []command.Record
	for n := range items {
		records = append(records, command.Item{ID: fmt.Sprint("i", n), Attrs: []byte("{}")})
	}
	for range history {
		records = append(records, s.signal())
	}
	for some := range slices.Chunk(records, 1000) {
		s.apply(encode(some, time.Now()))
	}
	return s
}

// skewed draws a number below n as testenv/duel does.
func (s *site) skewed(n int) int {
	return min(n-1, int(10*math.Pow(float64(n+10)/10, s.rng.Float64()))-10)
}

func (s *site) signal() command.Record {
	return command.Signal{Item: fmt.Sprint("i", s.skewed(items)), User: fmt.Sprint("u", s.skewed(users)), Type: "view", Milli: 1000}
}

func encode(records []command.Record, at time.Time) []byte {
	return command.EncodeWrites(ident.MakeStamp(at.UnixMilli()), [][]byte{command.EncodeWrite(command.Write{Records: records})})
}

func (s *site) apply(data []byte) {
	index := s.store.Position().Applied.Index + 1
	entry := &pb.Entry{Term: new(uint64(1)), Index: &index, Type: pb.EntryNormal.Enum(), Data: data}
	s.check(s.machine.Apply([]*apply.Run{{Entries: []*pb.Entry{entry}}}))
}

// warm builds the caches as a member does after its start.
func (s *site) warm() {
	for done := false; !done; {
		done = s.warmStep(query.WarmOptions{})
		beat.Sleep(s.t.Context(), time.Second)
	}

	for _, kind := range []memory.Kind{memory.Signals, memory.Samples} {
		if s.budget.Usage()[kind].Bytes == 0 {
			s.t.Fatalf("the cache %v is empty after warming", kind)
		}
	}
}

func (s *site) warmStep(options query.WarmOptions) (done bool) {
	view := s.store.NewView()
	schemas, err := apply.LoadSchemas(view)
	s.check(err)
	done, err = query.Warm(view, *schemas[entity.DefaultCollection().Name], options)
	s.check(err)
	s.check(view.Close())
	return done
}

// allocatedByWarmingAgain returns the bytes that a member allocates when it finds that a load has made a warm store grow.
func (s *site) allocatedByWarmingAgain() float64 {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))

	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	done := s.warmStep(query.WarmOptions{Growing: true})
	runtime.ReadMemStats(&after)
	if !done {
		s.t.Error("the signals have displaced a cache")
	}
	return float64(after.TotalAlloc - before.TotalAlloc)
}

// count applies signals, and returns the work for each. It includes what tasks do until a few seconds after the last one.
func (s *site) count() work {
	// The interval does not divide the delays of tasks, so no task is due at the very moment of a commit.
	const interval = 7 * time.Millisecond
	entries := make([][]byte, commits)
	for i := range entries {
		records := make([]command.Record, signals)
		for j := range records {
			records[j] = s.signal()
		}
		entries[i] = encode(records, time.Now().Add(time.Duration(i)*interval))
	}

	// No flush is due during the count. Neither a collection nor a move to another processor takes anything out of a pool.
	_, err := s.store.Flush()
	s.check(err)
	beat.Sleep(s.t.Context(), time.Minute)
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))

	var before, after runtime.MemStats
	*s.written = writeCounter{}
	runtime.ReadMemStats(&before)
	for _, data := range entries {
		s.apply(data)
		beat.Sleep(s.t.Context(), interval)
	}
	beat.Sleep(s.t.Context(), 5*time.Second)
	runtime.ReadMemStats(&after)

	const all = commits * signals
	return work{
		writes:         float64(s.written.writes) / all,
		writtenBytes:   float64(s.written.bytes) / all,
		allocations:    float64(after.Mallocs-before.Mallocs) / all,
		allocatedBytes: float64(after.TotalAlloc-before.TotalAlloc) / all,
	}
}

// writeCounter counts the writes of commits.
type writeCounter struct{ writes, bytes int }

func (c *writeCounter) Committing(_ uint64, writes iter.Seq[state.Write]) {
	for w := range writes {
		c.writes++
		c.bytes += len(w.Key) + len(w.Value)
	}
}
