package column

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// BenchmarkWriter measures what the columns add to a new item with seven attributes, by the size of its batch.
func BenchmarkWriter(b *testing.B) {
	rng := rand.New(rand.NewPCG(1, 2))
	items := make([]entity.Item, 4*BlockItems)
	for i := range items {
		items[i].Attrs = fmt.Appendf(nil, `{"about":"%064x","added":%d,"brand":"b%d","category":"c%d","price":%.2f,"stocked":true,"title":"%032x"}`,
			rng.Uint64(), 1_700_000_000_000+i, rng.IntN(5000), rng.IntN(200), 100*rng.Float64(), rng.Uint64())
	}

	for _, size := range []int{1, 100, 1200} {
		b.Run(fmt.Sprint("batch=", size), func(b *testing.B) {
			opts := state.Options{FS: vfs.NewMem(), Dir: "/state"}
			pos := state.Position{Applied: ident.EntryID{Term: 1, Index: 1}, Conf: &pb.ConfState{Voters: []uint64{1}}}
			pos.Digest.Sums = make([]state.Sum, entity.Sums)
			created := state.Create(opts, pos, func(*state.Batch) error { return nil })
			store, err := state.Open(opts)
			if err := errors.Join(created, err); err != nil {
				b.Fatal(err)
			}

			w, err := LoadWriter(store, pos, nil)
			for n := 1; b.Loop() && err == nil; n++ {
				err = w.Create(1, uint32(n), fmt.Sprint(n), &items[n%len(items)])
				if n%size == 0 && err == nil {
					batch := store.NewBatch()
					pos.Applied.Index++
					err = errors.Join(w.Commit(batch, pos), batch.Commit(pos), batch.Close())
				}
			}
			if err := errors.Join(err, store.Close()); err != nil {
				b.Fatal(err)
			}
		})
	}
}
