package state

import (
	"errors"
	"iter"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/state/memory"
)

// fixedCache has one entry of 100 bytes.
type fixedCache struct{ entry memory.Entry }

func newFixedCache(account *memory.Account, _ uint64) *fixedCache {
	account.Lock()
	defer account.Unlock()
	c := &fixedCache{account.NewEntry(func() {})}
	c.entry.Resize(100)
	return c
}

func (*fixedCache) Committing(uint64, iter.Seq[Write]) {}

func TestClose_ReturnsTheMemoryOfItsCaches(t *testing.T) {
	t.Parallel()
	budget := memory.NewBudget(0)
	pos := Position{Applied: ident.EntryID{Term: 1, Index: 1}, Conf: &pb.ConfState{Voters: []uint64{1}}}
	var stores []*Store
	for range 2 {
		o := Options{FS: vfs.NewMem(), Dir: "/state", Budget: budget}
		if err := Create(o, pos, func(*Batch) error { return nil }); err != nil {
			t.Fatal(err)
		}
		s, err := Open(o)
		if err != nil {
			t.Fatal(err)
		}
		view := s.NewView()
		_, err = CacheOf(view, memory.Codes, newFixedCache)
		if err := errors.Join(err, view.Close()); err != nil {
			t.Fatal(err)
		}
		stores = append(stores, s)
	}
	for i, want := range []int64{100, 0} {
		if err := stores[i].Close(); err != nil {
			t.Fatal(err)
		}
		if got := budget.Usage()[memory.Codes].Bytes; got != want {
			t.Errorf("after %d of 2 stores were closed, the caches take %d bytes, want %d", i+1, got, want)
		}
	}
}
