package panel

import (
	"bytes"
	"errors"
	"fmt"
	"iter"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/apply"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/membership"
	"github.com/tidaldb/tidal/daemon/recommend"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/memory"
	"github.com/tidaldb/tidal/testenv"
)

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

func (g *group) collection(name string) entity.CollectionID {
	record, _, err := g.store.Get(entity.CollectionKey(name))
	check(g.t, err)
	c, err := entity.DecodeCollection(name, record)
	check(g.t, err)
	return c.ID
}

// sample returns the sample of a collection in the present state.
func (g *group) sample(name string) *sample {
	view := g.view()
	p, err := Read(view, g.collection(name), "")
	check(g.t, err)
	s, err := p.load()
	check(g.t, errors.Join(err, view.Close()))
	return s
}

func signal(collection string, user, item int, typ string) command.Record {
	return command.Signal{Collection: collection, User: fmt.Sprint("u", user), Item: fmt.Sprint("i", item), Type: typ, Milli: 1000}
}

func item(collection string, n int) command.Record {
	return command.Item{Collection: collection, ID: fmt.Sprint("i", n), Attrs: []byte(`{}`)}
}

// fill gives a collection items, and users who have each viewed one of twice as many.
func (g *group) fill(collection string, items, users int) {
	var records []command.Record
	for n := range items {
		records = append(records, item(collection, n))
	}
	for u := range users {
		records = append(records, signal(collection, u, u%items, "view"), signal(collection, u, u%(2*items), "view"))
	}
	g.write(records...)
}

// plainMembers reads all users of a view, and returns those with whom p compares.
func plainMembers(p *Panel) (members []*recommend.Member, err error) {
	all := map[entity.User]history{}
	for i, generation := range p.generations {
		lower, upper := entity.InteractionsBounds(p.c, generation, generation+1)
		err := p.view.Scan(lower, upper, func(key, value []byte) (err error) {
			h := all[entity.InteractionsUser(key)]
			h[i], err = entity.ReadInteractions(bytes.Clone(value))
			all[entity.InteractionsUser(key)] = h
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	users := slices.SortedFunc(maps.Keys(all), func(a, b entity.User) int { return bytes.Compare(a[:], b[:]) })
	for _, user := range users[:min(len(users), maxExamined)] {
		items, err := p.appendLatest(nil, all[user], entity.Interest)
		if err != nil {
			return nil, err
		}
		if len(items) > 0 && (p.like || user != p.user) && len(members) < recommend.MaxUsers {
			members = append(members, &recommend.Member{User: user, Items: items})
		}
	}
	return members, nil
}

// compare returns an error unless the sample of a view, and a ranking from it, are what plain reads of the view give.
func compare(view *state.View, c entity.CollectionID, user int) error {
	p, err := Read(view, c, fmt.Sprint("u", user))
	if err != nil {
		return err
	}
	if user%4 == 0 {
		p.Like(p.Items)
	}
	cohort, err := p.cohort()
	want, plainErr := plainMembers(p)
	ranking, rankErr := p.Rank()
	if err := errors.Join(err, plainErr, rankErr); err != nil {
		return err
	}
	var got []*recommend.Member
	for _, m := range cohort.All() {
		got = append(got, m)
	}
	if !slices.EqualFunc(got, want, func(a, b *recommend.Member) bool { return a.User == b.User && slices.Equal(a.Items, b.Items) }) {
		return fmt.Errorf("the %d members at revision %d differ from the %d in the view", len(got), view.Revision(), len(want))
	}
	if plain := p.newSample().Rank(recommend.Cohort{}.With(want)); !reflect.DeepEqual(slices.Collect(ranking.All()), slices.Collect(plain.All())) {
		return fmt.Errorf("the ranking at revision %d differs from that without an index", view.Revision())
	}
	return nil
}

// change writes something that may change the sample of a collection.
func (g *group) change(rng *rand.Rand, c string, items, users int) {
	var records []command.Record
	some := []int{1, 1, 5, 40, 40, 400}[rng.IntN(6)]
	switch draw := rng.IntN(100); {
	case draw < 45:
		for range some {
			typ := []string{"view", "view", "shown", "no"}[rng.IntN(4)]
			records = append(records, signal(c, rng.IntN(users+users/10), rng.IntN(2*items), typ))
		}
	case draw < 65:
		for range min(some, users/4) {
			records = append(records, command.DeleteUser{Collection: c, User: fmt.Sprint("u", rng.IntN(users))})
		}
	case draw < 78: // some of these items have signals, and so aliases
		for range min(some, 40) {
			records = append(records, item(c, rng.IntN(2*items)))
		}
	case draw < 91:
		for range min(some, 40) {
			records = append(records, command.Delete{Collection: c, ID: fmt.Sprint("i", rng.IntN(2*items))})
		}
	case draw < 96: // more than the log holds
		g.fill(c, items, users)
	case draw < 99:
		g.now += entity.GenerationHalfLives * entity.DefaultCollection().HalfLife.Milliseconds()
		g.fill(c, items, users-rng.IntN(users/2))
	default:
		g.declare(c, true)
		g.declare(c, false)
	}
	g.write(records...)
}

// Readers get exactly the sample of their view, also of an old one and of a checkpoint, whatever was written and whatever fits.
func TestSample_EqualsThePlainScan(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		users, steps int
		budget       int64
		collections  []string
	}{
		"few users":       {60, 400, 0, []string{"a", "b"}},
		"barely a sample": {2150, 50, 0, []string{"a"}},
		"many users":      {4500, 80, 0, []string{"a"}},
		"room for one":    {60, 200, 3 * watchBytes / 2 * 8 / 7, []string{"a", "b", "c"}},
		"no room":         {60, 40, (watchBytes + 100) * 8 / 7, []string{"a"}},
	} {
		t.Run(name, func(t *testing.T) {
			if tc.users > 2*recommend.MaxUsers {
				testenv.Long(t)
			}
			t.Parallel()
			const items = 300
			rng := rand.New(rand.NewPCG(uint64(tc.users), uint64(tc.steps)))
			g := newGroup(t, tc.budget, tc.collections...)
			for _, c := range tc.collections {
				g.fill(c, items, tc.users)
			}
			views := []*state.View{g.view()}
			for step := range tc.steps {
				c := tc.collections[step/5%len(tc.collections)]
				for range 1 + rng.IntN(2) {
					g.change(rng, c, items, tc.users)
					views = append(views, g.view())
				}
				for ; len(views) > 6; views = views[1:] {
					check(t, views[0].Close())
				}
				read := func(view *state.View) error { return compare(view, g.collection(c), rng.IntN(tc.users)) }
				check(t, read(views[len(views)-1]))
				if rng.IntN(3) == 0 {
					check(t, read(views[rng.IntN(len(views))]))
				}
				if step == tc.steps/2 {
					check(t, g.store.Checkpoint("/copies/1", read))
				}
				cache, err := state.CacheOf(views[0], memory.Samples, newCache)
				check(t, err)
				var used int64
				for _, w := range cache.watches {
					used += w.entry.Bytes()
				}
				if counted := g.budget.Usage()[memory.Samples].Bytes; used != counted || used > cache.account.Largest() {
					t.Fatalf("the cache has %d bytes and counts %d, of at most %d", used, counted, cache.account.Largest())
				}
			}
		})
	}
}

// Deletions move the sample on to users whose signals the watch has not noted.
func TestSample_MovesOnPastItsWatch(t *testing.T) {
	t.Parallel()
	const users = 4500
	g := newGroup(t, 0, "a")
	g.fill("a", 300, users)
	g.sample("a")
	for from := 0; from < users/2; from += 450 {
		var deletions, signals []command.Record
		for u := range 450 {
			deletions = append(deletions, command.DeleteUser{Collection: "a", User: fmt.Sprint("u", from+u)})
			signals = append(signals, signal("a", users-1-u, from%300+u%7, "view"))
		}
		g.write(deletions...)
		earlier := g.view()
		g.write(signals...)
		check(t, compare(earlier, g.collection("a"), 1))
		check(t, compare(g.view(), g.collection("a"), 1))
	}
}

func TestSample_EndsAfterUsersWithoutInterests(t *testing.T) {
	t.Parallel()
	const users = maxExamined + 500
	g := newGroup(t, 0, "a")
	g.fill("a", 50, 1000)
	var records []command.Record
	for u := range users {
		records = append(records, signal("a", u, 0, "shown"))
	}
	g.write(records...)
	for step := range 3 {
		check(t, compare(g.view(), g.collection("a"), 1))
		if s := g.sample("a"); len(s.users) != maxExamined {
			t.Fatalf("%d users were examined", len(s.users))
		}
		records = nil
		for u := range 200 {
			records = append(records, command.DeleteUser{Collection: "a", User: fmt.Sprint("u", 400*step+u)})
			records = append(records, signal("a", users+50*step+u%50, 1, "view"))
		}
		g.write(records...)
	}
}

func TestSample_ReadsOnlyTheUsersThatChanged(t *testing.T) {
	t.Parallel()
	g := newGroup(t, 0, "a")
	g.fill("a", 50, 100)
	for range recommend.IndexCost + 2 {
		g.sample("a")
	}
	if s := g.sample("a"); s.cohort.Unindexed() != 0 || s != g.sample("a") {
		t.Errorf("without writes, %d users are not indexed, or the sample is made again", s.cohort.Unindexed())
	}
	g.write(signal("a", 7, 30, "view"), signal("a", 8, 30, "shown"))
	if n := g.sample("a").cohort.Unindexed(); n != 1 {
		t.Errorf("%d users are new after one has changed their interests", n)
	}
}

func TestSample_IsRightForConcurrentReaders(t *testing.T) {
	t.Parallel()
	const items, users = 100, 80
	g := newGroup(t, 0, "a")
	g.fill("a", items, users)
	c, written := g.collection("a"), make(chan int)
	var readers sync.WaitGroup
	defer readers.Wait()
	defer close(written)
	for range 3 {
		readers.Go(func() {
			for step := range written {
				view := g.store.NewView()
				if err := errors.Join(compare(view, c, step%users), view.Close()); err != nil {
					t.Error(err)
				}
			}
		})
	}
	rng := rand.New(rand.NewPCG(1, 2))
	for step := range 200 {
		g.change(rng, "a", items, users)
		written <- step
		written <- step + 1
	}
}

// timed is a cache that measures what it adds to commits.
type timed struct {
	*cache
	spent time.Duration
}

func (t *timed) Committing(revision uint64, writes iter.Seq[state.Write]) {
	start := time.Now()
	t.cache.Committing(revision, writes)
	t.spent += time.Since(start)
}

// BenchmarkCommitting reports the share of the cache in the time of apply if every signal is from a sampled user.
func BenchmarkCommitting(b *testing.B) {
	const items, users = 10_000, recommend.MaxUsers
	g, t := newGroup(b, 0, "a"), &timed{}
	g.fill("a", items, users)
	view := g.view()
	_, err := state.CacheOf(view, memory.Samples, func(account *memory.Account, revision uint64) *timed {
		t.cache = newCache(account, revision)
		return t
	})
	check(b, errors.Join(err, view.Close()))
	t.use(g.collection("a"), 0)
	rng := rand.New(rand.NewPCG(1, 2))
	records := make([]command.Record, 256)
	for b.Loop() {
		b.StopTimer()
		for i := range records {
			records[i] = signal("a", rng.IntN(users), rng.IntN(items), "view")
		}
		b.StartTimer()
		g.write(records...)
	}
	b.ReportMetric(float64(t.spent.Nanoseconds())/float64(b.N*len(records)), "ns/signal")
	b.ReportMetric(100*float64(t.spent)/float64(b.Elapsed()), "%apply")
}
