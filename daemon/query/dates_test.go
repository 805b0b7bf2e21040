package query_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/model/filter"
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

// The oracle compares calendar dates, and shares no code with filters.
func TestFilter_DateBoundsCoverTheirPeriods(t *testing.T) {
	t.Parallel()
	g, random := newGroupWithin(t, false, 0), rand.New(rand.NewPCG(1, 2))
	defer g.close()
	g.add(command.EncodeFeature(ident.Supported))

	drawTime := func() time.Time {
		zone := time.FixedZone("", 3600*(random.IntN(25)-12))
		return time.Date(2025, time.December, 25, 0, random.IntN(45*24*60), 0, 0, zone)
	}
	times := make([]time.Time, 2*column.BlockItems)
	var records []command.Record
	for i := range times {
		times[i] = drawTime()
		layout := []string{time.RFC3339, time.DateTime, time.DateOnly}[i%3]
		records = append(records, command.Item{ID: fmt.Sprint(i), Attrs: fmt.Appendf(nil, `{"at":%q}`, times[i].Format(layout))})
	}
	g.write(records...)
	g.apply()

	view := g.store.NewView()
	defer func() {
		if err := view.Close(); err != nil {
			t.Error(err)
		}
	}()
	c, _ := scan(t, view)

	orders := map[string][]int{"<": {-1}, "<=": {-1, 0}, ">=": {0, 1}, ">": {1}}
	for i := range 60 {
		bound, parts := drawTime(), 1+i%3
		period := func(t time.Time) []int { return []int{t.Year(), int(t.Month()), t.Day()}[:parts] }
		for operator, accepted := range orders {
			want := 0
			for _, at := range times {
				if slices.Contains(accepted, slices.Compare(period(at), period(bound))) {
					want++
				}
			}

			text := "at" + operator + bound.Format([]string{"2006", "2006-01", time.DateOnly}[parts-1])
			conditions, err := filter.Parse(text)
			if err != nil {
				t.Fatal(err)
			}
			if found, err := query.SearchOf(view, c, query.SearchRequest{Filter: conditions}); err != nil || found.Matches != want {
				t.Errorf("%s has %d matches, want %d; error %v", text, found.Matches, want, err)
			}
		}
	}
}
