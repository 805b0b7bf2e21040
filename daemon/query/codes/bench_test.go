package codes

import (
	"flag"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/index/vector"
	"github.com/tidaldb/tidal/daemon/index/vector/vectortest"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

var (
	benchItems     = flag.Int("codes.items", 100_000, "the number of embeddings in BenchmarkStart")
	benchDimension = flag.Int("codes.dimension", 128, "their dimension")
	benchDir       = flag.String("codes.dir", "", "a directory that keeps the store between runs")
)

// writeStore creates a store with the codes of the benchmark, and with their centres.
func writeStore(b *testing.B, opts state.Options) {
	pos := state.Position{Applied: ident.EntryID{Term: 1, Index: 1}, Conf: &pb.ConfState{Voters: []uint64{1}}}
	check(b, state.Create(opts, pos, func(batch *state.Batch) error {
		index := entity.Index{Next: uint32(*benchItems + 1), Items: uint32(*benchItems)}
		batch.Set(entity.IndexKey(testCollection), index.Append(nil))
		return nil
	}))
	store, err := state.Open(opts)
	check(b, err)
	writer := bench{t: b, store: store}

	space := vectortest.NewSpace(*benchDimension)
	for first := 0; first <= *benchItems; first += vector.BlockItems {
		var block []byte
		for n := max(first, 1); n < min(first+vector.BlockItems, *benchItems+1); n++ {
			code, _ := vector.Encode(nil, vectortest.Bytes(space.Vector(n)))
			block = vector.Put(block, n-first, code)
		}
		key := entity.AppendCodesKey(nil, testCollection, uint32(first/vector.BlockItems))
		writer.commit(func(batch *state.Batch) { batch.Set(key, block) })
	}

	view := store.NewView()
	began := time.Now()
	plan, err := Survey(view, &entity.Collection{ID: testCollection, Schema: entity.Schema{Dimension: *benchDimension}}, ListsFrom)
	check(b, err)
	centres, err := plan.Train(b.Context())
	check(b, err)
	b.Logf("training took %v", time.Since(began))
	check(b, view.Close())

	writer.commit(func(batch *state.Batch) { batch.Set(entity.CentresKey(testCollection), centres) })
	check(b, store.Close())
}

// BenchmarkStart measures the searches after a store was opened, with the default budget.
func BenchmarkStart(b *testing.B) {
	opts := state.Options{FS: vfs.Default, Dir: *benchDir}
	if opts.Dir == "" {
		opts.Dir = b.TempDir() + "/state"
	}
	if _, err := opts.FS.Stat(opts.Dir); err != nil {
		writeStore(b, opts)
	}

	opened := func(b *testing.B, do func(*state.View)) {
		store, err := state.Open(opts)
		check(b, err)
		view := store.NewView()
		do(view)
		check(b, view.Close())
		check(b, store.Close())
	}

	b.Run("cold", func(b *testing.B) {
		for b.Loop() {
			opened(b, func(view *state.View) {
				times := timeSearches(b, view, *benchItems/stepCodes)
				b.ReportMetric(times[0], "first-ms")
				b.ReportMetric(median(times), "ordering-ms")
			})
		}
	})
	b.Run("warmed", func(b *testing.B) {
		for b.Loop() {
			opened(b, func(view *state.View) {
				steps := timeWarming(b, view)
				b.ReportMetric(float64(len(steps)), "steps")
				b.ReportMetric(median(steps), "step-ms")
				b.ReportMetric(slices.Max(steps), "longest-step-ms")

				times := timeSearches(b, view, 200)
				b.ReportMetric(times[0], "first-ms")
				b.ReportMetric(median(times), "steady-ms")
			})
		}
	})
}

// timeWarming returns the time of each call of Warm, in milliseconds.
func timeWarming(b *testing.B, view *state.View) (times []float64) {
	for {
		began := time.Now()
		done, err := Warm(view, testCollection, *benchDimension)
		check(b, err)
		times = append(times, time.Since(began).Seconds()*1000)
		if done {
			return times
		}
		if len(times) > *benchItems/100 {
			b.Fatal("Warm makes no progress")
		}
	}
}

// timeSearches returns the time of each of so many searches, in milliseconds.
func timeSearches(b *testing.B, view *state.View, count int) (times []float64) {
	space := vectortest.NewSpace(*benchDimension)
	for i := range count {
		query, _ := vector.NewQuery(vectortest.Bytes(space.Vector(-1 - i)))
		began := time.Now()
		_, err := Search(view, Request{Collection: testCollection, Dimension: *benchDimension, Query: query, Limit: usualLimit})
		check(b, err)
		times = append(times, time.Since(began).Seconds()*1000)
	}
	return times
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }
