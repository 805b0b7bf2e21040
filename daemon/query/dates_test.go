package query_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/query"
)

// The first block has only days, and the second one only months. So its stored bounds say that it has nothing but texts.
func TestSort_PlacesMonthsAmongDates(t *testing.T) {
	t.Parallel()
	g := newGroupWithin(t, false, 0)
	defer g.close()
	g.add(command.EncodeFeature(ident.Supported))

	var records []command.Record
	add := func(id, released string) {
		records = append(records, command.Item{ID: id, Attrs: fmt.Appendf(nil, `{"released":%q}`, released)})
	}
	add("first day", "1998-11-01")
	add("last day", "2023-09-30")
	for len(records) < column.BlockItems-1 { // No item has the number 0.
		add(fmt.Sprint("day ", len(records)), "2011-02-17")
	}
	add("first month", "1998-11")
	add("early month", "1999-01")
	add("late month", "2023-09")
	add("last month", "2026-01")
	g.write(records...)
	g.apply()

	view := g.store.NewView()
	defer func() {
		if err := view.Close(); err != nil {
			t.Error(err)
		}
	}()
	c, _ := scan(t, view)

	earliest, latest := []string{"first month", "first day", "early month"}, []string{"last month", "last day", "late month"}
	for _, state := range []string{"on the disk", "in memory"} {
		for key, want := range map[query.SortKey][]string{
			{Attribute: "released"}:                                       earliest,
			{Attribute: "released", Descending: true}:                     latest,
			{Attribute: "released", Descending: true, HighestFirst: true}: latest,
		} {
			found, err := query.SearchOf(view, c, query.SearchRequest{Limit: len(want), Sort: query.Sort{key}})
			if got := ids(found); err != nil || !slices.Equal(got, want) {
				t.Errorf("%s, %+v begins with %q, want %q; error %v", state, key, got, want, err)
			}
		}
	}
}
