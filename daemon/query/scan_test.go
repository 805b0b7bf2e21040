package query_test

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/testenv"
)

// scanned is an item as a plain scan of a view finds it.
type scanned struct {
	query.Ranked
	row entity.Row
}

// scan returns the default collection and its items in the order of a feed.
func scan(t *testing.T, view *state.View) (entity.Collection, []scanned) {
	c, err := query.Collection(view, "default")
	if err != nil {
		t.Fatal(err)
	}
	var all []scanned
	lower, upper := entity.DataItem.Bounds(c.ID)
	err = view.Scan(lower, upper, func(key, value []byte) error {
		item, err := entity.DecodeItem(slices.Clone(value))
		x := scanned{Ranked: query.Ranked{ID: string(key[len(lower):]), Created: item.Created, Attrs: item.Attrs}}
		record, _, failed := view.Get(entity.AppendRowKey(nil, c.ID, x.ID))
		err = errors.Join(err, failed, x.row.Decode(record))
		x.Mass = x.row.Mass()
		all = append(all, x)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	slices.SortFunc(all, func(a, b scanned) int { return query.Precedence(a.Ranked, b.Ranked) })
	return c, all
}

func anyProduct(rng *rand.Rand, i int) command.Item {
	note := []string{`"short"`, `["a",1,"1"]`}[rng.IntN(2)]
	if rng.IntN(200) == 0 { // too long to be stored in a column
		note = fmt.Sprintf(`"%s%d"`, strings.Repeat("long ", 60), rng.IntN(5))
	}
	attrs := fmt.Appendf(nil, `{"added":%d,"brand":"b%d","note":%s,"price":%d,"shop":{"id":%d},"stocked":%t,"title":"lamp"}`,
		1000+i, rng.IntN(1+rng.IntN(300)), note, rng.IntN(1000), rng.IntN(3), rng.IntN(10) > 0)
	return command.Item{ID: fmt.Sprint("i", i*7919%100_003), Attrs: attrs}
}

// Each step leaves pending items behind, and some reads use the view of the step before, which later commits have overtaken.
func TestReads_GiveWhatAScanGives(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for seed, budget := range []int64{0, 1, 600 << 10} {
		t.Run(fmt.Sprint("budget=", budget), func(t *testing.T) {
			t.Parallel()
			const items = 5200
			g, rng := newGroupWithin(t, false, budget), rand.New(rand.NewPCG(uint64(seed), 3))
			defer g.close()
			g.add(command.EncodeFeature(ident.Supported))
			before := g.store.NewView()
			for step := range 6 {
				g.write(anyChanges(rng, items, step)...)
				if step%3 == 0 {
					g.index(1024)
				}
				g.apply()

				view := g.store.NewView()
				compareWithScan(t, view, rng)
				compareWithScan(t, before, rng)
				if err := before.Close(); err != nil {
					t.Fatal(err)
				}
				before = view
			}
			if err := before.Close(); err != nil {
				t.Fatal(err)
			}
		})
	}
}

func anyChanges(rng *rand.Rand, items, step int) (records []command.Record) {
	if step == 4 {
		schema := entity.DefaultCollection().Schema
		schema.HalfLife = 2 * 24 * time.Hour
		records = append(records, command.Amend{Collection: command.Collection{Name: "default", Schema: schema}, Reweigh: true, At: now - 1e8})
	}
	for i := range items {
		item := anyProduct(rng, i)
		switch draw := rng.IntN(100); {
		case step == 0 || draw < 4:
			records = append(records, item)
		case draw < 6:
			records = append(records, command.Delete{ID: item.ID})
		}
		if step == 0 || rng.IntN(10) == 0 {
			age := rng.Int64N((7 * 24 * time.Hour).Milliseconds()) >> rng.IntN(3)
			id := anyProduct(rng, rng.IntN(1+rng.IntN(1+rng.IntN(items)))).ID
			records = append(records, command.Signal{Item: id, Type: "view", Milli: 500 * (1 + rng.Uint64N(4)), At: now - 1e8 - age + int64(step)*1e7})
		}
	}
	return records
}

var scanFilters = []string{
	"", "stocked:true", "-stocked:true", "brand:b0", "brand:b150|b151", "-brand:b1,price:100..700", "price:7..12", "added>6100", "shop.id:1",
	"note:*,brand:b7", "note:1", `note>"long long"`, "id>i99", "brand:none",
}

func compareWithScan(t *testing.T, view *state.View, rng *rand.Rand) {
	c, all := scan(t, view)
	var latest int64
	for _, x := range all {
		latest = max(latest, x.row.Recent.Latest)
	}
	trend := func(x scanned) float64 { return c.TrendsAt(latest).Trend(x.row.Recent.Mass, x.row.Signals()).Score() }

	for _, text := range scanFilters {
		f, err := filter.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		matches := f.Matcher()
		selected := slices.DeleteFunc(slices.Clone(all), func(x scanned) bool { return !matches(x.ID, x.Attrs) })
		limit := []int{1, 20, 20, 300, 3000}[rng.IntN(5)]
		expect := func(what string, got []string, err error) {
			t.Helper()
			same := slices.EqualFunc(got, selected[:min(limit, len(selected))], func(id string, x scanned) bool { return id == x.ID })
			if err != nil || !same {
				t.Fatalf("%s of %d items with %q differs from the scan; error %v", what, limit, text, err)
			}
		}

		feed, err := query.FeedOf(view, c, query.FeedRequest{Filter: f, Limit: limit})
		var got []string
		for _, r := range feed.Items {
			got = append(got, r.ID)
		}
		expect("the feed", got, err)

		slices.SortStableFunc(selected, func(a, b scanned) int { return cmp.Compare(trend(b), trend(a)) })
		found, err := query.SearchOf(view, c, query.SearchRequest{Filter: f, Limit: limit, Sort: query.Sort{query.Trending}})
		expect("the trending list", ids(found), err)

		sort := query.Sort{{Attribute: []string{"added", "price", "note", "stocked", "id", "", "none"}[rng.IntN(7)], Descending: rng.IntN(2) == 0}}
		order := sort.Comparer()
		slices.SortFunc(selected, func(a, b scanned) int { return order(a.Ranked, b.Ranked) })
		r := query.SearchRequest{Filter: f, Limit: limit, Sort: sort, Facets: []string{"brand", "note"}, Bounds: []string{"price"}}
		if found.Unindexed == 0 && rng.IntN(2) == 0 {
			r.Text = "lamp"
		}
		found, err = query.SearchOf(view, c, r)
		expect(fmt.Sprint("the order ", sort), ids(found), err)
		compareCounts(t, &r, found, selected)

		listed, few, err := query.IDsOf(view, c, f, 100)
		limit = len(selected)
		slices.SortFunc(selected, func(a, b scanned) int { return cmp.Compare(a.ID, b.ID) })
		if few || len(all) > 0 && limit < 100 {
			expect("the list", listed, err)
		}
	}
}

func compareCounts(t *testing.T, r *query.SearchRequest, got query.SearchResult, selected []scanned) {
	var hits []query.Hit
	for _, x := range selected {
		hits = append(hits, query.Hit{Ranked: x.Ranked})
	}
	var want query.SearchResult
	if err := want.DescribeHits(nil, r, hits); err != nil {
		t.Fatal(err)
	}
	describe := func(x query.SearchResult) string { return fmt.Sprint(x.Matches, x.Facets, x.Bounds, x.Truncated) }
	if describe(got) != describe(want) {
		t.Fatalf("filter %v: the counts are %s, want %s", r.Filter, describe(got), describe(want))
	}
}

func TestScope_KeepsPendingItemsUnlessTheirFormerWordsWereHidden(t *testing.T) {
	t.Parallel()
	g := newGroup(t, false)
	defer g.close()
	g.add(command.EncodeFeature(ident.Supported))
	write := func(items map[string]string) {
		var records []command.Record
		for i := range 20 { // They make it a bulk write.
			records = append(records, command.Item{ID: fmt.Sprint(i), Attrs: fmt.Appendf(nil, `{"a":"%1000d"}`, i)})
		}
		for id, attrs := range items {
			records = append(records, command.Item{ID: id, Attrs: []byte(attrs)})
		}
		g.write(records...)
		g.apply()
	}
	const shown, hidden = `{"price":1,"shop":{"open":true},"title":"oak"}`, `{"price":1,"shop":{"open":false},"title":"oak"}`
	write(map[string]string{
		"unchanged": shown, "repriced": shown, "renamed": shown, "closed": shown, "deleted": shown,
		"opened": hidden, "opened and renamed": hidden, "opened, then renamed": hidden,
	})
	g.index(1024)

	renamed := strings.Replace(shown, "oak", "elm", 1)
	write(map[string]string{
		"unchanged": shown, "repriced": strings.Replace(shown, "1", "2", 1), "renamed": renamed, "closed": hidden,
		"opened": shown, "opened and renamed": renamed, "opened, then renamed": shown,
	})
	write(map[string]string{"opened, then renamed": renamed})
	g.write(command.Delete{ID: "deleted"})
	g.apply()

	scope := filter.Filter{{Attribute: "shop.open", Values: []string{"true"}}}
	found := g.search(query.SearchRequest{Text: "oak", Limit: 10, Filter: scope, Scope: query.Scope{Filter: scope}})
	got, want := slices.Sorted(slices.Values(ids(found))), []string{"opened", "renamed", "repriced", "unchanged"}
	if !slices.Equal(got, want) || found.Unindexed != 6 {
		t.Errorf("the scope finds %q while %d items are pending, want %q and 6", got, found.Unindexed, want)
	}
}
