package apply

import (
	"errors"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query"
)

const (
	oneDay  = 24 * time.Hour
	oneYear = 365 * oneDay
)

func halfLifeOf(name string, halfLife time.Duration) command.Collection {
	schema := entity.DefaultCollection().Schema
	schema.HalfLife = halfLife
	return command.Collection{Name: name, Schema: schema}
}

func TestRetention_IsAYearOnlyForNewCollections(t *testing.T) {
	t.Parallel()
	for _, used := range []bool{false, true} {
		g := newGroup(t)
		g.activate(t, ident.Eager&^ident.CapLasting)
		g.write(halfLifeOf("old", time.Hour))
		want := map[string]time.Duration{"default": oneYear, "old": 0, "new": oneYear, "slow": 8 * 90 * oneDay}
		if used {
			g.write(view("a"))
			want["default"] = 0
		}

		g.activate(t, ident.CapLasting)
		g.write(halfLifeOf("new", time.Hour), halfLifeOf("slow", time.Hour), halfLifeOf("slow", 90*oneDay))
		g.write(halfLifeOf("new", time.Minute), halfLifeOf("old", time.Minute)) // A script that does not know the setting keeps it.
		g.close()
		g.open()
		for name, retention := range want {
			if got := g.m.collections[name].Retention; got != retention {
				t.Errorf("with signals in default %t: %s has the retention %s, want %s", used, name, got, retention)
			}
		}
		if err := g.scrub(); err != nil {
			t.Error(err)
		}
		g.close()
	}
}

// Whenever the half-life changes, a history stays for the retention after its signal and after the setting, and goes within twice that.
func TestRetention_DecidesWhenAUserIsForgotten(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		g := newGroup(t)
		defer g.close()
		g.activate(rt, ident.Eager&^ident.CapLasting|ident.CapManage)
		start := now + rapid.Int64Range(0, oneYear.Milliseconds()).Draw(rt, "start")
		c := halfLifeOf("default", time.Hour)
		signal := func(at int64, user string) {
			g.writeAt(rt, at, command.Signal{Item: "a", Type: "view", Milli: 1000, User: user})
		}
		g.writeAt(rt, start, c, doc("a", `{}`))
		signal(start, "ada")

		g.activate(rt, ident.CapLasting)
		c.Schema.Retention = rapid.SampledFrom([]time.Duration{time.Minute, 30 * oneDay, oneYear}).Draw(rt, "retention")
		g.writeAt(rt, start, c)
		retention := c.Schema.Retention.Milliseconds()
		for tenths := range int64(22) {
			at := start + retention*tenths/10
			if rapid.Bool().Draw(rt, "another half-life") {
				changed := halfLifeOf("default", rapid.SampledFrom([]time.Duration{time.Second, oneYear}).Draw(rt, "half-life"))
				g.writeAt(rt, at, command.Amend{Collection: changed, Reweigh: true})
			}
			signal(at, "other")

			v := g.store.NewView()
			h, err := query.HistoryOf(v, *g.m.collections["default"], query.HistoryRequest{User: "ada"})
			known := len(h.Interactions) > 0
			err = errors.Join(err, v.Close())
			if err != nil || tenths <= 10 && !known || tenths >= 20 && known {
				rt.Fatalf("after %d tenths of the retention, the history is %v, %v", tenths, h, err)
			}
		}
		if err := g.scrub(); err != nil {
			rt.Fatal(err)
		}
	})
}
