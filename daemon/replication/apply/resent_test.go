package apply

import (
	"fmt"
	"maps"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/state"
)

// resetGroup is a group with the sharded collection "parts", which keeps its log.
type resetGroup struct {
	*group
	log []*pb.Entry
}

func newResetGroup(t testing.TB, features ident.Capabilities, shards int) *resetGroup {
	g := &resetGroup{group: newGroup(t)}
	g.activate(t, features)
	g.place(shards)
	g.write(command.Collection{Name: "parts", Schema: entity.DefaultCollection().Schema, Sharded: true})
	return g
}

// commit applies an entry with the given data.
func (g *resetGroup) commit(t fataler, data []byte) *Run {
	run := &Run{Entries: []*pb.Entry{g.next(data)}}
	if err := g.m.Apply([]*Run{run}); err != nil {
		t.Fatalf("apply: %v", err)
	}
	g.log = append(g.log, run.Entries...)
	return run
}

// reset resets a shard to the writes that follow the entry base.
func (g *resetGroup) reset(t fataler, number int, base ident.EntryID) {
	next := g.m.placement.Reset(number, 1, base)
	if !g.commit(t, command.EncodePlacement(next.Encode())).Placed {
		t.Fatalf("the reset of shard %d was refused", number)
	}
}

func (g *resetGroup) applied() ident.EntryID { return g.store.Position().Applied }

// surviving counts, by item, the records that replicas rebuilt from the log would apply.
func (g *resetGroup) surviving(t fataler) map[string]int {
	view := g.store.NewView()
	defer func() { _ = view.Close() }()

	schemas, err := LoadSchemas(view)
	if err != nil {
		t.Fatalf("load the schemas: %v", err)
	}
	voids, err := Voids(view, 0, g.applied().Index+1)
	if err != nil {
		t.Fatalf("load the void records: %v", err)
	}

	counts := map[string]int{}
	for _, e := range g.log {
		err := Effects(e, voids[e.GetIndex()], schemas, func(slot int, x Effect) {
			if slot == AllSlots || x.uncounted {
				return
			}

			p := g.m.placement
			if e.GetIndex() > p.Shards[p.Of(byte(slot))-1].Begin().Index {
				_, item := x.record.Subject()
				counts[item]++
			}
		})
		if err != nil {
			t.Fatalf("read entry %d: %v", e.GetIndex(), err)
		}
	}
	return counts
}

func viewOfPart(item string) command.Signal {
	return command.Signal{Collection: "parts", Item: item, Type: "view", Milli: 1000, User: "ada"}
}

// drawKeyedViews returns request n, which views items of its own, with one of the kinds of keys.
func drawKeyedViews(t *rapid.T, n int) (w command.Write, items []string) {
	kind := rapid.SampledFrom([]string{"write", "record", "both", "token"}).Draw(t, "key")
	if kind == "write" || kind == "both" {
		w.Key = &command.Key{Hash: command.HashKey("", fmt.Sprint(n))}
	}

	for i := range rapid.IntRange(1, 5).Draw(t, "signals") {
		item := fmt.Sprintf("%d-%d", n, i)
		signal := viewOfPart(item)

		var record command.Record = signal
		switch kind {
		case "record", "both":
			record = command.Keyed{Key: command.Key{Hash: command.HashKey("", item)}, Record: signal}
		case "token":
			record = command.Keyed{Key: command.OnceKey(command.UserPrefix(signal.User), signal), Record: signal}
		}
		w.Records = append(w.Records, record)
		items = append(items, item)
	}
	return w, items
}

// However resets and retries are interleaved, a request's signals count exactly once after it has been sent.
func TestResend_CountsEachSignalOnce(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		const shards, requests = 3, 3
		g := newResetGroup(t, ident.Supported, shards)
		defer g.close()

		var writes [requests]command.Write
		var items [requests][]string
		for n := range writes {
			writes[n], items[n] = drawKeyedViews(rt, n)
		}

		bases := []ident.EntryID{g.applied()}
		for range rapid.IntRange(3, 15).Draw(rt, "steps") {
			if rapid.IntRange(0, 2).Draw(rt, "step") == 0 {
				g.reset(rt, rapid.IntRange(1, shards).Draw(rt, "shard"), rapid.SampledFrom(bases).Draw(rt, "base"))
				continue
			}

			n := rapid.IntRange(0, requests-1).Draw(rt, "request")
			want := g.surviving(rt)
			for _, item := range items[n] {
				want[item] = 1
			}

			g.commit(rt, payload(writes[n], writes[n])) // A retry can share an entry with its original.
			bases = append(bases, g.applied())
			if got := g.surviving(rt); !maps.Equal(got, want) {
				rt.Fatalf("after request %d, the shards have the views %v, want %v", n, got, want)
			}
		}
	})
}

func TestResend_AfterAReset(t *testing.T) {
	t.Parallel()
	key := &command.Key{Hash: command.HashKey("", "k"), Body: [16]byte{1}}
	signal := command.Write{Key: key, Records: []command.Record{viewOfPart("a")}}
	item := command.Write{Key: key, Records: []command.Record{command.Item{Collection: "parts", ID: "a", Attrs: []byte("{}")}}}

	for _, tc := range []struct {
		name     string
		features ident.Capabilities
		write    command.Write
		between  []command.Record
		want     int
	}{
		{name: "a signal counts again", features: ident.Supported, write: signal, want: 1},
		{name: "not while an older member may apply the log", features: ident.Required, write: signal},
		{name: "an item is not written again", features: ident.Supported, write: item},
		{name: "a merge has brought the signal back", features: ident.Supported, write: signal, between: []command.Record{usedKey("parts", signal, stamp)}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			g := newResetGroup(t, tc.features, 1)
			defer g.close()

			g.commit(t, payload(tc.write))
			g.reset(t, 1, g.applied())
			for _, record := range tc.between {
				g.write(record)
			}

			g.commit(t, payload(tc.write))
			if got := g.surviving(t)["a"]; got != tc.want {
				t.Errorf("the shard applies the resent record %d times, want %d", got, tc.want)
			}
		})
	}
}

// A read with the index that a retry returns must include the resent signals.
func TestResend_ARetryReturnsTheEntryThatAppliedTheSignalsAgain(t *testing.T) {
	t.Parallel()
	g := newResetGroup(t, ident.Supported, 2)
	defer g.close()

	w := keyedViews("a", "parts")
	g.commit(t, payload(w))
	g.reset(t, g.m.placement.Of(shard.SlotOf("parts", "a")), g.applied())
	g.commit(t, payload(w))
	resent := g.applied()

	if got := g.send(stamp, w).First; got != resent {
		t.Errorf("the retry returns entry %s, want %s", got, resent)
	}
}

func TestResend_DoesNotBringBackADeletedUser(t *testing.T) {
	t.Parallel()
	g := newResetGroup(t, ident.Supported, 1)
	defer g.close()

	w := command.Write{Key: &command.Key{Hash: command.HashKey("", "k")}, Records: []command.Record{viewOfPart("a")}}
	g.commit(t, payload(w))
	g.reset(t, 1, g.applied())

	deleted := ident.MakeStamp(stamp.Millis() + 1000)
	g.send(deleted, command.Write{Records: []command.Record{command.DeleteUser{Collection: "parts", User: "ada"}}})
	g.commit(t, payloadAt(ident.MakeStamp(deleted.Millis()+1000), w))

	view := g.store.NewView()
	defer func() { _ = view.Close() }()
	index := g.applied().Index
	voids, err := Voids(view, index, index+1)
	if err != nil {
		t.Fatal(err)
	}
	if got := g.surviving(t)["a"]; got != 1 || !voids[index].Has(entity.VoidUser(0)) {
		t.Errorf("the signal counts %d times, with the void records %v; want it once, without its user", got, voids[index])
	}
}

// setMergeMark sets the mark with which a client announces a merge into "posts". An empty mark ends the merge.
func (g *group) setMergeMark(mark string) {
	g.t.Helper()
	key := entity.SourceKey(g.m.collections["posts"].ID, entity.MergeSource)
	record, exists, err := g.store.Get(key)
	var source entity.Source
	if exists {
		source, err = entity.DecodeSource(record)
	}
	if err != nil {
		g.t.Fatal(err)
	}

	to := entity.SourcePosition{Lines: source.Lines + 1, Mark: mark}
	part := command.Part{
		Collection: "posts", Source: entity.MergeSource,
		From: source.SourcePosition, To: to, Omitted: []entity.LineRefusal{{Line: to.Lines}},
	}
	if out := g.write(part); out.Denied != nil {
		g.t.Fatalf("set the mark of the merge: %+v", out.Denied)
	}
}

func TestResend_AfterAMerge(t *testing.T) {
	t.Parallel()
	a := command.Signal{Collection: "posts", Item: "a", Type: "view", Milli: 1000, User: "ada"}
	b := a
	b.Item = "b"
	key := command.Key{Hash: command.HashKey("", "k"), Body: [16]byte{1}}
	once := command.OnceKey(command.UserPrefix(a.User), a)
	keyedB := command.Keyed{Key: command.Key{Hash: command.HashKey("", "b")}, Record: b}

	// Each request views a, whose totals the merge replaces with 10 views, and b, which the input lacks.
	requests := map[string]struct {
		key   command.Key
		write command.Write
	}{
		"write":  {key, command.Write{Key: &key, Records: []command.Record{a, b}}},
		"record": {key, command.Write{Records: []command.Record{command.Keyed{Key: key, Record: a}, keyedB}}},
		"token":  {once, command.Write{Records: []command.Record{command.Keyed{Key: once, Record: a}, keyedB}}},
	}
	totals := command.Totals{Collection: "posts", Item: "a", Types: []command.SignalTotal{{Type: "view", Count: 10, Milli: 10_000, At: stamp.Millis()}}}

	for _, tc := range []struct {
		name  string
		steps []string
		want  uint64
	}{
		{"only the target had the signal", []string{"send", "begin", "totals", "end"}, 11},
		{"the input has the signal", []string{"send", "begin", "totals", "receipt", "end"}, 10},
		{"a retry precedes the input's receipt", []string{"send", "begin", "totals", "send", "receipt", "end"}, 10},
		{"the merge reapplies a signal that was sent meanwhile", []string{"begin", "send", "totals", "end"}, 10},
		{"the merge is unfinished", []string{"send", "begin", "totals"}, 10},
		{"a second merge replaces the resent signal", []string{"send", "begin", "totals", "end", "send", "begin", "totals", "end"}, 11},
		{"a second merge has the signal", []string{"send", "begin", "totals", "end", "send", "begin", "totals", "receipt", "end"}, 10},
		{"totals arrive without a merge", []string{"send", "begin", "end", "totals"}, 10},
	} {
		for kind, request := range requests {
			t.Run(tc.name+"/"+kind, func(t *testing.T) {
				t.Parallel()
				g := newCurrentGroup(t)
				defer g.close()
				g.write(declaration("posts"))

				actions := map[string]func(){
					"send":    func() { g.send(stamp, request.write) },
					"begin":   func() { g.setMergeMark("1") },
					"totals":  func() { g.write(totals) },
					"receipt": func() { g.write(usedKey("posts", command.Write{Key: &request.key}, stamp)) },
					"end":     func() { g.setMergeMark("") },
				}
				for _, step := range tc.steps {
					actions[step]()
				}

				for attempt := range 2 {
					g.send(stamp, request.write)
					if a, b := g.viewsOf("posts", "a"), g.viewsOf("posts", "b"); a != tc.want || b != 1 {
						t.Errorf("after resend %d, a has %d views and b has %d, want %d and 1", attempt+1, a, b, tc.want)
					}
				}
			})
		}
	}
}

// A merge keeps the target's histories, so a resent signal must not add to its user's history again.
func TestResend_AfterAMergeLeavesTheHistoryAlone(t *testing.T) {
	t.Parallel()
	g := newCurrentGroup(t)
	defer g.close()
	g.write(declaration("posts"))

	signal := command.Signal{Collection: "posts", Item: "a", Type: "view", Milli: 1000, User: "ada"}
	w := command.Write{Key: &command.Key{Hash: command.HashKey("", "k")}, Records: []command.Record{signal}}
	g.send(stamp, w)
	g.setMergeMark("1")
	g.write(command.Totals{Collection: "posts", Item: "a"})
	g.setMergeMark("")

	histories := func() state.Sum { return g.store.Position().Digest.Sums[entity.SumInteractions] }
	before := histories()
	g.send(ident.MakeStamp(stamp.Millis()+time.Hour.Milliseconds()), w)
	if views := g.viewsOf("posts", "a"); views != 1 || histories() != before {
		t.Errorf("the item has %d views, and the history has changed: %t; want 1 view and no change", views, histories() != before)
	}
}

func TestResend_AfterAMergeFindsTheReceiptOfAPreviousSecret(t *testing.T) {
	t.Parallel()
	g := newCurrentGroup(t)
	defer g.close()
	g.write(declaration("posts"))

	inSource := keyedViews("a", "posts")
	inTarget := withNewSecret(inSource)
	g.send(stamp, inTarget)

	g.setMergeMark("1")
	g.write(command.Totals{Collection: "posts", Item: "a", Types: []command.SignalTotal{{Type: "view", Count: 1, Milli: 1000, At: stamp.Millis()}}})
	g.write(usedKey("posts", inSource, stamp))
	g.setMergeMark("")

	g.send(stamp, inTarget)
	if views := g.viewsOf("posts", "a"); views != 1 {
		t.Errorf("the item has %d views, want 1", views)
	}
}
