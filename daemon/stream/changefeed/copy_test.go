package changefeed_test

import (
	"bytes"
	"context"
	"encoding/json"
	"reflect"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/record"
	"github.com/tidaldb/tidal/daemon/stream/change"
	"github.com/tidaldb/tidal/daemon/stream/changefeed"
)

// data returns the rows of a snapshot of r, without their positions.
func (r *replica) data(t rapid.TB) (rows []api.Change) {
	reader, err := r.source().Open(context.Background(), changefeed.Query{After: api.AfterSnapshot, Limit: 10_000})
	if err != nil {
		t.Fatal(err)
	}
	lines, err := reader.Next(context.Background()) // all of them: there are few
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range lines {
		if c.Kind == api.KindSnapshot || c.AsOf == 0 {
			continue
		}
		row := c.Change
		row.ID, row.AsOf = "", 0
		rows = append(rows, row)
	}
	// The first embedding fixes the dimension. A copy does not receive it if it was deleted while the snapshot was read.
	for i, row := range rows {
		if row.Schema != nil && !slices.ContainsFunc(rows, func(c api.Change) bool { return c.Kind == api.KindEmbedding && c.Collection == row.Collection }) {
			schema := *row.Schema
			schema.Dimension = 0
			rows[i].Schema = &schema
		}
	}
	return rows
}

// tick is the precision of a score, as a time, with the half-life of the default collection.
const tick = 10 * time.Second

// same reports whether two clusters have the same data.
func same(a, b []api.Change) bool {
	return slices.EqualFunc(a, b, func(a, b api.Change) bool {
		for name, total := range a.Totals {
			if other := b.Totals[name]; other.At != nil && other.At.Sub(*total.At).Abs() <= tick {
				total.At = other.At
				a.Totals[name] = total
			}
		}
		return reflect.DeepEqual(a, b)
	})
}

func asJSON(rows []api.Change) (lines []byte) {
	for _, c := range rows {
		b, _ := json.Marshal(c) // for a message
		lines = append(append(lines, b...), '\n')
	}
	return lines
}

// The lines of a feed make the same data in another cluster, whatever is written while the snapshot is read.
func TestSnapshot_CopiesACluster(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		r, other := newReplica(t), newReplica(t)
		defer r.store.Close()
		defer other.store.Close()
		write := func(most int) {
			for range rapid.IntRange(0, most).Draw(rt, "entries") {
				r.write(rapid.SliceOfN(rapid.Custom(drawWrite), 1, 3).Draw(rt, "writes")...)
				if rapid.IntRange(0, 3).Draw(rt, "schema") == 0 { // a new signal or collection, and an item that uses it
					c := command.Collection{Name: rapid.SampledFrom([]string{"default", "other"}).Draw(rt, "collection"), Schema: entity.DefaultCollection().Schema}
					c.Schema.Types = append(c.Schema.Types, entity.SignalType{Name: "like", Milli: 2000})
					r.write(command.Write{Records: []command.Record{c, command.Signal{Collection: c.Name, Item: "a", Type: "like", Milli: 1000}}},
						command.Write{Records: []command.Record{command.Item{Collection: c.Name, ID: "d", Attrs: []byte("{}")}}})
				}
			}
		}
		write(8)
		var d record.Decoder
		for after, copied := api.AfterSnapshot, false; !copied; {
			reader, err := r.source().Open(t.Context(), changefeed.Query{After: after, Limit: rapid.IntRange(1, 4).Draw(rt, "limit")})
			if err != nil {
				rt.Fatalf("open after %s: %v", after, err)
			}
			lines, err := reader.Next(t.Context())
			if err != nil {
				rt.Fatalf("read after %s: %v", after, err)
			}
			d.Out.Reset()
			for _, c := range lines {
				if err := d.Change(bytes.TrimSpace(c.Text)); err != nil {
					rt.Fatalf("%s: %v", c.Text, err)
				}
			}
			if d.Out.Count() > 0 {
				w, err := command.DecodeWrite(slices.Clone(d.Out.Bytes()))
				if err != nil {
					rt.Fatal(err)
				}
				other.write(w)
			}
			copied = len(lines) == 1 && after == lines[0].ID
			if after = lines[len(lines)-1].ID; slices.ContainsFunc(lines, func(c *change.Line) bool { return c.AsOf > 0 }) {
				write(2)
			}
		}
		if have, want := other.data(rt), r.data(rt); !same(have, want) {
			rt.Fatalf("copied\n%s\nwant\n%s", asJSON(have), asJSON(want))
		}
	})
}
