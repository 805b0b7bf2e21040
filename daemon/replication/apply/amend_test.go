package apply

import (
	"math"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/query/querytest"
	"github.com/tidaldb/tidal/daemon/stream/change"
)

// writeAt applies an entry with the given time, and fails if a record is refused.
func (g *group) writeAt(t fataler, ms int64, records ...command.Record) {
	run := &Run{Entries: []*pb.Entry{g.next(payloadAt(ident.MakeStamp(ms), command.Write{Records: records}))}}
	if err := g.m.Apply([]*Run{run}); err != nil || len(run.Outcomes[0][0].Refused) > 0 {
		t.Fatalf("apply: %v, %+v", err, run.Outcomes)
	}
}

// The statement of the manual: at a change, every earlier signal and start keeps the value that it has, and fades with the new half-life
// from then on. A signal that arrives later has the new weight, and the new half-life for its whole age. The same holds for recent signals.
// The totals of a snapshot give the same scores in a collection that has always had the last settings.
func TestAmend_KeepsTheValuesOfEarlierSignals(t *testing.T) {
	t.Parallel()
	halfLives := rapid.SampledFrom([]time.Duration{time.Hour, 7 * time.Hour, 30 * 24 * time.Hour, 3650 * 24 * time.Hour})
	rapid.Check(t, func(rt *rapid.T) {
		g := newManagedGroup(t)
		defer g.close()
		at, schema := int64(now), entity.DefaultCollection().Schema
		schema.NewItemMilli = 5000
		g.writeAt(rt, at, command.Collection{Schema: schema}, doc("a", `{}`), view("a"))
		start, signals, recent := 5.0, 1.0, 1.0
		fade := func(ms int64) float64 { return math.Exp2(-float64(ms) / float64(schema.HalfLife.Milliseconds())) }
		near := func(what string, got, want float64) {
			if math.Abs(got-want) > want*2e-3+1e-15 { // each step rounds to a tick, which is 1e-4 of a recent score
				rt.Fatalf("%s is %g, want %g", what, got, want)
			}
		}
		for range rapid.IntRange(1, 12).Draw(rt, "steps") {
			pause := rapid.Int64Range(0, 4*3600_000).Draw(rt, "pause")
			at += pause
			start, signals, recent = start*fade(pause), signals*fade(pause), recent*fade(entity.RecentSpeed*pause)
			if rapid.Bool().Draw(rt, "change") {
				schema.HalfLife, schema.Types[0].Milli = halfLives.Draw(rt, "half-life"), rapid.Uint64Range(500, 9000).Draw(rt, "weight")
				g.writeAt(rt, at, command.Amend{Collection: command.Collection{Schema: schema}, Reweigh: true})
			} else {
				age, weight := rapid.Int64Range(0, 6*3600_000).Draw(rt, "age"), float64(schema.Types[0].Milli)/1000
				g.writeAt(rt, at, command.Signal{Item: "a", Type: "view", Milli: 1000, At: at - age})
				signals, recent = signals+weight*fade(age), recent+weight*fade(entity.RecentSpeed*age)
			}
			view := g.store.NewView()
			item, _, err := querytest.Item(view, "default", "a", at)
			c, _ := query.Collection(view, "default")
			key := entity.AppendRowKey(nil, c.ID, "a")
			record, _, _ := view.Get(key)
			_ = view.Close()
			var row entity.Row
			if err != nil || row.Decode(record) != nil {
				rt.Fatalf("read the item: %v", err)
			}
			near("the score", item.Score, start+signals)
			near("the start", item.Start, start)
			near("the recent score", c.TrendsAt(at).Trend(row.Recent.Mass, row.Signals()).Recent, recent)
			if latest := c.TrendsAt(row.Recent.Latest).Trend(row.Recent.Mass, row.Signals()); latest.Recent > 4.01*latest.Expected {
				rt.Fatalf("the trend at the latest signal is %+v: the recent score exceeds the score by signals", latest)
			}
			line, _, err := change.Row(key, record, map[entity.CollectionID]entity.Collection{c.ID: c})
			if err != nil {
				rt.Fatal(err)
			}
			other, total := entity.Collection{Schema: schema}, line.Totals["view"]
			near("the copied score", other.Score(other.Mass(0, uint64(total.Weight*1000), total.At.UnixMilli()), at), signals)
		}
	})
}

// The numbers of generations follow from the half-life, and a jump in them would delete all interactions or keep them forever.
func TestAmend_KeepsInteractionsForTheNewHalfLife(t *testing.T) {
	t.Parallel()
	for _, halfLife := range []time.Duration{time.Minute, 365 * 24 * time.Hour} {
		g := newGroup(t)
		g.activate(t, ident.Supported&^ident.CapLasting) // Its collection has no retention of its own.
		seen := func(at int64, user string) int {
			g.writeAt(t, at, command.Signal{Item: "a", Type: "view", User: user, Milli: 1000})
			view, n := g.store.NewView(), 0
			defer func() { _ = view.Close() }()
			lower, upper := entity.DataInteractions.Bounds(1)
			if err := view.Scan(lower, upper, func(_, _ []byte) error { n++; return nil }); err != nil {
				t.Fatal(err)
			}
			return n
		}
		schema := entity.DefaultCollection().Schema
		schema.HalfLife = halfLife
		seen(now, "ada")
		g.writeAt(t, now, command.Amend{Collection: command.Collection{Schema: schema}, Reweigh: true})
		expiry := now + 2*entity.GenerationHalfLives*halfLife.Milliseconds()
		if before, after := seen(expiry-1, "bob"), seen(expiry, "eve"); before != 2 || after != 2 {
			t.Errorf("half-life %s: %d users are stored before the first expires, and %d afterwards; want 2 and 2", halfLife, before, after)
		}
		g.close()
	}
}

func TestAmend_Refusals(t *testing.T) {
	t.Parallel()
	g := newManagedGroup(t)
	defer g.close()
	g.place(1)
	schema := films().Schema
	g.write(command.Collection{Name: "parts", Schema: schema, Sharded: true}, command.Signal{Collection: "parts", Item: "a", Type: "view", Milli: 1})
	g.write(command.Signal{Collection: "films", Item: "a", Type: "view", Milli: 1})
	schema.HalfLife = time.Hour
	fewer := schema
	fewer.Types = schema.Types[1:]
	for _, x := range []struct {
		amend command.Amend
		want  string
	}{
		{command.Amend{Collection: command.Collection{Name: "none", Schema: schema}}, command.CodeUnknownCollection},
		{command.Amend{Collection: command.Collection{Name: "films", Schema: schema}, Version: 99, Reweigh: true}, command.CodeSchemaChanged},
		{command.Amend{Collection: command.Collection{Name: "films", Schema: schema}}, command.CodeSchemaInUse},
		{command.Amend{Collection: command.Collection{Name: "films", Schema: fewer}, Reweigh: true}, command.CodeSchemaInUse},
		{command.Amend{Collection: command.Collection{Name: "parts", Schema: schema}, Reweigh: true}, command.CodeSchemaInUse},
	} {
		if got := code(g.write(x.amend)); got != x.want || g.m.collections["films"].HalfLife == time.Hour {
			t.Errorf("%+v: the code is %q, want %q and no change", x.amend, got, x.want)
		}
	}
}
