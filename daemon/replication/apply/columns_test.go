package apply

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/query/querytest"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/testenv"
)

// shop is a group with a model of the prices of its items.
type shop struct {
	*group
	prices map[int]int
}

func newShop(t *testing.T, items int) *shop {
	s := &shop{newCurrentGroup(t), map[int]int{}}
	t.Cleanup(func() { s.close() })
	var records []command.Record
	for i := range items {
		records = append(records, s.offer(i, i%100))
	}
	if len(records) > 0 {
		s.write(records...)
	}
	return s
}

func (s *shop) offer(i, price int) command.Record {
	s.prices[i] = price
	return doc(fmt.Sprint(i), fmt.Sprintf(`{"own%d":true,"price":%d}`, i%500, price))
}

func (s *shop) remove(i int) command.Record {
	delete(s.prices, i)
	return command.Delete{ID: fmt.Sprint(i)}
}

// rated returns an item with a map of so many users, whom no other item has.
func rated(id string, users int) command.Record {
	attrs := []byte(`{"ratings":{"":1`)
	for user := range users {
		attrs = fmt.Appendf(attrs, `,"%s%04d":1`, id, user)
	}
	return doc(id, string(attrs)+`},"year":1994}`)
}

// change writes, creates and deletes some items.
func (s *shop) change(rng *rand.Rand) {
	var records []command.Record
	for range 30 {
		if i := rng.IntN(4000); rng.IntN(3) == 0 {
			records = append(records, s.remove(i))
		} else {
			records = append(records, s.offer(i, rng.IntN(100)))
		}
	}
	records = append(records, rated(fmt.Sprint("rated", rng.IntN(3)), rng.IntN(1000)))
	s.write(records...)
}

// check scrubs the state, and compares a range of prices with the model.
func (s *shop) check(when string) {
	s.t.Helper()
	want := 0
	for _, price := range s.prices {
		if 20 <= price && price <= 40 {
			want++
		}
	}
	view := s.store.NewView()
	within := filter.Filter{{Attribute: "price", Ranges: []filter.Range{{From: "20", To: "40"}}}}
	got, err := querytest.Search(view, query.SearchRequest{Collection: "default", Filter: within})
	if err := errors.Join(err, view.Close(), s.scrub()); err != nil || got.Matches != want {
		s.t.Fatalf("%s: %d matches, want %d; error %v", when, got.Matches, want, err)
	}
}

// commit changes the store behind the back of the machine.
func (g *group) commit(fill func(*state.Batch)) {
	g.t.Helper()
	b := g.store.NewBatch()
	fill(b)
	if err := errors.Join(b.Commit(g.store.Position()), b.Close()); err != nil {
		g.t.Fatal(err)
	}
}

// columnPairs returns the pairs of the tables of the columns, and the sum of their sizes.
func (g *group) columnPairs() (pairs [][2][]byte, bytes int) {
	g.t.Helper()
	view := g.store.NewView()
	lower, upper := entity.AllColumnBounds()
	err := view.Scan(lower, upper, func(key, value []byte) error {
		pairs = append(pairs, [2][]byte{slices.Clone(key), slices.Clone(value)})
		bytes += len(key) + len(value)
		return nil
	})
	if err := errors.Join(err, view.Close()); err != nil {
		g.t.Fatal(err)
	}
	return pairs, bytes
}

// asEarlierRelease calls write, and leaves the columns as they were before, as a release does that has none.
func (g *group) asEarlierRelease(write func()) {
	pairs, _ := g.columnPairs()
	write()
	g.commit(func(b *state.Batch) {
		b.DeleteRange(entity.AllColumnBounds())
		for _, p := range pairs {
			b.Set(p[0], p[1])
		}
	})
	g.close()
	g.open()
}

// convert converts one block with a view from before the call of between.
func (g *group) convert(between func()) bool {
	g.t.Helper()
	view := g.store.NewView()
	between()
	more := g.m.Convert(view)
	if err := view.Close(); err != nil {
		g.t.Fatal(err)
	}
	return more
}

func TestConvert_ReplacesTheColumnsThatAnEarlierReleaseHasLeftBehind(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	s, rng := newShop(t, 3500), rand.New(rand.NewPCG(1, 2))
	s.asEarlierRelease(func() { s.change(rng) })
	s.check("before the conversion")

	steps := 0
	for ; s.convert(func() { s.change(rng) }); steps++ {
		s.check(fmt.Sprint("after step ", steps))
		if steps == 1 {
			s.close()
			s.open()
		}
	}
	if steps != 4 {
		t.Errorf("four blocks took %d steps, although a restart keeps the converted ones", steps)
	}
	s.check("after the conversion")

	s.asEarlierRelease(func() { s.write(command.Signal{Item: "1", Type: "view", Milli: 1000}) })
	if s.convert(func() {}) {
		t.Error("a signal has voided the columns")
	}
}

// The view of the step shows no later block, so the step would take the collection for complete.
func TestConvert_FindsABlockThatBeginsDuringTheLastStep(t *testing.T) {
	t.Parallel()
	s := newShop(t, 1000)
	s.asEarlierRelease(func() { s.write(s.offer(0, 30)) })
	s.convert(func() {
		for i := 1000; i < 1100; i++ {
			s.write(s.offer(i, 30))
		}
	})
	s.check("after the first step")
	for s.convert(func() {}) {
	}
	s.check("after the conversion")
}

func TestColumns_OfMapsKeyedByUserHaveFewKeys(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for _, users := range []int{5, 60, 2000} {
		s := newShop(t, 0)
		for i := range 200 {
			s.write(rated(fmt.Sprint("r", i), users))
		}
		if pairs, _ := s.columnPairs(); len(pairs) > 300 {
			t.Errorf("200 items with %d users each have %d pairs in the columns", users, len(pairs))
		}
		s.check(fmt.Sprint("with ", users, " users"))
	}
}

func TestColumns_KeepLittleOfWhatIsGone(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const items = 1500
	s, rng := newShop(t, items), rand.New(rand.NewPCG(1, 2))
	_, fresh := s.columnPairs()
	for range 3000 {
		s.write(s.offer(rng.IntN(items), rng.IntN(100)))
	}
	if _, bytes := s.columnPairs(); bytes > fresh*3/2 {
		t.Errorf("updates have grown the columns from %d to %d bytes", fresh, bytes)
	}
	s.check("after the updates")

	for some := range slices.Chunk(rng.Perm(items), 7) {
		var records []command.Record
		for _, i := range some {
			records = append(records, s.remove(i))
		}
		s.write(records...)
	}
	if pairs, _ := s.columnPairs(); len(pairs) != 1 {
		t.Errorf("%d pairs are left of no item, want only the status", len(pairs))
	}
	s.check("after the deletions")
}

func TestScrub_FindsWrongColumns(t *testing.T) {
	t.Parallel()
	price := column.Of("price")
	for name, damage := range map[string]func(b *state.Batch, key, value []byte){
		"a lost block": func(b *state.Batch, key, _ []byte) {
			if k, ok := column.ParseBlockKey(key); ok && k.Column == price {
				b.Delete(key)
			}
		},
		"another value": func(b *state.Batch, key, value []byte) {
			if k, ok := column.ParseBlockKey(key); ok && k.Column == price {
				b.Set(key, []byte(strings.Replace(string(value), "56", "65", 1)))
			}
		},
		"lost signatures": func(b *state.Batch, key, _ []byte) {
			if k, ok := column.ParseBlockKey(key); ok && k.Column == column.Signatures(0) {
				b.Delete(key)
			}
		},
		"lost marks of spilled items": func(b *state.Batch, key, _ []byte) {
			if k, ok := column.ParseBlockKey(key); ok && k.Column == column.Spilled {
				b.Delete(key)
			}
		},
		"a wrong value of a spilled item": func(b *state.Batch, key, value []byte) {
			if k, ok := column.ParseBlockKey(key); ok && k.Column == column.Of("year") {
				b.Set(key, []byte(strings.Replace(string(value), "1994", "1949", 1)))
			}
		},
		"lost bounds": func(b *state.Batch, _, _ []byte) {
			b.DeleteRange(column.GroupKeys(entity.DefaultCollection().ID, price))
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newShop(t, 10)
			s.write(rated("few", 100), rated("many", 1000))
			s.check("before the damage")
			pairs, _ := s.columnPairs()
			s.commit(func(b *state.Batch) {
				for _, p := range pairs {
					damage(b, p[0], p[1])
				}
			})
			if mismatch, ok := errors.AsType[*MismatchError](s.scrub()); !ok || mismatch.What != "columns" {
				t.Errorf("the scrub returns %v", s.scrub())
			}
		})
	}
}
