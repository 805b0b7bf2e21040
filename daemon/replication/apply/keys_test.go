package apply

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// newCurrentGroup returns a group whose log uses every capability.
func newCurrentGroup(t testing.TB) *group {
	g := newGroup(t)
	g.activate(t, ident.Supported)
	return g
}

// send applies an entry of one write with the given stamp.
func (g *group) send(at ident.Stamp, w command.Write) command.Outcome {
	g.t.Helper()
	run := &Run{Entries: []*pb.Entry{g.next(payloadAt(at, w))}}
	if err := g.m.Apply([]*Run{run}); err != nil {
		g.t.Fatalf("apply: %v", err)
	}
	return run.Outcomes[0][0]
}

func (g *group) viewsOf(collection, item string) uint64 {
	g.t.Helper()
	record, ok, err := g.store.Get(entity.AppendRowKey(nil, g.m.collections[collection].ID, item))
	var row entity.Row
	if ok {
		err = row.Decode(record)
	}
	if err != nil {
		g.t.Fatal(err)
	}
	if len(row.Totals) == 0 {
		return 0
	}
	return row.Totals[0].Count
}

func declaration(name string) command.Record {
	return command.Collection{Name: name, Schema: entity.DefaultCollection().Schema}
}

// keyedViews returns a write that views an item in each collection, with the id of the item as its key.
func keyedViews(item string, collections ...string) command.Write {
	w := command.Write{Key: &command.Key{Hash: command.HashKey("", item), Body: command.HashKey(item, fmt.Sprint(collections))}}
	for _, name := range collections {
		signal := view(item)
		signal.Collection = name
		w.Records = append(w.Records, signal)
	}
	return w
}

// usedKey returns the record with which a restore brings back the receipt of w.
func usedKey(collection string, w command.Write, firstUsed ident.Stamp) command.Record {
	receipt := entity.Receipt{Body: w.Key.Body, FirstUsed: firstUsed.Millis()}
	return command.Carried{Collection: collection, Fact: command.UsedKey{Period: entity.PeriodOf(firstUsed), Hash: w.Key.Hash, Receipt: receipt}}
}

func TestKeys_HaveNoLimitOnceTheLogAllowsIt(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	defer g.close()
	g.m.MaxKeys = 1
	g.send(stamp, keyedViews("a", "films"))
	if out := g.send(stamp, keyedViews("b", "films")); out.Denied == nil || out.Denied.Code != command.CodeTooManyKeys {
		t.Fatalf("beside earlier releases, a key above the limit gives %+v", out)
	}

	g.activate(t, ident.CapApplied)
	for _, item := range []string{"a", "b", "c", "b"} {
		if out := g.send(stamp, keyedViews(item, "films")); out.Denied != nil || g.viewsOf("films", item) != 1 {
			t.Errorf("%s is denied with %+v and has %d views, want one", item, out.Denied, g.viewsOf("films", item))
		}
	}
}

// However collections are deleted, created and restored, sending all events again leaves each of them once in each collection.
func TestKeys_CatchingUpCountsEachEventOnce(t *testing.T) {
	t.Parallel()
	names := []string{"films", "books"}
	events := map[string][]string{"e0": {"films"}, "e1": {"films"}, "e2": {"books"}, "e3": names, "e4": {"books", "films"}}
	items := slices.Sorted(maps.Keys(events))
	rapid.Check(t, func(rt *rapid.T) {
		g, batched := newGroup(t), newGroup(t)
		defer g.close()
		defer batched.close()
		var log []*pb.Entry
		apply := func(data []byte) {
			log = append(log, g.next(data))
			if err := g.m.Apply([]*Run{{Entries: log[len(log)-1:]}}); err != nil {
				rt.Fatal(err)
			}
		}
		at := stamp
		write := func(records ...command.Record) { apply(payloadAt(at, command.Write{Records: records})) }
		send := func(item string) {
			if w := keyedViews(item, events[item]...); item == "e1" {
				write(command.Keyed{Key: *w.Key, Record: w.Records[0]})
			} else {
				apply(payloadAt(at, w))
			}
		}

		write(declaration("books"))
		for _, item := range rapid.SliceOfN(rapid.SampledFrom(items), 0, 2).Draw(rt, "before the upgrade") {
			send(item)
		}
		apply(command.EncodeFeature(ident.Supported))

		backups := map[string][]command.Record{}
		for range rapid.IntRange(1, 30).Draw(rt, "steps") {
			name := rapid.SampledFrom(names).Draw(rt, "collection")
			switch rapid.SampledFrom([]string{"send", "send", "send", "delete", "create", "save", "restore", "restart", "wait"}).Draw(rt, "step") {
			case "send":
				send(rapid.SampledFrom(items).Draw(rt, "event"))
			case "delete":
				write(command.DeleteCollection{Name: name})
			case "create":
				write(declaration(name))
			case "save":
				backups[name] = nil
				for _, item := range items {
					if g.m.collections[name] != nil && g.viewsOf(name, item) > 0 {
						backups[name] = append(backups[name], keyedViews(item, name).Records[0], usedKey(name, keyedViews(item, events[item]...), stamp))
					}
				}
			case "restore":
				write(command.DeleteCollection{Name: name}, declaration(name))
				write(backups[name]...)
			case "restart":
				g.close()
				g.open()
			case "wait":
				at = ident.MakeStamp(now + entity.KeyPeriod.Milliseconds())
			}
		}

		write(declaration("films"), declaration("books"))
		for _, item := range items {
			send(item)
			for _, name := range events[item] {
				if got := g.viewsOf(name, item); got != 1 {
					rt.Fatalf("%s counts %d times in %s", item, got, name)
				}
			}
		}
		if err := errors.Join(batched.m.Apply([]*Run{{Entries: log}}), g.scrub(), batched.scrub()); err != nil {
			rt.Fatal(err)
		}
		if !g.store.Position().Digest.Equal(batched.store.Position().Digest) {
			rt.Fatal("the state depends on how entries are batched")
		}
	})
}

func TestKeys_AreComparedByCollection(t *testing.T) {
	t.Parallel()
	renamed := command.Carried{Collection: "books", Fact: command.Origin("films")}
	withoutBody := keyedViews("a")
	withoutBody.Key.Body = [16]byte{}
	dayBefore := ident.MakeStamp(now - entity.KeyLifetime.Milliseconds())
	for _, tc := range []struct {
		name     string
		first    string // the collection of the first use; the second one writes to books
		between  []command.Record
		views    uint64
		mismatch bool
	}{
		{name: "another collection", first: "films", mismatch: true},
		{name: "the first collection is gone", first: "films", between: []command.Record{command.DeleteCollection{Name: "films"}}, views: 1},
		{name: "renamed, and not in the backup", first: "films", between: []command.Record{renamed}, views: 1},
		{name: "renamed, and in the backup", first: "films", between: []command.Record{renamed, usedKey("books", withoutBody, stamp)}},
		{name: "expired in the backup", first: "films", between: []command.Record{renamed, usedKey("books", withoutBody, dayBefore)}, views: 1},
		{name: "a fence of the Go client", first: "none", between: []command.Record{renamed}, mismatch: true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			g := newCurrentGroup(t)
			defer g.close()
			g.write(declaration("books"))
			g.send(stamp, keyedViews("a", tc.first))
			g.write(tc.between...)
			for range 2 {
				out := g.send(stamp, keyedViews("a", "books"))
				if got := g.viewsOf("books", "a"); got != tc.views || (out.Denied != nil) != tc.mismatch {
					t.Errorf("%d views, denied with %+v; want %d, and a mismatch: %t", got, out.Denied, tc.views, tc.mismatch)
				}
			}
		})
	}
}

func TestKeys_CoverACollectionThatTheirWriteCreates(t *testing.T) {
	t.Parallel()
	g := newCurrentGroup(t)
	defer g.close()
	w := keyedViews("a", "books")
	w.Records = slices.Insert(w.Records, 0, declaration("books"))
	g.send(stamp, w)
	g.send(stamp, w)
	if got := g.viewsOf("books", "a"); got != 1 {
		t.Errorf("the repeated write counts %d times", got)
	}
}
