package apply

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/testenv"
)

// newManagedGroup returns a group whose log uses all capabilities.
func newManagedGroup(t testing.TB) *group {
	g := newGroup(t)
	g.activate(t, ident.Supported)
	return g
}

// keysOf counts the keys of a collection in every table that has the id after its first byte. It does not use the ranges of the sweep,
// so it finds a table that those lack.
func keysOf(t fataler, s *state.Store, id entity.CollectionID) (n int) {
	view := s.NewView()
	defer func() { _ = view.Close() }()
	tombstone := entity.TombstoneKey(id)
	lower, upper := entity.AllBounds()
	err := view.Scan(lower, upper, func(key, _ []byte) error {
		if len(key) >= len(tombstone) && key[0] != tombstone[0] && slices.Equal(key[1:len(tombstone)], tombstone[1:]) {
			n++
		}
		return nil
	})
	if err != nil {
		t.Fatalf("scan: %v", err)
	}
	return n
}

func TestDeleteCollection_SweepsInBoundedSteps(t *testing.T) {
	t.Parallel()
	g := newManagedGroup(t)
	defer g.close()
	for _, name := range []string{"films", "default"} {
		var records []command.Record
		for i := range 40 {
			id := fmt.Sprint("item-", i)
			records = append(records,
				command.Signal{Collection: name, Item: id, Type: "view", User: id, Milli: 1000}, // before its item, so it gets an alias
				command.Item{Collection: name, ID: id, Attrs: []byte(`{"title":"some words"}`)},
				command.Embedding{Collection: name, Item: id, Vector: []byte{0, 0, 0x80, 0x3f}},
				command.HardNeg{Collection: name, Item: id, User: "ada", Hide: true})
		}
		g.m.allowance = allowance{1, entryBytes} // the items stay pending
		g.write(records...)
		g.write(command.Index{Most: 25})
	}
	kept := keysOf(t, g.store, 1)
	g.write(command.DeleteCollection{Name: "films"}, command.Collection{Name: "films", Schema: films().Schema})
	if _, ok := g.item("films", "item-1"); ok || g.m.collections["films"].ID != 3 {
		t.Fatalf("the new collection has the id %d, and the old item: %t", g.m.collections["films"].ID, ok)
	}
	steps := 0
	for ; g.m.sweeps > 0; steps++ {
		if err := g.scrub(); err != nil {
			t.Fatalf("scrub after %d steps: %v", steps, err)
		}
		if _, err := g.store.Flush(); err != nil {
			t.Fatal(err)
		}
		g.close()
		g.open()
		g.write(command.Sweep{Most: 30})
	}
	if left := keysOf(t, g.store, 2); left != 0 || steps < 7 || keysOf(t, g.store, 1) != kept {
		t.Errorf("after %d steps, %d keys are left, and the other collection has %d of %d", steps, left, keysOf(t, g.store, 1), kept)
	}
	if err := g.scrub(); err != nil {
		t.Error(err)
	}
}

func TestDeleteCollection_MakesDefaultAgain(t *testing.T) {
	t.Parallel()
	g := newManagedGroup(t)
	defer g.close()
	g.write(command.Collection{Schema: films().Schema}, doc("a", `{}`), view("a"))
	if out := g.write(command.DeleteCollection{}, doc("a", `{}`)); len(out.Refused) > 0 || !out.Created {
		t.Fatalf("the outcome is %+v, want a new item", out)
	}
	if item, _ := g.item("default", "a"); item.Score != 0 || len(g.m.collections["default"].Types) != 1 {
		t.Errorf("the item is %+v in %+v", item, g.m.collections["default"])
	}
}

// drawManagedLog returns entries from an index on in which one name is deleted and declared again, replicated or sharded.
func drawManagedLog(t *rapid.T, from uint64) (log []*pb.Entry) {
	record := rapid.Custom(func(t *rapid.T) command.Record {
		id := rapid.SampledFrom([]string{"a", "b", "c"}).Draw(t, "id")
		schema := films().Schema
		schema.Types[0].Milli = rapid.Uint64Range(1, 2).Draw(t, "weight")
		return rapid.SampledFrom([]command.Record{
			command.Collection{Name: "x", Schema: schema, Sharded: true},
			command.Item{Collection: "x", ID: id, Attrs: []byte(`{"title":"` + id + `"}`)},
			command.Signal{Collection: "x", Item: id, Type: "view", User: "ada", Milli: 1000},
			command.DeleteCollection{Name: "x"},
			command.Embedding{Collection: "x", Item: id, Vector: []byte{0, 0, 0x80, 0x3f}},
			command.HardNeg{Collection: "x", Item: id, User: "ada", Hide: true},
			command.Collection{Name: "x", Schema: schema},
			command.Sweep{Most: 2},
			command.Index{Most: 1},
		}).Draw(t, "record")
	})
	for i, records := range rapid.SliceOfN(rapid.SliceOfN(record, 1, 5), 4, 16).Draw(t, "entries") {
		log = append(log, entry(from+uint64(i), payload(command.Write{Records: records})))
	}
	return log
}

// replay has a copy apply entries with the schemas that g has now, and finish its sweeps. It returns the digest that copies compare.
func (p *partial) replay(t fataler, g *group, entries []*pb.Entry) state.Sum {
	view := g.store.NewView()
	defer func() { _ = view.Close() }()
	schemas, err := LoadShardSchemas(view)
	if err != nil {
		t.Fatalf("load the schemas: %v", err)
	}
	voids, err := Voids(view, 0, view.Position().Applied.Index+1)
	var effects []Effect
	for _, e := range entries {
		err = errors.Join(err, Effects(e, voids[e.GetIndex()], schemas, func(slot int, x Effect) {
			if slot == AllSlots || g.m.placement.Of(byte(slot)) == 1 {
				effects = append(effects, x)
			}
		}))
	}
	if last := entries[len(entries)-1]; err == nil {
		err = p.copy.Apply(effects, schemas, ident.EntryID{Term: last.GetTerm(), Index: last.GetIndex()})
	}
	for more := true; more && err == nil; {
		own := p.store.NewView()
		err = Scrub(own, nil)
		if err == nil {
			more, err = p.copy.Index(schemas)
		}
		_ = own.Close()
	}
	if err != nil {
		t.Fatalf("replay: %v", err)
	}
	return CopySum(p.store.Position().Digest)
}

// The state does not depend on how the entries are batched. A copy of a shard that applies them late, when the name stands for another
// collection, has at each index what a copy had that applied them at once.
func TestDeleteCollection_IsTheSameInEveryBatchAndCopy(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		single, batched := newManagedGroup(t), newManagedGroup(t)
		defer single.close()
		defer batched.close()
		single.place(1)
		batched.place(1)
		begin := single.store.Position().Applied
		prompt, late := newPartial(rt, begin), newPartial(rt, begin)
		defer func() { _, _ = prompt.store.Close(), late.store.Close() }()
		log := drawManagedLog(rt, begin.Index+1)
		var sums []state.Sum
		for i := range log {
			if err := single.m.Apply([]*Run{{Entries: log[i : i+1]}}); err != nil {
				rt.Fatal(err)
			}
			if err := single.scrub(); err != nil {
				rt.Fatal(err)
			}
			sums = append(sums, prompt.replay(rt, single, log[i:i+1]))
		}
		if err := batched.m.Apply([]*Run{{Entries: log}}); err != nil {
			rt.Fatal(err)
		}
		if got, want := dump(rt, batched.store), dump(rt, single.store); got != want {
			rt.Fatalf("in one batch the state is\n%swant\n%s", got, want)
		}
		for done := 0; done < len(log); {
			upto := rapid.IntRange(done+1, len(log)).Draw(rt, "end of a batch")
			if got := late.replay(rt, batched, log[done:upto]); got != sums[upto-1] {
				rt.Fatalf("after %d entries, the late copy has the digest %s, want %s", upto, got, sums[upto-1])
			}
			done = upto
		}
		for id := entity.CollectionID(3); id <= batched.m.lastDeleted; id++ {
			if n := keysOf(rt, late.store, id); n > 0 {
				rt.Fatalf("the copy has %d keys of the deleted collection %d", n, id)
			}
		}
	})
}
