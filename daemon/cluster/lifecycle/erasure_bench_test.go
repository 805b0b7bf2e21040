//go:build unix

package lifecycle

import (
	"encoding/binary"
	"errors"
	"flag"
	"math"
	"math/rand/v2"
	"syscall"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/state"
)

var erasureMiB = flag.Int("erasure.mib", 256, "the size of the state of BenchmarkErasure, in MiB")

// BenchmarkErasure measures what a hundred deletions a day cost in a state that consists of the histories of users: if each is erased
// alone, and if they wait for ErasureDelay and a daily backup. The signals of the time between two deletions precede each erasure.
func BenchmarkErasure(b *testing.B) {
	const (
		day          = 24 * time.Hour
		deletions    = 100
		signals      = 200 * 86400 / deletions
		historyBytes = 512
		generations  = 2
	)
	must := func(err error) {
		b.Helper()
		if err != nil {
			b.Fatal(err)
		}
	}
	spent := func() time.Duration {
		var usage syscall.Rusage
		must(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
		return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}

	opts := state.Options{Dir: b.TempDir(), CacheBytes: 64 << 20, Bulky: []byte{9}}
	at := state.Position{Applied: ident.EntryID{Term: 1, Index: 1}, Conf: &pb.ConfState{Voters: []uint64{1}}}
	must(state.Create(opts, at, func(*state.Batch) error { return nil }))
	store, err := state.Open(opts)
	must(err)
	defer func() { must(store.Close()) }()
	write := func(count int, each func(batch *state.Batch, n int)) {
		for n := 0; n < count; {
			batch := store.NewBatch()
			for ; n < count && batch.Len() < 512<<10; n++ {
				each(batch, n)
			}
			at.Applied.Index++
			must(errors.Join(batch.Commit(at), batch.Close()))
		}
		_, err := store.Flush()
		must(err)
		store.AwaitCompactions(time.Hour)
	}

	users := *erasureMiB << 20 / historyBytes / generations
	key := func(generation, user int) []byte {
		return binary.BigEndian.AppendUint64([]byte{9, byte(generation)}, uint64(user))
	}
	random := rand.New(rand.NewPCG(1, 2))
	var history []byte
	write(generations*users, func(batch *state.Batch, n int) {
		for history = history[:0]; len(history) < historyBytes; {
			history = binary.LittleEndian.AppendUint64(history, random.Uint64())
		}
		batch.Set(key(n/users, n%users), history)
	})

	measure := func(name string, together int, perDay float64) {
		b.Run(name, func(b *testing.B) {
			var cost time.Duration
			for b.Loop() {
				write(signals, func(batch *state.Batch, _ int) { batch.Append(key(1, random.IntN(users)), history[:20]) })
				write(together, func(batch *state.Batch, _ int) {
					user := random.IntN(users)
					for generation := range generations {
						batch.Delete(key(generation, user))
						batch.Erase(key(generation, user), key(generation, user+1), 1)
					}
				})

				before := spent()
				for done := false; !done; {
					done, err = store.EraseThrough(b.Context(), at.Applied.Index)
					must(err)
				}
				store.AwaitCompactions(time.Hour)
				cost += spent() - before
			}
			each := cost.Seconds() / float64(b.N)
			b.ReportMetric(each, "cpu-s/erasure")
			b.ReportMetric(perDay, "erasures/day")
			b.ReportMetric(100*each*perDay/day.Seconds(), "%core")
		})
	}
	delay := Retention{EraseWithin: 7 * day}.ErasureDelay(store.Bytes())
	together := 1 + int(delay*deletions/day)
	measure("alone", 1, deletions)
	measure("together", together, math.Ceil(deletions/float64(together))+1)
}
