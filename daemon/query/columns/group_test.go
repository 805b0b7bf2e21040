package columns

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/memory"
)

// group applies a log to a store.
type group struct {
	t      testing.TB
	store  *state.Store
	budget *memory.Budget
	m      *apply.Machine
	next   uint64
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newGroup returns a group whose items get no numbers until number is called.
func newGroup(t testing.TB, budget int64) *group {
	opts := state.Options{FS: vfs.NewMem(), Dir: "/state", Budget: memory.NewBudget(budget)}
	genesis := membership.Genesis{Members: []membership.Member{{ID: 1, Name: "a", Incarnation: ident.Incarnation{1}, Role: membership.RoleVoter}}}
	pos := state.Position{Applied: ident.EntryID{Term: 1, Index: 1}, Conf: genesis.ConfState()}
	check(t, state.Create(opts, pos, func(b *state.Batch) error { return apply.Bootstrap(b, genesis.Roster()) }))
	store, err := state.Open(opts)
	check(t, err)
	t.Cleanup(func() { check(t, store.Close()) })
	m, err := apply.New(store)
	check(t, err)
	return &group{t: t, store: store, budget: opts.Budget, m: m, next: 2}
}

func (g *group) apply(data []byte) {
	e := &pb.Entry{Term: new(uint64(1)), Index: new(g.next), Type: pb.EntryNormal.Enum(), Data: data}
	g.next++
	check(g.t, g.m.Apply([]*apply.Run{{Entries: []*pb.Entry{e}}}))
}

func (g *group) number() { g.apply(command.EncodeFeature(ident.CapSearch)) }

func (g *group) encode(records ...command.Record) []byte {
	stamp := ident.MakeStamp(1_760_000_000_000) + ident.Stamp(g.next)
	return command.EncodeWrites(stamp, [][]byte{command.EncodeWrite(command.Write{Records: records})})
}

func (g *group) write(records ...command.Record) { g.apply(g.encode(records...)) }

// commit changes the store without apply, and leaves its position as it is.
func (g *group) commit(fill func(*state.Batch)) {
	b := g.store.NewBatch()
	fill(b)
	check(g.t, b.Commit(g.store.Position()))
	check(g.t, b.Close())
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

// columns returns those of the default collection. The end of the test fails if a read of them has.
func (g *group) columns(view *state.View) *Columns {
	c := Open(view, new(entity.DefaultCollection()))
	g.t.Cleanup(func() {
		var err error
		c.Close(&err)
		check(g.t, err)
	})
	return c
}

func signal(id string, milli uint64) command.Signal {
	return command.Signal{Item: id, Type: "view", Milli: milli}
}
