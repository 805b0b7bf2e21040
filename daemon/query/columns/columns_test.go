package columns

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/filter"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/memory"
	"github.com/tidaldb/tidal/daemon/text"
)

// compare returns an error unless the columns of a view are what plain reads of the view give.
func compare(view *state.View, collection entity.CollectionID, paths ...string) error {
	c, err := Of(view, collection)
	if err != nil {
		return err
	}
	var index entity.Index
	if record, ok, err := view.Get(entity.IndexKey(collection)); err != nil {
		return err
	} else if ok {
		index, err = entity.DecodeIndex(record)
		if err != nil {
			return err
		}
	}
	if c.Next() != index.Next {
		return fmt.Errorf("next is %d, want %d", c.Next(), index.Next)
	}
	ids, rowOf, items := map[uint32]string{}, map[uint32]entity.Row{}, map[uint32]entity.Item{}
	exists := text.NewSet(index.Next)
	lower, upper := entity.DataRow.Bounds(collection)
	err = view.Scan(lower, upper, func(key, value []byte) error {
		var row entity.Row
		if err := row.Decode(value); err != nil || row.Number == 0 {
			return err
		}
		n := row.Number
		ids[n], rowOf[n] = string(key[len(lower):]), row
		exists.Add(n)
		record, _, err := view.Get(entity.AppendItemKey(nil, collection, ids[n]))
		if err == nil {
			items[n], err = entity.DecodeItem(slices.Clone(record))
		}
		return err
	})
	if err != nil {
		return err
	}
	if !slices.Equal(c.Exists(), exists) {
		return fmt.Errorf("items %x exist, want %x", c.Exists(), exists)
	}
	for n := range index.Next + 2 {
		row := rowOf[n]
		if c.ID(n) != ids[n] || c.Mass(n) != row.Mass() || c.Rank(n) != row.Rank() || c.Has(n) != exists.Has(n) {
			return fmt.Errorf("item %d is %q with mass %v, want %q with %v", n, c.ID(n), c.Mass(n), ids[n], row.Mass())
		}
		if len(paths) == 0 {
			continue
		}
		if created, err := c.Created(n); err != nil || created != items[n].Created {
			return errors.Join(err, fmt.Errorf("item %d was created at %d, want %d", n, created, items[n].Created))
		}
	}
	for _, path := range paths {
		if err := compareAttribute(c, path, items); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	return comparePopular(c)
}

func compareAttribute(c *Columns, path string, items map[uint32]entity.Item) error {
	a, err := c.Attribute(path)
	if err != nil {
		return err
	}
	holds := func(raw []byte) bool { return raw[len(raw)/2]%2 == 0 }
	selected := text.NewSet(c.Next())
	for n := range c.Next() + 2 {
		var got, want []string
		for _, code := range a.Codes(n) {
			got = append(got, string(a.Value(code)))
		}
		for raw := range filter.Values(items[n].Attrs, path) {
			if !slices.Contains(want, string(raw)) {
				want = append(want, string(raw))
			}
			if holds(raw) {
				selected.Add(n)
			}
		}
		if !slices.Equal(got, want) {
			return fmt.Errorf("item %d has %q, want %q", n, got, want)
		}
	}
	if got := a.Select(func(code uint32) bool { return holds(a.Value(code)) }); !slices.Equal(got, selected) {
		return fmt.Errorf("selected %x, want %x", got, selected)
	}
	return nil
}

func comparePopular(c *Columns) error {
	got, ok := c.Popular()
	if !ok {
		return nil
	}
	var want []uint32
	lower, upper := entity.RankBounds(c.collection)
	err := c.view.Scan(lower, upper, func(_, value []byte) error {
		n, err := entity.ParseRankValue(value)
		want = append(want, n)
		return err
	})
	want = want[:min(len(want), MaxPopular)]
	if err == nil && !slices.Equal(got, want) {
		err = fmt.Errorf("the %d popular items differ from the first %d rank keys", len(got), len(want))
	}
	return err
}

func randomItem(rng *rand.Rand, collection, id string) command.Item {
	attrs := []string{
		`{}`,
		fmt.Sprintf(`{"price":%d}`, rng.IntN(1e6)),
		fmt.Sprintf(`{"brand":{"name":"b%d"},"price":null,"tags":[]}`, rng.IntN(5)),
		fmt.Sprintf(`{"price":%d.5,"tags":["t%d","t%d",%d]}`, rng.IntN(9), rng.IntN(3), rng.IntN(3), rng.IntN(1e6)),
	}
	return command.Item{Collection: collection, ID: id, Attrs: []byte(attrs[rng.IntN(len(attrs))])}
}

func randomWrites(rng *rand.Rand, collection string, items, n int) (records []command.Record) {
	onlySignals := rng.IntN(2) == 0
	for range n {
		id := fmt.Sprint("i", rng.IntN(items))
		switch draw := rng.IntN(10); {
		case onlySignals || draw < 4:
			s := signal(id, 1000*rng.Uint64N(4))
			s.Collection = collection
			records = append(records, s)
		case draw < 8:
			records = append(records, randomItem(rng, collection, id))
		default:
			records = append(records, command.Delete{Collection: collection, ID: id})
		}
	}
	return records
}

func checkBudget(t *testing.T, budget *memory.Budget, view *state.View) {
	c, err := cacheOf(view)
	check(t, err)
	var sum int64
	for _, w := range c.watches {
		sum += w.bytes() - w.rowBytes
		for _, s := range w.slots {
			sum += slotBytes + s.column.(interface{ bytes() int64 }).bytes()
		}
	}
	records, err := state.CacheOf(view, memory.Records, newRecords)
	check(t, err)
	var kept int64
	for key, r := range records.byKey {
		kept += int64(recordBytes + len(key) + cap(r.value))
	}
	usage := budget.Usage()
	if used, recorded := usage[memory.Columns].Bytes, usage[memory.Records].Bytes; sum != used || kept != recorded || sum+kept > budget.Limit() {
		t.Fatalf("the cache has %d+%d bytes and counts %d+%d; its budget is %d", sum, kept, used, recorded, budget.Limit())
	}
}

func TestColumns_AreThoseOfTheView(t *testing.T) {
	t.Parallel()
	for seed, size := range []struct {
		budget       int64
		items, steps int
	}{
		{0, 20, 100}, {0, 300, 60}, {1, 100, 20}, {48 << 10, 100, 60}, {100 << 10, 200, 60}, {160 << 10, 300, 60},
		{0, 4000, 25}, {1 << 20, 4000, 20},
	} {
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			t.Parallel()
			rng := rand.New(rand.NewPCG(uint64(seed), 0))
			g := newGroup(t, size.budget)
			names := []string{"default", "other"}
			g.write(command.Collection{Name: "other", Schema: entity.DefaultCollection().Schema})
			g.write(randomWrites(rng, "default", size.items, 30)...)
			g.write(randomItem(rng, "default", "unnumbered"))
			views := []*state.View{g.view()}
			check(t, compare(views[0], g.collection("default"), "price"))
			g.number()
			var load []command.Record
			for i := range size.items * 3 / 4 {
				load = append(load, randomItem(rng, "default", fmt.Sprint("i", i)))
			}
			g.write(load...)
			for step := range size.steps {
				name := names[rng.IntN(4)/3]
				for range rng.IntN(4) {
					g.write(randomWrites(rng, name, size.items, 1+rng.IntN([]int{3, 30, size.items / 3}[rng.IntN(3)]))...)
				}
				if step > 3 {
					g.write(command.Index{Most: 256})
				}
				views = append(views, g.view())
				view := views[len(views)-1]
				if rng.IntN(3) == 0 {
					view = views[max(0, len(views)-1-rng.IntN(6))]
				}
				paths := []string{"price", "tags", "brand.name", "absent"}
				rng.Shuffle(len(paths), func(i, j int) { paths[i], paths[j] = paths[j], paths[i] })
				if err := compare(view, g.collection(name), paths[:rng.IntN(4)]...); err != nil {
					t.Fatalf("step %d: %v", step, err)
				}
				checkBudget(t, g.budget, view)
			}
		})
	}
}

func TestColumns_WhileOthersWriteAndRead(t *testing.T) {
	t.Parallel()
	g := newGroup(t, 0)
	g.number()
	done := make(chan struct{})
	var readers sync.WaitGroup
	defer readers.Wait()
	defer close(done)
	for range 3 {
		readers.Go(func() {
			for {
				view := g.store.NewView()
				id := entity.DefaultCollection().ID
				if err := errors.Join(compareRecords(view, id, 100), compare(view, id, "price", "tags"), view.Close()); err != nil {
					t.Error(err)
					return
				}
				select {
				case <-done:
					return
				default:
				}
			}
		})
	}
	rng := rand.New(rand.NewPCG(1, 0))
	for range 150 {
		g.write(randomWrites(rng, "default", 100, 5)...)
	}
}

// loaded returns a group with the items i0, i1 and so on.
func loaded(t testing.TB, budget int64, items int) *group {
	g := newGroup(t, budget)
	g.number()
	for from := 0; from < items; from += 1000 {
		var records []command.Record
		for i := from; i < min(from+1000, items); i++ {
			records = append(records, command.Item{ID: fmt.Sprint("i", i), Attrs: fmt.Appendf(nil, `{"price":%d}`, i%1000)})
		}
		g.write(records...)
	}
	return g
}

func TestColumns_ShareWhatAWriteLeaves(t *testing.T) {
	t.Parallel()
	g := loaded(t, 0, 200)
	g.write(signal("i150", 1000))
	before := g.columns(g.view())
	prices, err := before.Attribute("price")
	check(t, err)
	g.write(signal("i0", 1000), command.Item{ID: "i1", Attrs: []byte(`{"price":"free"}`)})
	after := g.columns(g.view())
	fresh, err := after.Attribute("price")
	check(t, err)
	if after.rows.signals.leaf(151) != before.rows.signals.leaf(151) || fresh.cells.leaf(151) != prices.cells.leaf(151) {
		t.Error("the columns were built again")
	}
	if before.Mass(1) != (entity.Mass{}) || after.Mass(1) == (entity.Mass{}) {
		t.Errorf("the mass was %v and is %v", before.Mass(1), after.Mass(1))
	}
	if was, is := prices.Value(prices.Codes(2)[0]), fresh.Value(fresh.Codes(2)[0]); string(was) != "1" || string(is) != `"free"` {
		t.Errorf("the price was %s and is %s", was, is)
	}
}

// These commits also leave the applied index as it is.
func TestColumns_FollowWritesThatNameNoNumber(t *testing.T) {
	t.Parallel()
	id := entity.DefaultCollection().ID
	for name, fill := range map[string]func(*state.Batch){
		"a range": func(b *state.Batch) { b.DeleteRange(entity.AppendItemKey(nil, 0, ""), []byte{0xff}) },
		"an item without its row": func(b *state.Batch) {
			b.Set(entity.AppendItemKey(nil, id, "i3"), (&entity.Item{Created: 99, Attrs: []byte(`{"price":7}`)}).Append(nil))
		},
	} {
		t.Run(name, func(t *testing.T) {
			g := loaded(t, 0, 10)
			old := g.view()
			check(t, errors.Join(compare(old, id, "price"), compare(old, id+1)))
			g.commit(fill)
			check(t, errors.Join(compare(g.view(), id, "price"), compare(old, id, "price")))
		})
	}
}

func TestPopular_OutlastsTheItemsThatItKnew(t *testing.T) {
	t.Parallel()
	g := loaded(t, 0, 3000)
	for range 4 {
		view := g.view()
		check(t, compare(view, entity.DefaultCollection().ID))
		c := g.columns(view)
		top, ok := c.Popular()
		if !ok || len(top) != MaxPopular {
			t.Fatalf("%d popular items, %t", len(top), ok)
		}
		var deletes []command.Record
		for _, n := range top[:200] {
			deletes = append(deletes, command.Delete{ID: c.ID(n)})
		}
		g.write(deletes...)
	}
}

func TestResident_BuildsOnlyWhatIsKept(t *testing.T) {
	t.Parallel()
	id := entity.DefaultCollection().ID
	for budget, want := range map[int64]bool{32 << 10: false, 1 << 20: true} {
		g := loaded(t, budget, 1000)
		old := g.view()
		g.write(signal("i0", 1000))
		if c, err := Resident(old, id, 1001); c != nil || err != nil {
			t.Errorf("budget %d: columns for a view from before the first use; error %v", budget, err)
		}
		if c, err := Resident(g.view(), id, 1001); (c != nil) != want || err != nil {
			t.Errorf("budget %d: resident is %t, want %t; error %v", budget, c != nil, want, err)
		}
	}
}

func TestWorthwhile_WaitsUntilReadersHavePaid(t *testing.T) {
	t.Parallel()
	const items = 4 * savedRows
	g := loaded(t, 0, items-1)
	refusals := func() (n int) {
		for view := g.view(); n < 10; n++ {
			c, err := Worthwhile(view, entity.DefaultCollection().ID)
			if check(t, err); c != nil {
				break
			}
		}
		return n
	}
	if n := refusals(); n != 3 {
		t.Errorf("the rows were built after %d reads, want 3", n)
	}
	for _, c := range []struct{ signals, want int }{{savedRows, 0}, {2*savedRows + 1, 2}, {0, 0}} {
		records := []command.Record{command.Index{Most: 1}}
		for i := range c.signals {
			records = append(records, signal(fmt.Sprint("i", i), 1000))
		}
		g.write(records...)
		if n := refusals(); n != c.want {
			t.Errorf("%d signals were taken over after %d reads, want %d", c.signals, n, c.want)
		}
	}
}

func TestUsage_CountsBuildsAndEvictions(t *testing.T) {
	t.Parallel()
	const budget = 4 * slotBytes // for the rows and one attribute
	g := loaded(t, budget, 200)
	for _, step := range []struct {
		path              string
		builds, evictions int64
	}{{"price", 2, 0}, {"price", 0, 0}, {"absent", 1, 1}} {
		before := g.budget.Usage()[memory.Columns]
		_, err := g.columns(g.view()).Attribute(step.path)
		check(t, err)
		u := g.budget.Usage()[memory.Columns]
		u.Builds -= before.Builds
		u.Evictions -= before.Evictions
		if u.Builds != step.builds || u.Evictions != step.evictions || u.Bytes < 2*slotBytes || u.Bytes > budget {
			t.Errorf("usage %+v after %+v", u, step)
		}
	}
}
