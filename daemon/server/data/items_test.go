package data

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/replication/replica"
	"github.com/tidaldb/tidal/daemon/stream/change"
	"github.com/tidaldb/tidal/testenv"
)

// A page may contain unselected items, which here are most of them. The list is still complete, and each request reads a bounded part.
func TestListItems_SelectsAmongUnselectedShards(t *testing.T) {
	t.Parallel()
	var shards [3][]change.Pair
	var want []string
	for i := range 900 {
		id, item := fmt.Sprintf("i%03d", i), entity.Item{Attrs: fmt.Appendf(nil, `{"n":%d}`, i%250)}
		n := min(i%7, 2) // the last shard has most items, so the others get ahead of it
		shards[n] = append(shards[n], change.Pair{Key: entity.AppendItemKey(nil, 1, id), Value: item.Append(nil)})
		if i%250 == 8 {
			want = append(want, id)
		}
	}
	for _, selection := range []Selection{{Filter: filter.Filter{{Attribute: "n", Values: []string{"8"}}}}, {IDs: append(slices.Clone(want), "z")}} {
		var got []string
		for req := (ListRequest{Selection: selection, Limit: 3}); ; {
			rounds := 0
			page, err := listItems(nil, 1, req, func(keys change.Range, limit int) (pages []change.Page, _ error) {
				rounds++
				for _, pairs := range shards {
					rest := slices.DeleteFunc(slices.Clone(pairs), func(p change.Pair) bool { return string(p.Key) < string(keys.Lower) })
					pages = append(pages, change.Page{Pairs: rest[:min(limit, len(rest))], More: limit < len(rest)})
				}
				return pages, nil
			})
			if err != nil || rounds > listRounds {
				t.Fatalf("%d rounds, %v", rounds, err)
			}
			for _, item := range page.Items {
				got = append(got, item.ID)
			}
			req.Page.Next = page.Next
			if page.Next == "" {
				break
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%+v selects %q, want %q", selection, got, want)
		}
	}
}

// acceptingReplica queues every write.
type acceptingReplica struct{ Replica }

func (acceptingReplica) Begin([]byte, consensus.Ack) (func(context.Context) (replica.Result, error), error) {
	return nil, nil
}

func TestWatches_NoteTheWritesOfTheirItems(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		record           command.Record
		item, collection bool // whether the watch of the item a, and that of its collection, sees a write
	}{
		{command.Item{Collection: "c", ID: "a"}, true, true},
		{command.Keyed{Record: command.Delete{Collection: "c", ID: "a"}}, true, true},
		{command.Item{Collection: "c", ID: "b"}, false, true},
		{command.Item{Collection: "other", ID: "a"}, false, false},
		{command.Signal{Collection: "c", Item: "a"}, false, false},
		{command.DeleteUser{Collection: "c", User: "a"}, false, false},
	} {
		var ws watches
		item, collection := ws.add(watched{"c", "a"}), ws.add(watched{collection: "c"})
		write := command.EncodeWrite(command.Write{Records: []command.Record{command.Signal{Item: "x"}, tc.record}})
		if _, err := ws.begin(acceptingReplica{}, write, consensus.AckQuorum); err != nil {
			t.Fatal(err)
		}
		saw := func(w *watch) bool { return w.all || len(w.written) > 0 }
		if saw(item) != tc.item || saw(collection) != tc.collection {
			t.Errorf("%+v: seen for the item %t, for the collection %t", tc.record, saw(item), saw(collection))
		}
		ws.remove(item)
		if ws.remove(collection); len(ws.active) != 0 {
			t.Errorf("%d watches are left", len(ws.active))
		}
	}
}

// A scan would end its round before the last of these items. The index finds them, whether they are indexed or pending.
func TestSelection_SkipsToFewMatches(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	x := newTwins(t, 1)
	defer x.close()
	x.entry(command.EncodeFeature(ident.CapFinding))
	x.entry(command.EncodeFeature(ident.CapChanges))
	write := func(records ...command.Record) {
		stamp := ident.MakeStamp(noon) + ident.Stamp(x.next)
		x.entry(command.EncodeWrites(stamp, [][]byte{command.EncodeWrite(command.Write{Records: records})}))
	}
	item := func(n int, vendor string) command.Record {
		return command.Item{Collection: "whole", ID: fmt.Sprintf("i%05d", n), Attrs: fmt.Appendf(nil, `{"vendor":%q}`, vendor)}
	}

	write(command.Collection{Name: "whole", Schema: entity.Schema{HalfLife: time.Hour, Types: []entity.SignalType{{Name: "view", Milli: 1000}}}})
	const items = roundItems + 500
	var all []command.Record
	for n := range items {
		all = append(all, item(n, "stays"))
	}
	for records := range slices.Chunk(all, 500) {
		write(records...)
	}
	write(item(3, "gone"), item(4, "gone"), item(items-1, "gone"))
	x.index()
	write(item(4, "stays"), item(items-2, "gone"), item(items, "gone"))

	view, _, done := x.views()
	defer done()
	c, err := query.Collection(view, "whole")
	if err != nil {
		t.Fatal(err)
	}
	var keys change.Range
	keys.Lower, keys.Upper = entity.DataItem.Bounds(c.ID)
	page, err := Selection{Filter: filter.Filter{{Attribute: "vendor", Values: []string{"gone"}}}}.read(view, c, keys, 100, listBytes)
	if err != nil {
		t.Fatal(err)
	}

	var got []string
	for _, pair := range page.Pairs {
		_, _, id, _ := entity.ParseDataKey(pair.Key)
		got = append(got, id)
	}
	if want := []string{"i00003", "i08690", "i08691", "i08692"}; !slices.Equal(got, want) || page.More {
		t.Errorf("one round returns %q, and more: %t; want %q and no more", got, page.More, want)
	}
}
