package panel

import (
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/query/recommend"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/memory"
	"github.com/tidaldb/tidal/testenv"
)

// The two packages do not import each other.
var _ = [1]struct{}{}[entity.FirstAlias-recommend.FirstAlias]

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// group applies a log to a store. Its collections have the signal types view, shown and no.
type group struct {
	t      testing.TB
	store  *state.Store
	budget *memory.Budget
	m      *apply.Machine
	next   uint64
	now    int64 // Unix ms
}

func newGroup(t testing.TB, budget int64, collections ...string) *group {
	opts := state.Options{FS: vfs.NewMem(), Dir: "/state", Budget: memory.NewBudget(budget)}
	genesis := membership.Genesis{Members: []membership.Member{{ID: 1, Name: "a", Incarnation: ident.Incarnation{1}, Role: membership.RoleVoter}}}
	pos := state.Position{Applied: ident.EntryID{Term: 1, Index: 1}, Conf: genesis.ConfState()}
	check(t, opts.FS.MkdirAll("/copies", 0o700))
	check(t, state.Create(opts, pos, func(b *state.Batch) error { return apply.Bootstrap(b, genesis.Roster()) }))
	store, err := state.Open(opts)
	check(t, err)
	t.Cleanup(func() { check(t, store.Close()) })
	m, err := apply.New(store)
	check(t, err)
	g := &group{t: t, store: store, budget: opts.Budget, m: m, next: 2, now: 1_760_000_000_000}
	for _, feature := range []ident.Capabilities{ident.CapSearch, ident.CapInteractions, ident.CapFinding} {
		g.apply(command.EncodeFeature(feature))
	}
	for _, name := range collections {
		g.declare(name, false)
	}
	return g
}

func (g *group) declare(name string, noInteractions bool) {
	schema := entity.DefaultCollection().Schema
	schema.Types = append(schema.Types, entity.SignalType{Name: "shown"}, entity.SignalType{Name: "no"})
	schema.Meanings, schema.NoInteractions = map[string]entity.Meaning{"no": entity.Dislike}, noInteractions
	g.write(command.Collection{Name: name, Schema: schema})
}

func (g *group) apply(data []byte) {
	e := &pb.Entry{Term: new(uint64(1)), Index: new(g.next), Type: pb.EntryNormal.Enum(), Data: data}
	g.next++
	check(g.t, g.m.Apply([]*apply.Run{{Entries: []*pb.Entry{e}}}))
}

func (g *group) write(records ...command.Record) {
	for some := range slices.Chunk(records, 1000) {
		g.now++
		g.apply(command.EncodeWrites(ident.MakeStamp(g.now), [][]byte{command.EncodeWrite(command.Write{Records: some})}))
	}
}

// view returns a view that is closed at the end of the test, at the latest.
func (g *group) view() *state.View {
	view := g.store.NewView()
	g.t.Cleanup(func() { check(g.t, view.Close()) })
	return view
}

func signal(collection string, user, item int, typ string) command.Record {
	return command.Signal{Collection: collection, User: fmt.Sprint("u", user), Item: fmt.Sprint("i", item), Type: typ, Milli: 1000}
}

func item(collection string, n int) command.Record {
	return command.Item{Collection: collection, ID: fmt.Sprint("i", n), Attrs: []byte(`{}`)}
}

// collection has the number of the first collection that a group declares.
func collection(entries int) *entity.Collection {
	return &entity.Collection{ID: 2, Schema: entity.Schema{PanelEntries: entries}}
}

// likes returns what goes with the items that have the first numbers and aliases.
func likes(p *recommend.Panel) []recommend.Scored {
	r := recommend.Request{}
	for n := range uint32(8) {
		r.Given = append(r.Given, recommend.Given{Item: 1 + n}, recommend.Given{Item: entity.FirstAlias + n})
	}
	return slices.Collect(p.Rank(r, &recommend.Neighbours{}).All())
}

// use returns what a reader finds in the present state.
func (g *group) use(c *entity.Collection, o Options) (found []recommend.Scored, entries int, ready bool) {
	view := g.store.NewView()
	ready, err := Use(view, c, o, func(p *recommend.Panel) { found, entries = likes(p), p.Entries() })
	if closed := view.Close(); err != nil || closed != nil {
		g.t.Error(err, closed)
	}
	return found, entries, ready
}

// A panel that has followed the commits is the one that a scan finds, whoever else reads it meanwhile.
func TestUse_EqualsAScan(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for seed := range uint64(8) {
		rng, g := rand.New(rand.NewPCG(seed, 1)), newGroup(t, []int64{0, 1}[seed/4], "a", "b")
		c, o := collection([]int{0, 120}[seed%2]), Options{Shards: int(seed / 2 % 2 * 2), Exact: true}
		for step := range 60 {
			var records []command.Record
			for range 1 + rng.IntN(40) {
				name, user, n := []string{"a", "a", "b"}[rng.IntN(3)], rng.IntN(150), rng.IntN(30)
				switch rng.IntN(20) {
				case 0:
					records = append(records, command.Delete{Collection: name, ID: fmt.Sprint("i", n)})
				case 1, 2, 3:
					records = append(records, item(name, n))
				case 4:
					records = append(records, command.DeleteUser{Collection: name, User: fmt.Sprint("u", user)})
				default:
					records = append(records, signal(name, user, n, []string{"view", "view", "view", "shown", "no"}[rng.IntN(5)]))
				}
			}
			g.now += rng.Int64N(5 * 24 * time.Hour.Milliseconds()) // Generations begin and end.
			var other sync.WaitGroup
			other.Go(func() { g.use(c, Options{Shards: o.Shards}) })
			if step == 40 {
				g.declare("a", true)
				g.declare("a", false)
			}
			g.write(records...)
			other.Wait()
			got, _, ready := g.use(c, o)
			want, err := build(g.view(), c.ID, shapeOf(c.PanelLimit(), o.Shards, math.MaxInt64), math.MaxInt)
			check(t, err)
			if !ready || !reflect.DeepEqual(got, likes(want)) || step == 30 && len(got) == 0 {
				t.Fatalf("seed %d, step %d: ready %t with\n%v\nwant\n%v", seed, step, ready, got, likes(want))
			}
		}
	}
}

// The panel of a large collection is built and updated in the background. A deleted user leaves it at once.
func TestUse_LeavesALargePanelToTheTask(t *testing.T) {
	testenv.Slow(t)
	const users, each = 2100, 100
	synctest.Test(t, func(t *testing.T) {
		g, c := newGroup(t, 0, "a"), collection(0)
		var records []command.Record
		for n := range users * each {
			records = append(records, signal("a", n/each, (n+n/each)%1000, "view"))
		}
		g.write(records...)
		if usage := g.budget.Usage()[memory.Samples]; usage.Bytes != 0 {
			t.Errorf("a collection without personal requests takes %d bytes", usage.Bytes)
		}
		want := func(when string, o Options, entries int) {
			t.Helper()
			if _, got, _ := g.use(c, o); got != entries {
				t.Fatalf("%s: %d entries, want %d", when, got, entries)
			}
		}
		want("at the first request", Options{}, 0)
		beat.Sleep(t.Context(), time.Second)
		want("a second later", Options{}, users*each)
		if usage := g.budget.Usage()[memory.Samples]; usage.Bytes < users*each*16 {
			t.Errorf("the panel counts as %d bytes", usage.Bytes)
		}
		g.write(signal("a", users, 1, "view"), signal("a", users, 2, "view"), signal("a", users+1, 2, "view"))
		want("right after a write", Options{}, users*each)
		beat.Sleep(t.Context(), time.Second)
		want("a second after it", Options{}, users*each+2)
		g.write(signal("a", users+1, 3, "view"))
		last := g.next - 1
		want("in a read that asks for an earlier write", Options{MinIndex: last - 1}, users*each+2)
		want("in an exact read", Options{Exact: true}, users*each+4)
		g.write(signal("a", users+1, 3, "no"))
		want("in a read that asks for the last write", Options{MinIndex: g.next - 1}, users*each+2)
		g.write(signal("a", users+1, 3, "view"))
		want("in another exact read", Options{Exact: true}, users*each+4)
		g.write(command.DeleteUser{Collection: "a", User: "u0"})
		want("after a deletion", Options{}, (users-1)*each+4)

		g.write(signal("a", 1, 999, "view"), signal("a", users, 3, "view"))
		earlier := g.view()
		g.write(command.DeleteUser{Collection: "a", User: "u1"})
		want("after a deletion, which leaves other changes to the task", Options{}, (users-2)*each+4)
		_, err := Use(earlier, c, Options{Exact: true}, func(*recommend.Panel) {})
		check(t, err)
		want("after an update from a view that has the deleted user", Options{}, (users-2)*each+5)

		g.write(signal("a", 0, 3, "view")) // The store is closed while the task waits.
	})
}

// The task pauses after a slow update. Deletions do not wait for it, and neither does a log that fills up.
func TestWork_Pauses(t *testing.T) {
	testenv.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		g, c := newGroup(t, 0, "a"), collection(0)
		var records []command.Record
		for n := range smallEntries + 200 {
			records = append(records, signal("a", n/100, n%1000, "view"))
		}
		g.write(records...)
		g.use(c, Options{})
		beat.Sleep(t.Context(), time.Second)
		_, entries, _ := g.use(c, Options{})
		want := func(when string, added int) {
			t.Helper()
			if _, got, _ := g.use(c, Options{}); got != entries+added {
				t.Fatalf("%s: %d entries were added, want %d", when, got-entries, added)
			}
		}

		// Updates take no fake time, so the test begins the pause.
		all, err := state.CacheOf[*cache](g.view(), memory.Samples, nil)
		check(t, err)
		locked := func(do func(*watch)) {
			all.account.Lock()
			defer all.account.Unlock()
			do(all.watches[c.ID])
		}
		pause := func(w *watch) { w.resumes = time.Now().Add(longestPause) }

		locked(pause)
		g.write(signal("a", 0, 999, "view"), command.DeleteUser{Collection: "a", User: "u1"})
		beat.Sleep(t.Context(), longestPause-time.Second)
		want("during a pause", -100)
		beat.Sleep(t.Context(), 2*time.Second)
		want("after the pause", -99)

		locked(pause)
		g.write(signal("a", 0, 998, "view"))
		locked(func(w *watch) {
			for len(w.log) < urgentChanges {
				w.note(w.log[0])
			}
		})
		beat.Sleep(t.Context(), time.Second)
		want("after many changes", -98)
	})
}

func TestPauseAfter(t *testing.T) {
	t.Parallel()
	for took, want := range map[time.Duration]time.Duration{
		time.Millisecond:       50 * time.Millisecond,
		40 * time.Millisecond:  2 * time.Second,
		300 * time.Millisecond: usualPause,
		time.Second:            10 * time.Second,
		time.Minute:            longestPause,
	} {
		if got := pauseAfter(took); got != want {
			t.Errorf("the pause after an update of %v is %v, want %v", took, got, want)
		}
	}
}

func TestShapeOf_FitsTheBudget(t *testing.T) {
	t.Parallel()
	room := memory.NewBudget(0).Open(memory.Samples).Largest()
	for _, c := range []struct {
		shards  int
		room    int64
		entries int
	}{{0, room, entity.DefaultPanelEntries}, {8, room, entity.DefaultPanelEntries / 8}, {0, 1_000_000 * recommend.MostEntryBytes, 1_000_000}, {0, 1, leastEntries}} {
		if got := shapeOf(entity.DefaultPanelEntries, c.shards, c.room); got.Entries != c.entries {
			t.Errorf("%d shards in %d bytes have %d entries each, want %d", c.shards, c.room, got.Entries, c.entries)
		}
	}
}

func TestWarm_IsNotDoneWithAPanelThatIsNotKept(t *testing.T) {
	g := newGroup(t, 64<<20, "c")
	g.write(signal("c", 1, 1, "view"), signal("c", 1, 2, "view"))
	early := g.view()
	g.write(signal("c", 2, 1, "view"))

	for i, view := range []*state.View{early, g.view()} {
		kept, err := Warm(view, collection(1000), 0)
		check(t, err)
		if cached := g.budget.Usage()[memory.Samples].Bytes > 0; kept != cached || kept != (i == 1) {
			t.Errorf("view %d: Warm returns %t, and the cache has a panel: %t", i, kept, cached)
		}
	}
}
