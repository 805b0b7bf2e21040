package apply

import (
	"fmt"
	"math"
	"math/rand/v2"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// BenchmarkApply_Site applies the signals of 50,000 users as testenv/duel draws them, to a store on the disk. The processor time
// includes flushes and compactions, so give it a million signals or more: -benchtime 1000000x.
func BenchmarkApply_Site(b *testing.B) {
	for _, c := range []struct{ items, signals int }{{100_000, 25}, {100_000, 4000}, {1_000_000, 4000}} {
		b.Run(fmt.Sprintf("items=%d/entry=%d", c.items, c.signals), func(b *testing.B) {
			g := newGroupIn(b, state.Options{FS: vfs.Default, Dir: filepath.Join(b.TempDir(), "state"), Bulky: entity.BulkyTables()})
			defer g.close()
			features := g.next(command.EncodeFeature(ident.CapSearch | ident.CapInteractions | ident.CapFinding))
			if err := g.m.Apply([]*Run{{Entries: []*pb.Entry{features}}}); err != nil {
				b.Fatal(err)
			}
			rng := rand.New(rand.NewPCG(1, 2))
			skewed := func(n int) int { return min(n-1, int(10*math.Pow(float64(n+10)/10, rng.Float64()))-10) }
			id := func(rank int) string { return strconv.FormatUint(uint64(uint32(rank)*2654435761), 36) }
			var records []command.Record
			add := func(r command.Record, most int) {
				records = append(records, r)
				if len(records) >= most {
					g.write(records...)
					records = records[:0]
				}
			}
			signal := func(most int) {
				s := view(id(skewed(c.items)))
				s.User = "user-" + strconv.Itoa(skewed(50_000))
				add(s, most)
			}
			for i := range c.items {
				add(doc(id(i), `{}`), 200)
			}
			for range 500_000 {
				signal(4000)
			}
			start := cpuTime(b)
			for b.Loop() {
				signal(c.signals)
			}
			b.ReportMetric(float64(cpuTime(b)-start)/float64(b.N), "cpu-ns/op")
		})
	}
}
