package apply

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/stream/change"
	"github.com/tidaldb/tidal/testenv"
)

// positionIn returns the position after the first lines of a version of a file.
func positionIn(version string, lines uint64) entity.SourcePosition {
	if lines == 0 {
		return entity.SourcePosition{}
	}
	return entity.SourcePosition{Lines: lines, Mark: fmt.Sprint(version, lines)}
}

// partOfFile returns the write of the lines after from, up to to. Every 5th line is malformed, every 7th is empty, and every 3rd has
// an unknown signal. It also returns the items of the lines that count, and the numbers of the refused lines.
func partOfFile(collection, source, version string, from, to uint64) (w command.Write, items []string, refused []uint64) {
	p := command.Part{Collection: collection, Source: source, From: positionIn(version, from), To: positionIn(version, to)}
	w.Records = []command.Record{nil}
	for line := from + 1; line <= to; line++ {
		s := command.Signal{Collection: collection, Item: fmt.Sprint(source, "-", line), Type: "view", Milli: 1000}
		switch {
		case line%5 == 0:
			p.Omitted, refused = append(p.Omitted, entity.LineRefusal{Line: line, Code: command.CodeBadRequest}), append(refused, line)
		case line%7 == 0:
			p.Omitted = append(p.Omitted, entity.LineRefusal{Line: line})
		case line%3 == 0:
			s.Type = "sneeze"
			w.Records, refused = append(w.Records, s), append(refused, line)
		default:
			w.Records, items = append(w.Records, s), append(items, s.Item)
		}
	}
	w.Records[0] = p
	return w, items, refused
}

func (g *group) storedSource(collection, name string) (s entity.Source) {
	g.t.Helper()
	record, ok, err := g.store.Get(entity.SourceKey(g.m.collections[collection].ID, name))
	if err == nil && ok {
		s, err = entity.DecodeSource(record)
	}
	if err != nil {
		g.t.Fatal(err)
	}
	return s
}

// Parts that are repeated, overlap, leave gaps or belong to another file count each line once: in the state, in change feeds and
// in the copies of shards, however the log is divided into batches.
func TestParts_CountEachLineOnce(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	type model struct {
		at      entity.SourcePosition
		refused []uint64
	}
	for seed := range uint64(30) {
		r := rand.New(rand.NewPCG(seed, 0))
		batched, single := newGroup(t), newGroup(t)
		for _, g := range []*group{batched, single} {
			g.place(2)
			g.write(command.Collection{Name: "clips", Schema: entity.DefaultCollection().Schema, Sharded: true})
		}
		var (
			entries           []*pb.Entry
			denied            [][]bool
			changes, inShards []string
			first             = single.store.Position().Applied.Index + 1
			sources           = map[[2]string]model{}
		)
		for index := first; index < first+40; index++ {
			var writes []command.Write
			var void []bool
			for range 1 + r.IntN(3) {
				key := [2]string{[]string{"films", "clips"}[r.IntN(2)], []string{"a", "b"}[r.IntN(2)]}
				m, version := sources[key], []string{"x", "x", "x", "y"}[r.IntN(4)]
				from := []uint64{m.at.Lines, m.at.Lines, r.Uint64N(m.at.Lines + 3)}[r.IntN(3)]
				to := from + 1 + r.Uint64N(9)
				w, items, refused := partOfFile(key[0], key[1], version, from, to)
				continues := m.at == positionIn(version, from)
				writes, void = append(writes, w), append(void, !continues)
				if !continues {
					continue
				}
				sources[key] = model{positionIn(version, to), append(m.refused, refused...)}
				changes = append(changes, items...)
				if key[0] == "clips" {
					inShards = append(inShards, items...)
				}
			}
			entries, denied = append(entries, entry(index, payload(writes...))), append(denied, void)
		}

		for i, e := range entries {
			run := &Run{Entries: []*pb.Entry{e}}
			if err := single.m.Apply([]*Run{run}); err != nil {
				t.Fatal(err)
			}
			for j, out := range run.Outcomes[0] {
				if (out.Denied != nil) != denied[i][j] || out.Denied != nil && out.Denied.Code != command.CodeSourceMoved {
					t.Fatalf("seed %d, entry %d, write %d: denied %v, want %t", seed, i, j, out.Denied, denied[i][j])
				}
			}
		}
		for rest := entries; len(rest) > 0; {
			n := min(1+r.IntN(12), len(rest))
			if err := batched.m.Apply([]*Run{{Entries: rest[:n]}}); err != nil {
				t.Fatal(err)
			}
			rest = rest[n:]
		}
		if dump(t, batched.store) != dump(t, single.store) {
			t.Fatalf("seed %d: the state depends on the batches", seed)
		}

		for key, m := range sources {
			s := batched.storedSource(key[0], key[1])
			var refused []uint64
			for _, f := range s.Latest {
				refused = append(refused, f.Line)
			}
			if s.SourcePosition != m.at || s.Refused != uint64(len(m.refused)) || !slices.Equal(refused, m.refused) {
				t.Errorf("seed %d: source %v is %+v, want %+v", seed, key, s, m)
			}
			if key[0] == "films" {
				_, items, _ := partOfFile(key[0], key[1], "x", 0, m.at.Lines)
				batched.wantOneViewEach("films", items)
			}
		}
		feed, effects := batched.downstream(entries)
		if !slices.Equal(feed, changes) || !slices.Equal(effects, inShards) {
			t.Errorf("seed %d: the feed has %v, want %v; the shards get %v, want %v", seed, feed, changes, effects, inShards)
		}
		batched.close()
		single.close()
	}
}

func (g *group) wantOneViewEach(collection string, items []string) {
	g.t.Helper()
	for _, id := range items {
		var row entity.Row
		record, _, err := g.store.Get(entity.AppendRowKey(nil, g.m.collections[collection].ID, id))
		if err == nil {
			err = row.Decode(record)
		}
		if err != nil || len(row.Totals) != 1 || row.Totals[0].Count != 1 {
			g.t.Errorf("item %s has the totals %+v, %v; want one view", id, row.Totals, err)
		}
	}
}

// downstream checks the digest, and returns the items of the changes that a change feed and the copies of shards get from entries.
func (g *group) downstream(entries []*pb.Entry) (feed, effects []string) {
	g.t.Helper()
	view := g.store.NewView()
	defer func() { _ = view.Close() }()
	if err := Scrub(view, nil); err != nil {
		g.t.Error(err)
	}
	voids, err := Voids(view, 0, view.Position().Applied.Index+1)
	if err != nil {
		g.t.Fatal(err)
	}
	for _, e := range entries {
		lines, err := change.Append(nil, change.Entry{Entry: e, Void: voids[e.GetIndex()]}, change.Position{})
		if err != nil {
			g.t.Fatal(err)
		}
		for _, l := range lines {
			feed = append(feed, l.Item)
		}
		err = Effects(e, voids[e.GetIndex()], g.m.collections, func(_ int, x Effect) {
			_, item := x.record.Subject()
			effects = append(effects, item)
		})
		if err != nil {
			g.t.Fatal(err)
		}
	}
	return feed, effects
}

func TestSources_AreEvictedAndForgotten(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	defer g.close()
	g.m.MaxSources = 2
	part := func(collection, source string, from uint64) command.Write {
		w, _, _ := partOfFile(collection, source, "x", from, from+1)
		return w
	}
	want := func(what string, lines ...uint64) {
		t.Helper()
		have := []uint64{g.storedSource("films", "a").Lines, g.storedSource("films", "b").Lines, g.storedSource("films", "c").Lines, g.storedSource("default", "a").Lines}
		if !reflect.DeepEqual(have, lines) {
			t.Errorf("%s: the sources are at %v, want %v", what, have, lines)
		}
		g.downstream(nil)
	}
	g.write(part("default", "a", 0).Records...)
	g.write(part("films", "a", 0).Records...)
	g.write(part("films", "b", 0).Records...)
	advance := g.next(payload(part("films", "a", 1)))
	if err := g.m.Apply([]*Run{{Entries: []*pb.Entry{advance, entry(advance.GetIndex()+1, payload(part("films", "c", 0)))}}}); err != nil {
		t.Fatal(err)
	}
	want("a third source in the batch that advances the first", 2, 0, 1, 1)

	if out := g.write(command.SourceForget{Collection: "films", Source: "a", Index: advance.GetIndex() - 1}); len(out.Refused) != 1 {
		t.Errorf("a deletion with an old index came to %+v", out)
	}
	want("a deletion with an old index", 2, 0, 1, 1)
	g.write(command.SourceForget{Collection: "films", Source: "a", Index: advance.GetIndex()}, command.SourceForget{Collection: "films", Source: "c"})
	want("deletions", 0, 0, 0, 1)

	miscounted := part("films", "a", 0)
	if out := g.write(append(miscounted.Records, view("extra"))...); out.Denied == nil {
		t.Errorf("a part with more records than lines came to %+v", out)
	}
	want("a part with more records than lines", 0, 0, 0, 1)
}

// An evicted source would let its lines count twice.
func TestSources_HaveNoLimitOnceTheLogAllowsIt(t *testing.T) {
	t.Parallel()
	g := newCurrentGroup(t)
	defer g.close()
	g.m.MaxSources = 2
	for _, source := range []string{"a", "b", "c"} {
		w, _, _ := partOfFile("films", source, "x", 0, 1)
		g.write(w.Records...)
	}

	again, _, _ := partOfFile("films", "a", "x", 0, 1)
	if out := g.write(again.Records...); out.Denied == nil || out.Denied.Code != command.CodeSourceMoved {
		t.Errorf("repeating the oldest source gives %+v, want it denied", out)
	}
}
