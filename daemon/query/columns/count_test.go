package columns

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// compareCounts returns an error unless Count gives what plain counting of the values gives, for all items and for sparse sets.
func compareCounts(c *Columns, a *Attribute, values map[uint32][]string) error {
	for _, step := range []uint32{700, 3, 1} {
		items := c.NewSet()
		want, wantLong := map[string]uint32{}, false
		for n, spellings := range values {
			if n%step != 0 {
				continue
			}
			items.Add(n)

			distinct := map[string]bool{}
			for _, raw := range spellings {
				value, _, _ := entity.Value([]byte(raw))
				distinct[string(value)] = true
			}
			for value := range distinct {
				if len(value) > api.MaxFacetValueBytes {
					wantLong = true
				} else {
					want[value]++
				}
			}
		}

		counts := a.Count(items, CountOptions{MostValues: len(want)})
		ok := !counts.TooMany
		if got := byValue(counts); !ok || !maps.Equal(got, want) || counts.Long != wantLong {
			return fmt.Errorf("with a step of %d, the items have %d values (within the limit: %t, long ones: %t), want %d (long ones: %t) or other counts",
				step, len(got), ok, counts.Long, len(want), wantLong)
		}
		if !a.Count(items, CountOptions{MostValues: len(want) - 1}).TooMany {
			return fmt.Errorf("%d values are within a limit of one less", len(want))
		}
	}
	return nil
}

func byValue(counts Counts) map[string]uint32 {
	all := map[string]uint32{}
	for _, x := range counts.Values {
		all[x.Value] += x.Items
	}
	return all
}

func TestCount_TakesTheSpellingsOfAValueForOne(t *testing.T) {
	t.Parallel()
	g := newGroup(t, 0)
	g.number()
	for i, sizes := range []string{`[1,"1"]`, `"1"`, `[2,1]`, `[]`, `["2",2,3]`} {
		g.write(command.Item{ID: fmt.Sprint("i", i), Attrs: fmt.Appendf(nil, `{"size":%s}`, sizes)})
	}

	c := g.columns(g.view())
	counts := c.Attribute("size").Count(c.Exists(), CountOptions{MostValues: 10})
	if got, want := byValue(counts), (map[string]uint32{"1": 3, "2": 2, "3": 1}); !maps.Equal(got, want) {
		t.Errorf("the counts are %v, want %v", got, want)
	}
}

// A few items of each block have few values together, although the column has more than there are ordinals.
func TestCount_IsExactOnceTheOrdinalsAreUsedUp(t *testing.T) {
	t.Parallel()
	const items, valuesPerItem = 3 * column.BlockItems, 8
	g := newGroup(t, 0)
	g.number()
	var records []command.Record
	for i := range items {
		attrs := []byte(`{"tags":["all"`)
		for k := range valuesPerItem {
			attrs = fmt.Appendf(attrs, ",%d", i*valuesPerItem+k)
		}
		records = append(records, command.Item{ID: fmt.Sprint("i", i), Attrs: append(attrs, "]}"...)})
	}
	g.write(records...)

	for round := range 2 {
		c := g.columns(g.view())
		some := c.NewSet()
		for n := uint32(1); n <= items; n += 100 {
			some.Add(n)
		}

		tags := c.Attribute("tags")
		counts := tags.Count(some, CountOptions{MostValues: 10_000})
		if got := byValue(counts); counts.TooMany || len(got) != 1+valuesPerItem*some.Len() || int(got["all"]) != some.Len() {
			t.Errorf("round %d: %d items have %d values, and %d have the common one", round, some.Len(), len(got), got["all"])
		}
		if !tags.cached.ordinals.isFull() {
			t.Errorf("round %d: the ordinals are not used up", round)
		}
	}
}

func TestCount_StopsWhenItsRequestEnds(t *testing.T) {
	t.Parallel()
	g := newGroup(t, 0)
	g.number()
	g.write(command.Item{ID: "a", Attrs: []byte(`{"tags":["x","y","z"]}`)})

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	view := g.view()
	view.Until(ctx)
	c := Open(view, new(entity.DefaultCollection()))

	compared := 0
	c.Attribute("tags").Count(c.Exists(), CountOptions{MostValues: 10, Keeps: func(string) bool {
		compared++
		cancel()
		return true
	}})

	var err error
	c.Close(&err)
	if compared != 1 || !errors.Is(err, context.Canceled) {
		t.Errorf("%d values were compared, want 1; error %v", compared, err)
	}
}
