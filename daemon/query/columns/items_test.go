package columns

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/memory"
)

// compareItems fails the test unless Item returns for each number what the view has.
func compareItems(t *testing.T, view *state.View) {
	t.Helper()
	schema := entity.DefaultCollection()
	c := Open(view, &schema)
	for n := uint32(1); n < c.Index().Next; n++ {
		stored, _, err := view.Get(entity.AppendNumberKey(nil, schema.ID, n))
		check(t, err)
		wantID := string(stored)
		want, _, err := view.Get(entity.AppendItemKey(nil, schema.ID, wantID))
		check(t, err)
		want = bytes.Clone(want)

		id, got, err := c.Item(n)
		check(t, err)
		if id != wantID || !bytes.Equal(got, want) {
			t.Fatalf("number %d is %q with %q at revision %d, want %q with %q", n, id, got, view.Revision(), wantID, want)
		}
	}

	var err error
	c.Close(&err)
	check(t, err)
}

// Views of several ages read in turns, while items are replaced, deleted, and created again with other numbers.
func TestItem_ReturnsWhatTheViewHas(t *testing.T) {
	t.Parallel()
	const items = 20
	for _, budget := range []int64{0, 1, 16 << 10} {
		g, rng := loaded(t, budget, items), rand.New(rand.NewPCG(uint64(budget), 0))
		views := []*state.View{g.view()}
		for range 40 {
			g.write(randomWrites(rng, "default", items, 3)...)
			views = append(views, g.view())
			compareItems(t, views[max(0, len(views)-1-rng.IntN(4))])
			compareItems(t, views[rng.IntN(len(views))])
		}

		kept, err := state.CacheOf(g.view(), memory.Records, newRecords)
		check(t, err)
		for item, r := range kept.byNumber {
			if kept.byKey[r.key] != r {
				t.Errorf("number %d keeps a record that the budget no longer counts", item.number)
			}
		}
		if budget == 0 && len(kept.byNumber) == 0 {
			t.Error("no number leads to its record")
		}
	}
}
