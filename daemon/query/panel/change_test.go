package panel

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query/recommend"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/budget"
	"github.com/tidaldb/tidal/testenv"
)

// compareWithScan fails unless the panel that has followed the commits has the histories that a scan finds for the first users.
func (g *group) compareWithScan(when string, o Options, users int) {
	g.t.Helper()
	c, view := collection(0), g.store.NewView()
	defer func() { check(g.t, view.Close()) }()
	scanned, err := build(view, c.ID, shapeOf(c.PanelLimit(), o.Shards, math.MaxInt64), math.MaxInt)
	check(g.t, err)

	for n := range users {
		requester, err := Read(view, c.ID, fmt.Sprint("u", n))
		check(g.t, err)
		var got recommend.History
		_, err = Use(view, c, o, func(p *recommend.Panel) { got, _ = p.History(requester.User) })
		check(g.t, err)
		if want, _ := scanned.History(requester.User); !slices.Equal(got.Items, want.Items) {
			g.t.Fatalf("%s: user %d has the interests\n%v\nwant\n%v", when, n, got.Items, want.Items)
		}
	}
}

// Signals of all meanings arrive in and out of the order of their times, many within the same second or millisecond.
func TestUpdate_KeepsTheHistoriesOfAScan(t *testing.T) {
	t.Parallel()
	const users = 6
	for seed := range uint64(testenv.Cases(40)) {
		rng, g := rand.New(rand.NewPCG(seed, 2)), newGroup(t, 0, "a")
		o := Options{Shards: []int{0, 64}[seed%2], Exact: true} // One of 64 shards keeps 9 interests of a user.
		for step := range 120 {
			var records []command.Record
			for range 1 + rng.IntN(8) {
				x := command.Signal{Collection: "a", User: fmt.Sprint("u", rng.IntN(users)), Item: fmt.Sprint("i", rng.IntN(20)), Type: "view", Milli: 1000}
				switch rng.IntN(16) {
				case 0:
					x.Type = "no"
				case 1, 2, 3:
					x.Type = "shown"
				}
				if rng.IntN(8) == 0 {
					x.At = g.now - []int64{0, 1, 3, 900, 5000}[rng.IntN(5)]
				}
				records = append(records, x)
			}
			g.write(records...)

			g.now += []int64{-1, 0, 0, 700}[rng.IntN(4)]
			if step == 60 {
				g.now += entity.GenerationHalfLives * entity.DefaultCollection().HalfLife.Milliseconds()
			}
			if rng.IntN(2) == 0 {
				g.compareWithScan(fmt.Sprintf("seed %d, step %d", seed, step), o, users)
			}
		}
	}
}

// In a record that is full of dislikes, each further signal pushes out one of the old interests.
func TestUpdate_DropsTheInterestsThatAFullRecordLoses(t *testing.T) {
	t.Parallel()
	const interests = 10
	g := newGroup(t, 0, "a")
	var records []command.Record
	for n := range entity.MaxInteractions {
		typ := "no"
		if n < interests {
			typ = "view"
		}
		records = append(records, signal("a", 0, n, typ))
	}
	g.write(records...)

	for n := range interests {
		g.compareWithScan(fmt.Sprint("after ", n, " further signals"), Options{Exact: true}, 1)
		g.write(signal("a", 0, entity.MaxInteractions+n, []string{"shown", "view"}[n%2]))
	}
}

// stepCounter counts the steps of a turn. Each read of the store is one.
type stepCounter struct {
	context.Context
	steps int
}

func (c *stepCounter) Err() error {
	c.steps++
	return c.Context.Err()
}

func TestUpdate_ReadsFewHistories(t *testing.T) {
	t.Parallel()
	const users = 500
	g, c := newGroup(t, 0, "a"), collection(0)
	signalOfEach := func(item int, typ string) {
		var records []command.Record
		for n := range users {
			records = append(records, signal("a", n, item, typ))
		}
		g.write(records...)
	}
	readsOfUpdate := func(view *state.View) int {
		counter := &stepCounter{Context: t.Context()}
		view.Charge(budget.Until(counter))
		_, err := Use(view, c, Options{Exact: true}, func(*recommend.Panel) {})
		check(t, err)
		return counter.steps
	}
	signalOfEach(1, "view")
	signalOfEach(2, "view")
	g.use(c, Options{})

	// One signal in 64 has the record of its user rewritten.
	for i, typ := range []string{"view", "shown", "view"} {
		signalOfEach(3+i, typ)
		if reads := readsOfUpdate(g.view()); reads > users/10 {
			t.Errorf("after a signal %q of each of %d users, an update reads the store %d times, want at most %d", typ, users, reads, users/10)
		}
	}
}
