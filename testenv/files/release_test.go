//go:build soak && linux

package files

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv/compat"
)

func TestSoak_WhatAReleaseHasImported(t *testing.T) {
	release := programs{compat.Program(t, compat.Release040, "tidald"), compat.Program(t, compat.Release040, "tidalctl")}
	m, table := newMember(t, release), drawTable()

	var products strings.Builder
	for i, p := range table {
		item := map[string]any{"id": p.id, "brand": p.brand, "colours": p.colours, "price": "", "variants": []map[string]int{{"size": 1, "stock": i % 2}, {"size": 2, "stock": 1}}}
		if p.cents != 0 {
			item["price"] = p.price()
		}
		if !p.added.IsZero() {
			item["added"] = p.added.In(time.FixedZone("", 3600*(i%5))).Format("2006-01-02 15:04:05.999-07")
		}
		products.WriteString(toJSON(item) + "\n")
	}
	m.load(t, "items", "plain", products.String())
	m.load(t, "items", "wrapped", extendedJSON(table, false), "--id-column", "_id.$oid")
	var sales strings.Builder
	for i := range api.MaxListLimit {
		fmt.Fprintf(&sales, `{"id":"p%04d","name":"plain"}`+"\n", i)
	}
	sales.WriteString(`{"id":"z","sale":[{"until":{"$date":{"$numberLong":"1803859200000"}}}]}` + "\n")
	m.load(t, "items", "rare", sales.String())
	events := "user,item,event\nann,p001,view\nann,(not set),view\nbob,p001,view\n"
	m.load(t, "signals", "plain", events)

	m.restart(t, thisVersion(t))
	until(t, func() error { return m.get("/search?filter=a{b:1}", new(answer)) }) // The leader activates the capability.
	t.Run("its times and placeholders are compared as such", func(t *testing.T) { m.checkAgainst(t, "plain", table) })

	t.Run("its variants can be filtered one by one", func(t *testing.T) {
		query := url.Values{"filter": {"variants{size:1, stock>0}"}, "sort": {"id:asc"}}
		m.expect(t, "plain", query, slices.DeleteFunc(slices.Clone(table), func(p product) bool { return p.id[3]%2 == 0 }))
	})

	t.Run("a later file keeps its paths", func(t *testing.T) {
		m.load(t, "items", "wrapped", extendedJSON(table, false))
		dear := slices.DeleteFunc(slices.Clone(table), func(p product) bool { return p.cents <= 50_000 })
		m.expect(t, "wrapped", url.Values{"filter": {"price.$numberDecimal>500"}, "sort": {"id:asc"}}, dear)
	})

	t.Run("it also does if only the last item has such a path", func(t *testing.T) {
		m.load(t, "items", "rare", sales.String())
		m.expect(t, "rare", url.Values{"filter": {"sale.until.$date.$numberLong:*"}}, []product{{id: "z"}})
	})

	t.Run("its events do not count twice", func(t *testing.T) {
		m.load(t, "signals", "plain", events+"eve,p001,view\n")
		var item struct {
			Signals map[string]struct{ Count int }
		}
		must(t, m.get("/items/p001?collection=plain", &item))
		if item.Signals["view"].Count != 3 {
			t.Errorf("the item has %v, want 3 views", item.Signals)
		}
	})
}
