package apply

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
)

// BenchmarkApply_Repeats measures what counting repeats adds to the CPU time of a signal. Each of 2,000 users chooses among
// 50 items on any of 60 days, so nearly every signal is a repeat.
func BenchmarkApply_Repeats(b *testing.B) {
	const (
		items, users, favourites = 20_000, 2000, 50
		signalsPerWrite          = 256
		days, dayMillis          = 60, 24 * 60 * 60 * 1000
	)
	for _, features := range []ident.Capabilities{ident.Eager &^ ident.CapRepeats, ident.Eager} {
		b.Run(fmt.Sprint("counted=", features.Has(ident.CapRepeats)), func(b *testing.B) {
			g := newGroup(b)
			defer g.close()
			g.activate(b, features)

			random := rand.New(rand.NewPCG(1, 2))
			draw := func(writes int) [][]command.Record {
				all := make([][]command.Record, writes)
				for i := range writes * signalsPerWrite {
					user := random.IntN(users)
					s := view(fmt.Sprint("item-", (user*favourites+random.IntN(favourites))%items))
					s.User = fmt.Sprint("user-", user)
					s.At = now - random.Int64N(days)*dayMillis
					all[i%writes] = append(all[i%writes], s)
				}
				return all
			}
			for _, signals := range draw(1000) {
				g.write(signals...)
			}

			writes := draw(b.N)
			b.ResetTimer()
			start := cpuTime(b)
			for _, signals := range writes {
				g.write(signals...)
			}
			b.ReportMetric(float64(cpuTime(b)-start)/float64(b.N*signalsPerWrite), "cpu-ns/signal")
		})
	}
}
