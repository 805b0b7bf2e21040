package apply

import (
	"fmt"
	"strings"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// A member that is installed from a copy of the state while items are pending, or that has lost its newest changes in a crash,
// applies the log from there, in other batches, and reaches the same state.
func TestIndexing_ContinuesFromAnyState(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	defer g.close()
	g.allowance = allowance{5, entryBytes}
	g.m.allowance = g.allowance
	g.numbered(t)
	type copied struct {
		dir string
		log int // entries before it
	}
	var log []*pb.Entry
	var copies []copied
	write := func(records ...command.Record) {
		t.Helper()
		e := g.next(payload(command.Write{Records: records}))
		if err := g.m.Apply([]*Run{{Entries: []*pb.Entry{e}}}); err != nil {
			t.Fatal(err)
		}
		if log = append(log, e); len(log)%4 == 0 {
			c := copied{fmt.Sprintf("/copy%d", len(log)), len(log)}
			if err := g.store.Checkpoint(c.dir, func(*state.View) error { return nil }); err != nil {
				t.Fatal(err)
			}
			copies = append(copies, c)
		}
	}
	items := func(from, to int, text string) (all []command.Record) {
		for i := from; i < to; i++ {
			all = append(all, doc(fmt.Sprintf("i%03d", i), fmt.Sprintf(`{"text":"%s %d"}`, text, i%7)))
		}
		return all
	}
	write(items(0, 60, "Running films")...)
	write(command.Index{Most: 7})
	schema := entity.DefaultCollection().Schema
	schema.Search = &entity.Search{Language: "none"}
	write(command.Collection{Name: command.DefaultCollection, Schema: schema}) // all items again
	write(command.Index{Most: 20})
	write(append(items(50, 80, "Other words"), command.Delete{ID: "i003"}, command.Delete{ID: "i059"})...)
	for g.unindexed() > 0 {
		write(command.Index{Most: 7})
	}
	if len(copies) < 3 {
		t.Fatalf("only %d entries", len(log))
	}
	for _, from := range copies {
		c := &group{t: t, opts: state.Options{FS: g.opts.FS, Dir: from.dir}, allowance: g.allowance}
		c.open()
		if err := c.m.Apply([]*Run{{Entries: log[from.log:]}}); err != nil {
			t.Fatal(err)
		}
		if got, want := dump(t, c.store), dump(t, g.store); got != want {
			t.Errorf("from entry %d on\n%s\nthe others\n%s", from.log, got, want)
		}
		c.close()
	}
}

// A word leaves the index with the last item that has it, whether that is deleted or replaced.
func TestIndexing_ForgetsWords(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]command.Record{"deleted": command.Delete{ID: "a"}, "replaced": doc("a", `{"text":"horn"}`)} {
		g := newGroup(t)
		g.numbered(t)
		indexed := func(word string) bool {
			key := entity.AppendPostingKey(nil, entity.DefaultCollection().ID, "\x02"+word) // the first byte says that the term is a word
			return strings.Contains(dump(t, g.store), fmt.Sprintf("%x", key))
		}
		g.write(doc("a", `{"text":"drum horn"}`), doc("b", `{"text":"horn"}`))
		if !indexed("drum") {
			t.Fatalf("the word is not indexed:\n%s", dump(t, g.store))
		}
		if g.write(change); indexed("drum") || !indexed("horn") {
			t.Errorf("after the item was %s, drum is indexed: %t, and horn: %t", name, indexed("drum"), indexed("horn"))
		}
		g.close()
	}
}

// Which items are pending is a part of the state, so these numbers must never change.
func TestIndexing_OfABulkWrite(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		features ident.Capabilities
		want     [3]uint64 // pending items after the entry, after a small step, and after a large one
	}{
		{ident.CapSearch, [3]uint64{185, 169, 153}},
		{ident.CapSearch | ident.CapBulk, [3]uint64{200, 192, 64}}, // the single item beside the bulk write is indexed
	} {
		g := newGroup(t)
		g.activate(t, c.features)
		var bulk command.Write
		for i := range 200 {
			bulk.Records = append(bulk.Records, doc(fmt.Sprint(i), fmt.Sprintf(`{"a":"%1016d"}`, i))) // 1 KB
		}
		e := g.next(payload(bulk, command.Write{Records: []command.Record{doc("single", `{}`)}}))
		if err := g.m.Apply([]*Run{{Entries: []*pb.Entry{e}}}); err != nil {
			t.Fatal(err)
		}
		got := [3]uint64{g.unindexed()}
		for i, most := range []uint64{16, 256} {
			g.write(command.Index{Most: most})
			got[i+1] = g.unindexed()
		}
		if g.close(); got != c.want {
			t.Errorf("with %s, %v items are pending, want %v", c.features, got, c.want)
		}
	}
}

// Copies index the items of sharded collections, so those do not make a write a bulk write.
func TestIndexing_BesideManyShardedItems(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	defer g.close()
	g.activate(t, ident.CapSearch|ident.CapBulk)
	g.place(1)
	g.write(command.Collection{Name: "parts", Schema: films().Schema, Sharded: true})
	records := []command.Record{doc("replicated", `{"a":"b"}`)}
	for i := range 200 {
		records = append(records, command.Item{Collection: "parts", ID: fmt.Sprint(i), Attrs: fmt.Appendf(nil, `{"a":"%1016d"}`, i)})
	}
	g.write(records...)
	if n := g.unindexed(); n != 0 {
		t.Errorf("%d items are pending, want none", n)
	}
}
