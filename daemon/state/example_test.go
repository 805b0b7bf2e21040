package state_test

import (
	"errors"
	"fmt"
	"log"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/state"
)

// A batch stores the effects of log entries together with their position. A view shows the store at one position.
func Example() {
	at := func(index uint64) state.Position {
		return state.Position{Applied: ident.EntryID{Term: 1, Index: index}, Conf: &pb.ConfState{Voters: []uint64{1}}}
	}
	o := state.Options{FS: vfs.NewMem(), Dir: "/state"}
	if err := state.Create(o, at(1), func(*state.Batch) error { return nil }); err != nil {
		log.Fatal(err)
	}
	store, err := state.Open(o)
	if err != nil {
		log.Fatal(err)
	}
	defer store.Close()

	before := store.NewView()
	defer before.Close()
	key := []byte("\x03heat") // the first byte is the table
	b := store.NewBatch()
	b.Set(key, []byte("1995"))
	if err := errors.Join(b.Commit(at(2)), b.Close()); err != nil {
		log.Fatal(err)
	}
	after := store.NewView()
	defer after.Close()

	for _, view := range []*state.View{before, after} {
		value, _, err := view.Get(key)
		fmt.Printf("index %d: %q %v\n", view.Position().Applied.Index, value, err)
	}
	fmt.Println("the log must keep the entries after", store.FlushedIndex())
	// Output:
	// index 1: "" <nil>
	// index 2: "1995" <nil>
	// the log must keep the entries after 1
}
