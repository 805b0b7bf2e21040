package columns

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/memory"
)

const benchItems = 100_000

// timed is a cache that measures what it adds to commits.
type timed struct {
	cache *cache
	spent time.Duration
}

func (t *timed) Committing(revision uint64, writes iter.Seq[state.Write]) {
	start := time.Now()
	t.cache.Committing(revision, writes)
	t.spent += time.Since(start)
}

// BenchmarkCommitting reports the share of the columns in the time of apply, which is itself a part of the cost of a write.
func BenchmarkCommitting(b *testing.B) {
	for _, kind := range []string{"signals", "items"} {
		b.Run(kind, func(b *testing.B) {
			g, t := loaded(b, 0, benchItems), &timed{}
			view := g.view()
			_, err := state.CacheOf(view, memory.Columns, func(account *memory.Account, revision uint64) *timed {
				t.cache = newCache(account, revision)
				return t
			})
			check(b, err)
			check(b, view.Close())
			t.cache.watch(entity.DefaultCollection().ID)
			rng := rand.New(rand.NewPCG(1, 2))
			records := make([]command.Record, 256)
			for b.Loop() {
				b.StopTimer()
				for i := range records {
					id := fmt.Sprint("i", rng.IntN(benchItems))
					records[i] = signal(id, 1000)
					if kind == "items" {
						records[i] = randomItem(rng, "", id)
					}
				}
				data := g.encode(records...)
				b.StartTimer()
				g.apply(data)
			}
			b.ReportMetric(float64(t.spent.Nanoseconds())/float64(b.N*len(records)), "ns/write")
			b.ReportMetric(100*float64(t.spent)/float64(b.Elapsed()), "%apply")
		})
	}
}

// BenchmarkOf measures what a reader pays for the columns after so many signals, and for building them.
func BenchmarkOf(b *testing.B) {
	g := loaded(b, 0, benchItems)
	rng := rand.New(rand.NewPCG(1, 2))
	for _, signals := range []int{10, 1000} {
		b.Run(fmt.Sprint("signals=", signals), func(b *testing.B) {
			g.columns(g.view())
			records := make([]command.Record, signals)
			for b.Loop() {
				b.StopTimer()
				for i := range records {
					records[i] = signal(fmt.Sprint("i", rng.IntN(benchItems)), 1000)
				}
				g.write(records...)
				view := g.store.NewView()
				b.StartTimer()
				g.columns(view)
				check(b, view.Close())
			}
		})
	}
	b.Run("build", func(b *testing.B) {
		c := &Columns{view: g.view(), collection: entity.DefaultCollection().ID}
		for b.Loop() {
			r, err := buildRows(c)
			check(b, err)
			b.ReportMetric(float64(r.bytes())/benchItems, "B/item")
		}
	})
}
