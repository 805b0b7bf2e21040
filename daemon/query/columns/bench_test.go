package columns

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/tidaldb/tidal/daemon/command"
)

const benchItems = 100_000

// BenchmarkApply measures writes with and without the caches that readers make. Apply is itself only a part of the cost of a write.
func BenchmarkApply(b *testing.B) {
	for _, name := range []string{"signals/unread", "signals/read", "items/unread", "items/read"} {
		b.Run(name, func(b *testing.B) {
			g, rng := loaded(b, 0, benchItems), rand.New(rand.NewPCG(1, 2))
			records := make([]command.Record, 256)
			for b.Loop() {
				b.StopTimer()
				for i := range records {
					id := fmt.Sprint("i", rng.IntN(benchItems))
					records[i] = signal(id, 1000)
					if name[0] == 'i' {
						records[i] = randomItem(rng, "", id)
					}
				}
				data := g.encode(records...)
				if name == "signals/read" || name == "items/read" {
					view := g.store.NewView()
					c := g.columns(view)
					c.Scores.ReadMasses()
					c.Scores.Top()
					c.Attribute("price").Keep(cheap, c.Exists())
					check(b, c.Err())
					check(b, view.Close())
				}
				b.StartTimer()
				g.apply(data)
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(records)), "ns/write")
		})
	}
}
