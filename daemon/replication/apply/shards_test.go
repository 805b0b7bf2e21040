package apply

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"
	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/query/querytest"
	"github.com/tidaldb/tidal/daemon/state"
)

// place applies a placement of count shards.
func (g *group) place(count int) shard.Placement {
	g.t.Helper()
	p := shard.New(count, []ident.MemberID{1, 2, 3}, 2)
	run := &Run{Entries: []*pb.Entry{g.next(command.EncodePlacement(p.Encode()))}}
	if err := g.m.Apply([]*Run{run}); err != nil || !run.Placed {
		g.t.Fatalf("place: %v, placed %t", err, run.Placed)
	}
	view := g.store.NewView()
	defer view.Close()
	now, err := Placement(view)
	if err != nil || now.Shards[0].First != g.store.Position().Applied {
		g.t.Fatalf("the placement in force is %+v, %v", now, err)
	}
	return now
}

// partial is a copy of a shard in a test.
type partial struct {
	store *state.Store
	copy  *Copy
}

func newPartial(t fataler, from ident.EntryID) *partial {
	o := state.Options{FS: vfs.NewMem(), Dir: "/copy", CacheBytes: 1 << 20}
	err := state.Create(o, state.Position{Applied: from, Conf: genesis().ConfState()}, func(*state.Batch) error { return nil })
	if err != nil {
		t.Fatalf("create a copy: %v", err)
	}
	p := &partial{}
	if p.store, err = state.Open(o); err != nil {
		t.Fatalf("open a copy: %v", err)
	}
	if p.copy, err = NewCopy(p.store); err != nil {
		t.Fatalf("make a copy: %v", err)
	}
	return p
}

// The copies of all shards together have exactly what a replicated collection with the same writes has, however the log
// is divided into batches: refused and repeated records have no effect on them.
func TestCopy_HasWhatAReplicatedCollectionHas(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		g := newGroup(t)
		defer g.close()
		p := g.place(rapid.IntRange(1, 3).Draw(rt, "shards"))
		schema := films().Schema
		g.write(command.Collection{Name: "parts", Schema: schema, Sharded: true})
		g.write(command.Collection{Name: "whole", Schema: schema})

		var log []*pb.Entry
		ids, users := []string{"a", "b", "c", "d", "e", "f"}, []string{"u", "v"}
		for range rapid.IntRange(1, 12).Draw(rt, "entries") {
			var writes []command.Write
			for range rapid.IntRange(1, 3).Draw(rt, "writes") {
				var w command.Write
				for range rapid.IntRange(1, 4).Draw(rt, "records") {
					id, user := rapid.SampledFrom(ids).Draw(rt, "id"), rapid.SampledFrom(users).Draw(rt, "user")
					kind, n := rapid.IntRange(0, 9).Draw(rt, "kind"), rapid.Uint64Range(1, 9).Draw(rt, "n")
					for _, c := range []string{"parts", "whole"} {
						var r command.Record
						switch kind {
						case 0, 1, 2:
							r = command.Signal{Collection: c, Item: id, Type: "like", User: user, Milli: n * 1000}
						case 3:
							r = command.Signal{Collection: c, Item: id, Type: "unknown", Milli: 1000}
						case 4, 5:
							r = command.Item{Collection: c, ID: id, Attrs: fmt.Appendf(nil, `{"n":%d}`, n)}
						case 6:
							r = command.Embedding{Collection: c, Item: id, Vector: make([]byte, 4*(1+n%2))} // one of two dimensions is refused
						case 7:
							r = command.HardNeg{Collection: c, Item: id, User: user, Hide: n%2 == 0}
						case 8:
							r = command.Delete{Collection: c, ID: id, KeepsActivity: n == 2}
							if n == 1 {
								r = command.DeleteUser{Collection: c, User: user}
							}
						default:
							r = command.Keyed{Key: command.Key{Hash: [16]byte{byte(n), c[0]}}, Record: command.Signal{Collection: c, Item: id, Type: "view", Milli: 1000}}
						}
						w.Records = append(w.Records, r)
					}
				}
				writes = append(writes, w)
			}
			// Stamps rise, as in every real log. They order the hides of different entries.
			e := g.next(payloadAt(stamp+ident.Stamp(len(log)), writes...))
			if err := g.m.Apply([]*Run{{Entries: []*pb.Entry{e}}}); err != nil {
				rt.Fatalf("apply: %v", err)
			}
			log = append(log, e)
		}

		view := g.store.NewView()
		defer view.Close()
		schemas, err := LoadSchemas(view)
		if err != nil {
			rt.Fatal(err)
		}
		first := log[0].GetIndex()
		voids, err := Voids(view, first, first+uint64(len(log)))
		if err != nil {
			rt.Fatal(err)
		}
		copies := make([]*partial, len(p.Shards))
		for n := range copies {
			var digests []state.Sum
			for range 1 + (n+1)/len(copies) { // of the last shard two copies, which apply the same entries in other batches
				x := newPartial(rt, p.Shards[n].First)
				defer x.store.Close()
				for rest := log; len(rest) > 0; {
					batch := rest[:rapid.IntRange(1, len(rest)).Draw(rt, "batch")]
					rest = rest[len(batch):]
					var effects []Effect
					for _, e := range batch {
						err := Effects(e, voids[e.GetIndex()], schemas, func(slot int, x Effect) {
							if slot == AllSlots || p.Of(byte(slot)) == n+1 {
								effects = append(effects, x)
							}
						})
						if err != nil {
							rt.Fatal(err)
						}
					}
					last := batch[len(batch)-1]
					if err := x.copy.Apply(effects, schemas, ident.EntryID{Term: last.GetTerm(), Index: last.GetIndex()}); err != nil {
						rt.Fatalf("apply to a copy: %v", err)
					}
				}
				digests = append(digests, CopySum(x.store.Position().Digest))
				copies[n] = x
			}
			if last := digests[len(digests)-1]; digests[0] != last {
				rt.Fatalf("two copies of shard %d have the digests %s and %s", n+1, digests[0], last)
			}
			part := copies[n].store.NewView()
			err := Scrub(part, nil)
			if part.Close(); err != nil {
				rt.Fatalf("scrub shard %d: %v", n+1, err)
			}
		}
		for _, id := range ids {
			want, exists, err := querytest.Item(view, "whole", id, now)
			if err != nil {
				rt.Fatal(err)
			}
			part := copies[p.Of(shard.SlotOf("parts", id))-1].store.NewView()
			defer part.Close() // also after a failure: closing the store waits for it
			got, found, err := query.ItemOf(part, *schemas["parts"], id, now, query.Pending{})
			if err != nil {
				rt.Fatal(err)
			}
			if want.Collection = got.Collection; found != exists || fmt.Sprint(got) != fmt.Sprint(want) {
				rt.Fatalf("item %s is %+v (%t) in its shard, %+v (%t) in the replicated state", id, got, found, want, exists)
			}
			for _, user := range users {
				hidden := func(v *state.View, c entity.Collection) bool {
					feed, err := query.FeedOf(v, c, query.FeedRequest{Limit: len(ids), Now: now, User: user})
					if err != nil {
						rt.Fatal(err)
					}
					return !slices.ContainsFunc(feed.Items, func(r query.Ranked) bool { return r.ID == id })
				}
				if got, want := hidden(part, *schemas["parts"]), hidden(view, *schemas["whole"]); got != want {
					rt.Fatalf("item %s is missing in the feed of %s: %t, replicated %t", id, user, got, want)
				}
			}
		}
		// The replicated state has nothing of the sharded items.
		if feed, err := query.FeedOf(view, *schemas["parts"], query.FeedRequest{Limit: 10, Now: now}); err != nil || len(feed.Items) > 0 {
			rt.Fatalf("the replicated state has %d items of a sharded collection, %v", len(feed.Items), err)
		}
	})
}

// A collection is sharded or replicated for good, and can be sharded only once there are shards.
func TestDeclare_KeepsWhereTheItemsAre(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	defer g.close()
	schema := entity.Schema{HalfLife: time.Hour, Types: []entity.SignalType{{Name: "view", Milli: 1000}}}
	refused := func(o command.Outcome) string {
		if len(o.Refused) == 0 {
			return ""
		}
		return o.Refused[0].Code
	}
	if code := refused(g.write(command.Collection{Name: "parts", Schema: schema, Sharded: true})); code != command.CodeBadRequest {
		t.Errorf("a sharded collection without shards: %q", code)
	}
	g.place(4)
	if out := g.write(command.Collection{Name: "parts", Schema: schema, Sharded: true}); !out.Created {
		t.Errorf("a sharded collection: %+v", out)
	}
	if code := refused(g.write(command.Collection{Name: "films", Schema: films().Schema, Sharded: true})); code != command.CodeSchemaInUse {
		t.Errorf("a replicated collection becomes sharded: %q", code)
	}
	g.write(command.Collection{Name: "parts", Schema: schema}) // says nothing about it
	if c := g.m.collections["parts"]; !c.Sharded {
		t.Error("a sharded collection became replicated")
	}
	// A placement that was made from an older one is refused.
	run := &Run{Entries: []*pb.Entry{g.next(command.EncodePlacement(shard.New(4, []ident.MemberID{1}, 1).Encode()))}}
	if err := g.m.Apply([]*Run{run}); err != nil || run.Placed || !slices.Equal(run.RostersRefused, []uint64{run.Entries[0].GetIndex()}) {
		t.Errorf("a second first placement: %v, placed %t, refused %v", err, run.Placed, run.RostersRefused)
	}
}

// A copy stores the interactions since the log has the feature and personal feeds were last switched on, for two generations:
// in any batches, and however far the replicated state is ahead of it.
func TestCopy_StoresInteractionsAtAnyPace(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		g := newGroup(t)
		defer g.close()
		p := g.place(1)
		schema := entity.DefaultCollection().Schema
		var log []*pb.Entry
		var schemas []Schemas // after each entry
		add := func(data []byte) {
			log = append(log, g.next(data))
			err := g.m.Apply([]*Run{{Entries: log[len(log)-1:]}})
			view := g.store.NewView()
			defer view.Close()
			all, failed := LoadSchemas(view)
			if err != nil || failed != nil {
				rt.Fatal(err, failed)
			}
			schemas = append(schemas, all)
		}
		var generation int64
		write := func(records ...command.Record) {
			at := now + generation*entity.GenerationHalfLives*schema.HalfLife.Milliseconds()
			add(command.EncodeWrites(ident.MakeStamp(at)+ident.Stamp(len(log)), [][]byte{command.EncodeWrite(command.Write{Records: records})}))
		}
		write(command.Collection{Name: "parts", Schema: schema, Sharded: true})
		seen, items := map[string]int64{}, 0 // the generation in which the user saw each item
		before := rapid.IntRange(0, 3).Draw(rt, "steps before the feature")
		for i, step := range rapid.SliceOfN(rapid.IntRange(0, 9), 3, 20).Draw(rt, "steps") {
			if i == before {
				add(command.EncodeFeature(ident.CapInteractions))
			}
			switch step {
			case 6:
				write(command.DeleteUser{Collection: "parts", User: "u"})
				clear(seen)
			case 7:
				generation++
			case 8, 9:
				schema.NoInteractions = !schema.NoInteractions
				write(command.Collection{Name: "parts", Schema: schema})
				clear(seen)
			default:
				id := fmt.Sprint(i)
				write(command.Item{Collection: "parts", ID: id, Attrs: []byte(`{}`)}, command.Signal{Collection: "parts", Item: id, Type: "view", User: "u", Milli: 1000})
				if items++; i >= before && !schema.NoInteractions {
					seen[id] = generation
					maps.DeleteFunc(seen, func(_ string, at int64) bool { return at < generation-1 })
				}
			}
		}
		x := newPartial(rt, p.Shards[0].First)
		defer x.store.Close()
		for from := 0; from < len(log); {
			last := rapid.IntRange(from, len(log)-1).Draw(rt, "last")
			ahead := schemas[rapid.IntRange(last, len(log)-1).Draw(rt, "ahead")] // it can fall: copies move between members
			var effects []Effect
			for ; from <= last; from++ {
				if err := Effects(log[from], nil, ahead, func(_ int, e Effect) { effects = append(effects, e) }); err != nil {
					rt.Fatal(err)
				}
			}
			err := x.copy.Apply(effects, ahead, ident.EntryID{Term: log[last].GetTerm(), Index: log[last].GetIndex()})
			if err == nil && rapid.Bool().Draw(rt, "restart") {
				x.copy, err = NewCopy(x.store)
			}
			if err != nil {
				rt.Fatal(err)
			}
		}
		view := x.store.NewView()
		defer view.Close()
		feed, err := query.FeedOf(view, *schemas[len(log)-1]["parts"], query.FeedRequest{Limit: 100, User: "u", Unseen: true})
		if err != nil || len(feed.Items) != items-len(seen) || slices.ContainsFunc(feed.Items, func(r query.Ranked) bool { _, ok := seen[r.ID]; return ok }) {
			rt.Fatalf("feed %+v, %v; want %d items without %v", feed.Items, err, items, seen)
		}
		if err := Scrub(view, nil); err != nil {
			rt.Fatal(err)
		}
	})
}
