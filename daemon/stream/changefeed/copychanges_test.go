package changefeed_test

import (
	"bytes"
	"context"
	"slices"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/record"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/stream/change"
	"github.com/tidaldb/tidal/daemon/stream/changefeed"
	"github.com/tidaldb/tidal/testenv"
)

// copier sends the lines of a feed to another replica, as one request to /ingest does.
type copier struct {
	from, to *replica
	decoder  record.Decoder
	after    string
}

func newCopier(t *testing.T) *copier {
	c := &copier{from: newReplica(t), to: newReplica(t), after: api.AfterSnapshot}
	c.decoder.MayDeleteCollections = true
	for _, r := range []*replica{c.from, c.to} {
		e := &pb.Entry{Term: new(uint64(2)), Index: new(uint64(2)), Data: command.EncodeFeature(ident.Supported)}
		r.log = append(r.log, e)
		if err := r.machine.Apply([]*apply.Run{{Entries: []*pb.Entry{e}}}); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

func (c *copier) close() {
	_ = c.from.store.Close()
	_ = c.to.store.Close()
}

// write applies each record to the source in an entry of its own.
func (c *copier) write(records ...command.Record) {
	for _, r := range records {
		c.from.write(command.Write{Records: []command.Record{r}})
	}
}

// page copies up to limit lines. It reports whether some were rows of the snapshot, and whether the log has ended.
func (c *copier) page(t rapid.TB, limit int) (rows, done bool) {
	reader, err := c.from.source().Open(context.Background(), changefeed.Query{After: c.after, Limit: limit, Filter: change.Filter{Interactions: true}})
	if err != nil {
		t.Fatalf("open after %s: %v", c.after, err)
	}
	defer reader.Close()
	lines, err := reader.Next(context.Background())
	if err != nil {
		t.Fatalf("read after %s: %v", c.after, err)
	}
	for _, line := range lines {
		t.Logf("%s", bytes.TrimSpace(line.Text))
		c.decoder.Out.Reset()
		if err := c.decoder.Change(bytes.TrimSpace(line.Text)); err != nil {
			t.Fatalf("%s: %v", line.Text, err)
		}
		if c.decoder.Out.Count() > 0 {
			w, err := command.DecodeWrite(slices.Clone(c.decoder.Out.Bytes()))
			if err != nil {
				t.Fatal(err)
			}
			c.to.write(w)
		}
	}
	done = len(lines) == 1 && c.after == lines[0].ID
	c.after = lines[len(lines)-1].ID
	return slices.ContainsFunc(lines, func(l *change.Line) bool { return l.AsOf > 0 }), done
}

// compare fails unless both replicas have the same data. Scores count only if exact is set.
func (c *copier) compare(t rapid.TB, exact bool) {
	have, want := c.to.data(t), c.from.data(t)
	for _, rows := range [][]api.Change{have, want} {
		slices.SortStableFunc(rows, func(a, b api.Change) int { // the replicas may have created the collections in different orders
			return slices.Compare([]string{a.Kind, a.Collection}, []string{b.Kind, b.Collection})
		})
		for i := 0; i < len(rows) && !exact; i++ {
			for name, total := range rows[i].Totals {
				total.At = nil
				rows[i].Totals[name] = total
			}
		}
	}
	if !same(have, want) {
		t.Fatalf("copied\n%s\nwant\n%s", asJSON(have), asJSON(want))
	}
	if have, want := c.to.interactions(t), c.from.interactions(t); !slices.Equal(have, want) {
		t.Fatalf("copied the interactions %q, want %q", have, want)
	}
}

// interactions returns which user has interacted with which item.
func (r *replica) interactions(t rapid.TB) (all []string) {
	reader, err := r.source().Open(context.Background(), changefeed.Query{After: api.AfterSnapshot, Limit: 10_000, Filter: change.Filter{Interactions: true}})
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	lines, err := reader.Next(context.Background()) // all of them: there are few
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range lines {
		if c.Kind == api.KindInteraction {
			all = append(all, c.Collection+"/"+c.Item+" by "+c.UserHash)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func withLikes(name string, halfLife time.Duration, milli uint64) command.Collection {
	c := command.Collection{Name: name, Schema: entity.DefaultCollection().Schema}
	c.Schema.HalfLife = halfLife
	c.Schema.Types = append(c.Schema.Types, entity.SignalType{Name: "like", Milli: milli})
	return c
}

// A schema that is sent again is newer than the place that the snapshot has reached. The items before that place that had no
// totals may have got some since.
func TestSnapshot_KeepsTheFirstSignalOfAnItemThatItHasPassed(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for limit := 1; limit <= 6; limit++ {
		for before := 1; before <= 6; before++ {
			c := newCopier(t)
			c.write(command.Item{ID: "a", Attrs: []byte("{}")}, command.Item{ID: "b", Attrs: []byte("{}")},
				command.Signal{Item: "b", Type: "view", Milli: 1000}, command.Signal{Item: "c", Type: "view", Milli: 1000})
			for pages, done := 1, false; !done; pages++ {
				_, done = c.page(t, limit)
				if pages == before && !done {
					c.write(withLikes("default", 168*time.Hour, 2000), command.Signal{Item: "a", Type: "like", Milli: 1000})
				}
			}
			c.compare(t, true)
			c.close()
		}
	}
}

// The copy repeats the interaction of a signal that the snapshot contains, and so has to repeat the deletion of its item too.
func TestSnapshot_ForgetsInteractionsWithDeletedItems(t *testing.T) {
	t.Parallel()
	c := newCopier(t)
	defer c.close()
	c.write(command.Item{ID: "a", Attrs: []byte("{}")}, command.Item{ID: "y", Attrs: []byte("{}")}, command.Signal{Item: "a", Type: "view", User: "u", Milli: 1000})
	c.page(t, 1)
	c.write(command.Signal{Item: "y", Type: "view", User: "v", Milli: 1000}, command.Delete{ID: "y"})
	for done := false; !done; {
		_, done = c.page(t, 100)
	}
	c.compare(t, true)
}

// A copy has the data of its source, although collections are made, changed and deleted while the snapshot is read.
func TestSnapshot_CopiesChangingCollections(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		c := newCopier(t)
		defer c.close()
		exact := true
		write := func(most int) {
			for range rapid.IntRange(0, most).Draw(rt, "entries") {
				r := drawChange(rt)
				if _, ok := r.(command.Amend); ok && c.after != api.AfterSnapshot {
					exact = false // the copy takes the new weights at another place among the signals
				}
				c.write(r)
			}
		}
		c.write(withLikes("other", 168*time.Hour, 2000))
		// With an interaction that stays, the copy takes over the salt and has the same hashes of users.
		c.write(withLikes("kept", 168*time.Hour, 2000), command.Signal{Collection: "kept", Item: "a", Type: "view", User: "u", Milli: 1000})
		write(20)
		for rows, done := false, false; !done; {
			rows, done = c.page(rt, rapid.IntRange(1, 3).Draw(rt, "limit"))
			if rows {
				write(5)
			}
		}
		c.compare(rt, exact)
	})
}

func drawChange(t *rapid.T) command.Record {
	in := rapid.SampledFrom([]string{"default", "other"}).Draw(t, "collection")
	id := rapid.SampledFrom([]string{"a", "b", "c"}).Draw(t, "id")
	user := rapid.SampledFrom([]string{"u", "v"}).Draw(t, "user")
	switch kinds := []string{"item", "view", "like", "item", "view", "delete", "declare", "embed", "hide", "reweigh", "forget", "drop"}; rapid.SampledFrom(kinds).Draw(t, "kind") {
	case "item":
		return command.Item{Collection: in, ID: id, Attrs: []byte(rapid.SampledFrom([]string{`{}`, `{"v":1}`}).Draw(t, "attrs"))}
	case "view":
		return command.Signal{Collection: in, Item: id, Type: "view", User: user, Milli: 1000}
	case "like":
		return command.Signal{Collection: in, Item: id, Type: "like", Milli: 1000}
	case "delete":
		return command.Delete{Collection: in, ID: id}
	case "declare":
		return withLikes(in, 168*time.Hour, 2000)
	case "embed":
		return command.Embedding{Collection: in, Item: id, Vector: []byte{0, 0, 128, byte(rapid.IntRange(63, 64).Draw(t, "v"))}}
	case "hide":
		return command.HardNeg{Collection: in, Item: id, User: user, Hide: rapid.Bool().Draw(t, "hide")}
	case "reweigh":
		halfLife := rapid.SampledFrom([]time.Duration{24 * time.Hour, 168 * time.Hour}).Draw(t, "half-life")
		return command.Amend{Collection: withLikes(in, halfLife, rapid.SampledFrom([]uint64{2000, 3000}).Draw(t, "weight")), Reweigh: true}
	case "forget":
		return command.DeleteUser{Collection: in, User: user}
	}
	return command.DeleteCollection{Name: in}
}
