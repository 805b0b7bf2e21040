package columns

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/memory"
	"github.com/tidaldb/tidal/testenv"
)

// compare returns an error unless the columns of a view are what plain reads of the view give.
func compare(view *state.View, collection entity.CollectionID, paths ...string) (err error) {
	schema := entity.DefaultCollection()
	schema.ID = collection
	c := Open(view, &schema)
	defer c.Close(&err)
	if len(paths)%2 == 0 {
		c.Scores.ReadMasses()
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
	if c.Index() != index {
		return fmt.Errorf("the index is %v, want %v", c.Index(), index)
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
		if c.ID(n) != ids[n] || c.Scores.Mass(n) != row.Mass() || c.Scores.Rank(n) != row.Rank() {
			return fmt.Errorf("item %d is %q with mass %v, want %q with %v", n, c.ID(n), c.Scores.Mass(n), ids[n], row.Mass())
		}
		if len(paths) == 0 {
			continue
		}
		if got := valuesOf(c.Created(), n); exists.Has(n) && !slices.Equal(got, []string{fmt.Sprint(items[n].Created)}) {
			return fmt.Errorf("item %d was created at %v, want %d", n, got, items[n].Created)
		}
	}
	for _, path := range paths {
		if err := compareAttribute(c, path, items); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	return comparePopular(c)
}

// valuesOf returns the distinct values of an item, ascending. Those that are cut are read from the item.
func valuesOf(a *Attribute, n uint32) []string { return valuesIn(a, a.BlockOf(n), n) }

func valuesIn(a *Attribute, b *column.Block, n uint32) (values []string) {
	for _, code := range b.Codes(n % column.BlockItems) {
		value := b.Value(code)
		if !a.MayBeCut(value) {
			values = append(values, string(value))
			continue
		}
		for whole := range a.Whole(n) {
			if bytes.HasPrefix(whole, value[:len(value)-1]) {
				values = append(values, string(whole))
			}
		}
	}
	slices.Sort(values)
	return slices.Compact(values)
}

var cheap = filter.Condition{Ranges: []filter.Range{{To: "500"}}}

// longText is the beginning of texts that differ only behind the place at which a column cuts them.
var longText = strings.Repeat("long ", 60)

// compareAttribute checks only the items that exist, because a deleted one may keep its values for a while.
func compareAttribute(c *Columns, path string, items map[uint32]entity.Item) error {
	a, exists := c.Attribute(path), c.Exists()
	wanted := map[uint32][]string{}
	for n, item := range items {
		for raw := range filter.Values(item.Attrs, path) {
			wanted[n] = append(wanted[n], string(raw))
		}
		slices.Sort(wanted[n])
		wanted[n] = slices.Compact(wanted[n])
	}

	visited := 0
	for block := range c.Blocks() {
		for b, offsets := range a.Blocks(block, BitsOf(exists, block)) {
			for offset := range offsets.All {
				n := block*column.BlockItems + offset
				if got, alone := valuesIn(a, b, n), valuesOf(a, n); !slices.Equal(got, wanted[n]) || !slices.Equal(alone, wanted[n]) {
					return fmt.Errorf("item %d has %.20q, and %.20q if it is asked for alone; want %.20q", n, got, alone, wanted[n])
				}
				visited++
			}
		}
	}
	if visited != len(items) {
		return fmt.Errorf("%d items were visited, want %d", visited, len(items))
	}

	for _, condition := range []filter.Condition{cheap, {Any: true}, {Ranges: []filter.Range{{From: longText + "1"}}}, {Values: []string{longText + "2"}}} {
		selected, test, holds := text.NewSet(c.index.Next), a.Test(condition), condition.Test()
		for n := range c.index.Next {
			if slices.ContainsFunc(wanted[n], func(value string) bool { return holds([]byte(value)) }) {
				selected.Add(n)
			}
			if exists.Has(n) && test(n) != selected.Has(n) {
				return fmt.Errorf("item %d has %.20q, and the test of %.20v returns %t", n, wanted[n], condition, test(n))
			}
		}

		got := c.Exists()
		a.Keep(condition, got)
		if !slices.Equal(got, selected) {
			return fmt.Errorf("%.20v selects %x, want %x", condition, got, selected)
		}
	}
	return compareCounts(c, a, wanted)
}

func comparePopular(c *Columns) error {
	var got, want []string
	for p := range c.Scores.Ranking {
		got = append(got, fmt.Sprintf("%x %x", entity.AppendRankKey(nil, c.schema.ID, p.Rank, p.ID()), entity.AppendRankValue(nil, p.Number)))
	}
	lower, upper := entity.RankBounds(c.schema.ID)
	err := c.view.Scan(lower, upper, func(key, value []byte) error {
		want = append(want, fmt.Sprintf("%x %x", key, value))
		return nil
	})
	if err == nil && (!slices.Equal(got, want) || len(c.Scores.Top()) < min(len(want), MaxPopular)) {
		err = fmt.Errorf("the ranking of %d items, with %d in memory, differs from the %d rank keys", len(got), len(c.Scores.Top()), len(want))
	}
	return err
}

func randomItem(rng *rand.Rand, collection, id string) command.Item {
	attrs := []string{
		`{}`,
		fmt.Sprintf(`{"price":%d}`, rng.IntN(1e6)),
		fmt.Sprintf(`{"brand":{"name":"b%d"},"price":null,"tags":[]}`, rng.IntN(5)),
		fmt.Sprintf(`{"price":%d.5,"tags":["t%d","t%d",%d]}`, rng.IntN(9), rng.IntN(3), rng.IntN(3), rng.IntN(1e6)),
		fmt.Sprintf(`{"price":%d,"tags":["%0300d",7]}`, rng.IntN(1000), rng.IntN(3)), // too long to be stored
		fmt.Sprintf(`{"tags":["%s%d","%[1]s%[3]d"]}`, longText, rng.IntN(4), rng.IntN(4)),
		fmt.Sprintf(`{"brand":{"name":"%s%d"},"price":7}`, longText, rng.IntN(4)),
	}
	if rng.IntN(20) == 0 {
		return command.Item{Collection: collection, ID: id, Attrs: oddAttributes(rng)}
	}
	return command.Item{Collection: collection, ID: id, Attrs: []byte(attrs[rng.IntN(len(attrs))])}
}

// oddAttributes returns those of an item of which the columns have only a part. Two of them often differ at only a few paths.
func oddAttributes(rng *rand.Rand) []byte {
	attrs := map[string]any{"price": rng.IntN(1000)}
	brand := map[string]any{}
	switch rng.IntN(5) {
	case 0: // keys that no other item has
		for range 70 {
			brand[fmt.Sprint("u", rng.Uint32())] = 1
		}
	case 1: // so many shared keys that the place is full
		for i := range 600 {
			brand[fmt.Sprint("k", i)] = 1
		}
	case 2: // a list that is replaced by a reference
		attrs["tags"] = rng.Perm(700 + rng.IntN(2))
	default: // so many bytes that the later paths get no cells
		for i := range 35 {
			brand[fmt.Sprint("a", i)] = longText
		}
	}
	if rng.IntN(3) > 0 {
		brand["name"] = rng.IntN(1000)
	}
	if rng.IntN(3) == 0 {
		brand[fmt.Sprint("rare", rng.IntN(2))] = rng.IntN(1000)
	}
	attrs["brand"] = brand

	text, _ := json.Marshal(attrs) // It has only numbers and texts.
	return text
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
	c, err := state.CacheOf(view, memory.Columns, newCache)
	check(t, err)
	var sum int64
	c.account.Lock()
	for _, x := range c.columns {
		sum += x.entry.Bytes()
		for _, b := range x.blocks {
			if b.loaded != nil {
				sum += int64(entryBytes + b.loaded.block.Bytes())
			}
		}
		for _, s := range x.selections {
			sum += s.entry.Bytes()
		}
		if x.ordinals != nil {
			sum += x.ordinals.entry.Bytes()
		}
		for _, p := range x.parts {
			sum += int64(entryBytes + p.values.Bytes())
		}
	}
	for _, trackers := range []map[string]*tracker{c.tableTrackers, c.boundsTrackers} {
		for _, x := range trackers {
			sum += x.entry.Bytes()
			for _, h := range x.summaries {
				sum += h.entry.Bytes()
			}
		}
	}
	c.account.Unlock()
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
			if size.items > 1000 {
				testenv.Slow(t)
			}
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
				paths := []string{"price", "tags", "brand.name", "brand.rare0", "absent"}
				rng.Shuffle(len(paths), func(i, j int) { paths[i], paths[j] = paths[j], paths[i] })
				if err := compare(view, g.collection(name), paths[:rng.IntN(6)]...); err != nil {
					t.Fatalf("step %d: %v", step, err)
				}
				checkBudget(t, g.budget, view)
			}
			check(t, apply.Scrub(g.view(), nil))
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
				if err := errors.Join(compareRecords(view, id, 100), compare(view, id, "price", "tags", "brand.name"), view.Close()); err != nil {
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

func TestBlock_IsReadAgainOnlyAfterItHasChanged(t *testing.T) {
	t.Parallel()
	g := loaded(t, 0, 2000)
	before := g.columns(g.view()).Attribute("price")
	first, second := before.stored(0), before.stored(1)
	g.write(signal("i1500", 1000), command.Item{ID: "i1", Attrs: []byte(`{"price":"free"}`)}, command.Item{ID: "i1500", Attrs: []byte(`{"a":1,"price":500}`)})

	after := g.columns(g.view()).Attribute("price")
	if after.stored(0) == first || after.stored(1) != second {
		t.Error("the wrong block was read again")
	}
	if was, is := valuesOf(before, 2), valuesOf(after, 2); was[0] != "1" || is[0] != `"free"` {
		t.Errorf("the price was %s and is %s", was, is)
	}
}

func TestKeep_ReadsOnlyTheBlocksThatItNeeds(t *testing.T) {
	t.Parallel()
	g := loaded(t, 0, 3000)
	g.write(command.Item{ID: "i1500", Attrs: []byte(`{"price":5000}`)})
	c := g.columns(g.view())
	items, prices := c.Exists(), c.Attribute("price")
	prices.Keep(filter.Condition{Ranges: []filter.Range{{From: "2000"}}}, items)

	var loaded []bool
	for _, b := range prices.cached.blocks {
		loaded = append(loaded, b.loaded != nil)
	}
	if items.Len() != 1 || !slices.Equal(loaded, []bool{false, true, false}) {
		t.Errorf("%d items are selected, and the loaded blocks are %v", items.Len(), loaded)
	}
}

func TestTest_ReadsAColumnAtMostTwiceWithoutACache(t *testing.T) {
	t.Parallel()
	const items = 3000
	g := loaded(t, 1, items)
	c := g.columns(g.view())
	prices := c.Attribute("price")
	holds := prices.Test(filter.Condition{Ranges: cheap.Ranges, Not: true})

	for _, i := range rand.New(rand.NewPCG(1, 1)).Perm(items) {
		if got, want := holds(uint32(i+1)), i%1000 <= 500; got != want {
			t.Fatalf("the condition holds for the price %d: %t", i%1000, got)
		}
	}
	if prices.misses > 2*c.Blocks()+1 {
		t.Errorf("%d blocks were read %d times", c.Blocks(), prices.misses)
	}
}

// The commit also leaves the applied index as it is.
func TestColumns_FollowADeletedRange(t *testing.T) {
	t.Parallel()
	id := entity.DefaultCollection().ID
	g := loaded(t, 0, 10)
	g.write(signal("i0", 1000))
	old := g.view()
	check(t, errors.Join(compare(old, id, "price", "tags"), compare(old, id+1)))
	g.commit(func(b *state.Batch) { b.DeleteRange(entity.AppendItemKey(nil, 0, ""), []byte{0xff}) })
	check(t, errors.Join(compare(g.view(), id, "price", "tags"), compare(old, id, "price", "tags")))
}

func TestTop_OutlastsTheItemsThatItKnew(t *testing.T) {
	t.Parallel()
	g := loaded(t, 0, 3000)
	for range 4 {
		c := g.columns(g.view())
		check(t, comparePopular(c))
		var deletes []command.Record
		for _, p := range c.Scores.Top()[:200] {
			deletes = append(deletes, command.Delete{ID: string(p.ID())})
		}
		g.write(deletes...)
	}
}

func TestTracker_CostsNothingOnceItIsNotRead(t *testing.T) {
	t.Parallel()
	g := loaded(t, 0, 1000)
	c := g.columns(g.view())
	c.Scores.Top()
	for range 3 {
		var records []command.Record
		for i := range 1000 {
			records = append(records, signal(fmt.Sprint("i", i), 1000))
		}
		g.write(records...)
	}
	if n := len(c.cache.tableTrackers); n != 0 {
		t.Errorf("%d ranges are still followed", n)
	}
	check(t, comparePopular(g.columns(g.view())))
}

// withSignals returns a group in which each of 1,000 items has a signal.
func withSignals(t *testing.T, budget int64) *group {
	g := loaded(t, budget, 1000)
	var records []command.Record
	for i := range 1000 {
		records = append(records, signal(fmt.Sprint("i", i), 1000))
	}
	g.write(records...)
	return g
}

func TestReadMasses_KeepsThemIfThereIsRoom(t *testing.T) {
	t.Parallel()
	for budget, builds := range map[int64]int64{16 << 10: 3, 1 << 20: 1} {
		g := withSignals(t, budget)
		for range 3 {
			check(t, compare(g.view(), entity.DefaultCollection().ID))
			g.write(signal("i0", 1000))
		}
		if u := g.budget.Usage()[memory.Signals]; u.Builds != builds || (u.LostBytes > 0) != (builds > 1) {
			t.Errorf("budget %d: the usage is %+v, want %d builds", budget, u, builds)
		}
	}
}

// shortDeadline ends after so many reads.
type shortDeadline struct {
	context.Context
	reads int
}

func (d *shortDeadline) Err() error {
	d.reads--
	if d.reads < 0 {
		return context.DeadlineExceeded
	}
	return nil
}

func TestScan_IsFinishedByReadersWithShortDeadlinesWhileItemsChange(t *testing.T) {
	t.Parallel()
	g, rng := withSignals(t, 0), rand.New(rand.NewPCG(1, 2))
	schema := entity.DefaultCollection()
	cache := g.columns(g.view()).Scores.signalCache()
	cache.account.Lock()
	s := cache.begin(&schema, 1000)
	s.started = true // No task helps.
	cache.account.Unlock()

	first, readers := g.view(), 0
	for complete := false; !complete; complete, _ = s.state() {
		g.write(randomWrites(rng, "default", 1000, 50)...)
		view := g.view()
		view.Until(&shortDeadline{context.WithoutCancel(t.Context()), 200})
		if err := s.scan(view); err != nil && !errors.Is(err, context.DeadlineExceeded) {
			t.Fatal(err)
		}
		readers++
	}
	if readers < 3 || readers > 20 {
		t.Errorf("the scan took %d readers", readers)
	}
	check(t, errors.Join(compare(first, schema.ID), compare(g.view(), schema.ID)))
}
