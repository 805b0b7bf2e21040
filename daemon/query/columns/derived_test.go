package columns

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/budget"
	"github.com/tidaldb/tidal/testenv"
)

// rated returns an item with a price, and with a map of 200 users whom no other item has. The map comes first among its attributes.
func rated(i int, more map[string]any) command.Item {
	byUser := map[string]any{}
	for user := range 200 {
		byUser[fmt.Sprintf("u%d-%d", i, user)] = 4
	}
	for key, value := range more {
		byUser[key] = value
	}
	attrs, _ := json.Marshal(map[string]any{"liked": byUser, "price": i}) // It has only numbers and texts.
	return command.Item{ID: fmt.Sprint("i", i), Attrs: attrs}
}

func withRatings(t *testing.T, items int) *group {
	g := newGroup(t, 0)
	g.number()
	var records []command.Record
	for i := range items {
		records = append(records, rated(i, nil))
	}
	g.write(records...)
	return g
}

func TestAttribute_BesideAMapHasAColumn(t *testing.T) {
	t.Parallel()
	g := withRatings(t, 300)
	price := g.columns(g.view()).Attribute("price")
	if derived := price.derivedIn(0, price.stored(0)); derived.Len() > 0 || price.Bounds(0) == column.Unbounded {
		t.Errorf("the prices of %d items are derived, and the bounds are %v", derived.Len(), price.Bounds(0))
	}
}

func TestAttribute_ThatIsAddedToAFullPlaceGetsAColumn(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const items = 700
	for name, users := range map[string]int{"small maps": 50, "large maps": 100} {
		g := newGroup(t, 0)
		g.number()
		for _, more := range []string{``, `,"sale":true`} {
			var records []command.Record
			for i := range items {
				byUser := map[string]int{}
				for k := range users {
					byUser[fmt.Sprint("u", (i*users+k)%2500)] = 4
				}
				ratings, _ := json.Marshal(byUser) // It has only numbers.
				records = append(records, command.Item{ID: fmt.Sprint("i", i), Attrs: fmt.Appendf(nil, `{"ratings":%s%s}`, ratings, more)})
			}
			g.write(records...)
		}

		// The path has to be seen in a few items before it counts as frequent.
		sale := g.columns(g.view()).Attribute("sale")
		if derived := sale.derivedIn(0, sale.stored(0)); derived.Len() > 10 {
			t.Errorf("beside %s, the attribute is derived for %d of %d items", name, derived.Len(), items)
		}
	}
}

// stocked returns an item with a map of the stores for which has is true.
func stocked(i, stores int, has func(store int) bool, value any) command.Item {
	byStore := map[string]any{}
	for store := range stores {
		if has(store) {
			byStore[fmt.Sprint("s", store)] = value
		}
	}
	attrs, _ := json.Marshal(map[string]any{"stock": byStore}) // It has only numbers and texts.
	return command.Item{ID: fmt.Sprint("i", i), Attrs: attrs}
}

func inAllStores(int) bool { return true }

// derivedAmong returns for how many keys of the map the value of the item with a number would be read from the item.
func derivedAmong(c *Columns, stores int, number uint32) (derived int) {
	for store := range stores {
		key := c.Attribute(fmt.Sprint("stock.s", store))
		if items := key.derivedIn(0, key.stored(0)); items.Has(number) {
			derived++
		}
	}
	return derived
}

func TestKeyOfAMap_HasAColumnIfTheItemsShareIt(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const items = 40
	rng := rand.New(rand.NewPCG(1, 1))
	for name, test := range map[string]struct {
		stores int
		has    func(int) bool
		value  any
	}{
		"all stores":  {800, inAllStores, 3},
		"most stores": {800, func(int) bool { return rng.IntN(4) > 0 }, 3},
		"times":       {800, inAllStores, "2026-01-31T12:00:00Z"},
		"a chain":     {2500, inAllStores, 3},
	} {
		g := newGroup(t, 0)
		g.number()
		var records []command.Record
		for i := range items {
			records = append(records, stocked(i, test.stores, test.has, test.value))
		}
		g.write(records...)

		if derived := derivedAmong(g.columns(g.view()), test.stores, items); derived > 0 {
			t.Errorf("%s: %d keys are read from the last item", name, derived)
		}
		check(t, compare(g.view(), entity.DefaultCollection().ID, "stock.s7", "stock.s799"))
	}
}

func TestKeyOfAMap_ThatAllItemsGainGetsAColumn(t *testing.T) {
	t.Parallel()
	const items, stores = 20, 800
	g := newGroup(t, 0)
	g.number()
	for _, opened := range []int{stores - 1, stores} {
		var records []command.Record
		for i := range items {
			records = append(records, stocked(i, opened, inAllStores, 3))
		}
		g.write(records...)
	}

	if derived := derivedAmong(g.columns(g.view()), stores, items); derived > 0 {
		t.Errorf("%d keys are read from the last item", derived)
	}
	check(t, apply.Scrub(g.view(), nil))
}

func TestKeysOfAMap_ThatFewItemsShareGetFewColumns(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const items, users, mostColumns = 100, 3000, 512
	g, rng := newGroup(t, 0), rand.New(rand.NewPCG(1, 1))
	g.number()
	var records []command.Record
	for i := range items {
		records = append(records, stocked(i, users, func(int) bool { return rng.IntN(6) == 0 }, 3))
	}
	g.write(records...)

	c, columns := g.columns(g.view()), 0
	for user := range users {
		if !c.Attribute(fmt.Sprint("stock.s", user)).storedBounds(0).Empty() {
			columns++
		}
	}
	if columns != mostColumns {
		t.Errorf("%d keys have columns, want %d", columns, mostColumns)
	}
}

func TestPart_OutlastsTheChangeOfAnItemWithoutItsPath(t *testing.T) {
	t.Parallel()
	g := withRatings(t, 10)
	before := g.columns(g.view()).Attribute("liked.u3-5").BlockOf(4)
	g.write(rated(4, map[string]any{"bob": 1}))
	if after := g.columns(g.view()).Attribute("liked.u3-5").BlockOf(4); after != before || after.Len() != 1 {
		t.Errorf("the part was derived again, or has %d values instead of 1", after.Len())
	}
}

// A deletion leaves the cells and the signature of its item as they are, but later views can no longer read the item.
func TestDerivedValues_OfADeletedItemStayInEarlierViews(t *testing.T) {
	t.Parallel()
	g := withRatings(t, 10)
	g.write(rated(3, map[string]any{"ann": 4}), command.Item{ID: "text", Attrs: []byte(`{"text":"` + longText + `2"}`)})
	earlier := g.view()
	check(t, compare(earlier, entity.DefaultCollection().ID, "liked.u0-0"))
	g.columns(earlier).Attribute("liked.ann").shared() // The cache follows these columns from before the deletion on.
	g.columns(earlier).Attribute("text").shared()

	g.write(command.Delete{ID: "i3"}, command.Delete{ID: "text"})
	for _, view := range []*state.View{g.view(), earlier} {
		check(t, compare(view, entity.DefaultCollection().ID, "liked.ann", "text"))
	}
}

func TestKeyOfAMap_IsReadOnlyFromTheItemsThatHaveIt(t *testing.T) {
	t.Parallel()
	g := withRatings(t, 300)
	c := g.columns(g.view())
	key := c.Attribute("liked.u77-5")
	items := c.Exists()
	key.Keep(filter.Condition{Any: true}, items)

	const falsePositives = 2
	if derived := key.derivedIn(0, key.stored(0)); items.Len() != 1 || derived.Len() > 1+falsePositives {
		t.Errorf("%d items are selected, want 1, and %d are read", items.Len(), derived.Len())
	}
}

func TestPart_IsDerivedAgainOnlyAfterOneOfItsItemsHasChanged(t *testing.T) {
	t.Parallel()
	g := newGroup(t, 0)
	g.number()
	listed := func(i, length int) command.Record {
		attrs, _ := json.Marshal(map[string]any{"list": rand.New(rand.NewPCG(1, 1)).Perm(length)}) // It has only numbers.
		return command.Item{ID: fmt.Sprint("i", i), Attrs: attrs}
	}
	for i := range 100 {
		g.write(listed(i, 800))
	}

	before := g.columns(g.view()).Attribute("list")
	first, second := before.BlockOf(1), before.BlockOf(100)
	g.write(listed(99, 900))

	after := g.columns(g.view()).Attribute("list")
	if after.BlockOf(1) != first || after.BlockOf(100) == second {
		t.Error("the wrong part was derived again")
	}
	if was, is := len(valuesOf(before, 100)), len(valuesOf(after, 100)); was != 800 || is != 900 {
		t.Errorf("the list had %d elements and has %d, want 800 and 900", was, is)
	}
}

func TestParts_AreChargedToTheReadOneAtATime(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const items, elements = 3 * column.PartItems, 1500
	g := newGroup(t, 0)
	g.number()
	for i := range items {
		list := make([]int, elements)
		for k := range list {
			list[k] = i*elements + k
		}
		attrs, _ := json.Marshal(map[string]any{"list": list}) // It has only numbers.
		g.write(command.Item{ID: fmt.Sprint("i", i), Attrs: attrs})
	}

	pool, view := budget.NewPool(1, 1<<30), g.view()
	ctx, request := pool.Open(t.Context(), "key")
	defer request.Close()
	turn := request.Turn(ctx)
	check(t, turn.Begin())
	defer turn.End(false)
	view.Charge(turn)

	c := Open(view, new(entity.DefaultCollection()))
	largest := 0
	for b := range c.Attribute("list").Blocks(0, BitsOf(c.Exists(), 0)) {
		largest = max(largest, b.Bytes())
	}
	charged := pool.Usage().Bytes
	var err error
	c.Close(&err)
	check(t, err)

	if left := pool.Usage().Bytes; largest <= unchargedBytes || charged <= largest-unchargedBytes || charged > largest || left != 0 {
		t.Errorf("the largest part has %d bytes; %d are charged, and %d after the read", largest, charged, left)
	}
}

// The path gets a column once it is frequent, so its values move between the items and their cells. Caches see every step.
func TestKeyOfAMap_FollowsPatches(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const items = 70
	g, rng := withRatings(t, items), rand.New(rand.NewPCG(1, 2))
	for step := range 150 {
		more := map[string]any{}
		for _, key := range []string{"ann", fmt.Sprint("rare", step/6)} {
			if rng.IntN(3) > 0 {
				more[key] = []any{rng.IntN(1000), longText + "1", rng.Perm(800)}[rng.IntN(3)]
			}
		}
		g.write(rated([]int{0, 1, items - 1}[rng.IntN(3)], more))
		if err := compare(g.view(), entity.DefaultCollection().ID, "liked.ann", fmt.Sprint("liked.rare", step/6)); err != nil {
			t.Fatalf("step %d: %v", step, err)
		}
	}
	check(t, apply.Scrub(g.view(), nil))
}
