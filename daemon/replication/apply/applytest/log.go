// Package applytest provides a committed log with a sharded collection, and the resulting replicated state,
// for testing code that feeds shard replicas.
package applytest

import (
	"errors"
	"fmt"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
)

const (
	// Collection is the name of the sharded collection.
	Collection = "parts"
	// Term is the term of all entries.
	Term = 1
	// FirstIndex is the index of the first entry, which has the first placement.
	FirstIndex = 2
)

// Genesis returns a cluster of the voters 1, 2 and 3, which are named m1, m2 and m3.
func Genesis() (g membership.Genesis) {
	for id := range 3 {
		name := fmt.Sprint("m", id+1)
		g.Members = append(g.Members, membership.Member{
			ID: ident.MemberID(id + 1), Name: name, Incarnation: ident.Incarnation{byte(id + 1)},
			GRPCAddr: name + ":7001", HTTPAddr: name + ":7000", Role: membership.RoleVoter,
		})
	}
	return g
}

// Log is a log whose entries are applied to State as they are appended. Its methods fail the test on error.
type Log struct {
	State *state.Store

	t       testing.TB
	machine *apply.Machine
	entries []*pb.Entry
}

// NewLog returns a log for the Genesis cluster with two entries: the placement p, and the declaration of
// Collection.
func NewLog(t testing.TB, p shard.Placement) *Log {
	l := &Log{t: t}
	l.State = l.create(ident.EntryID{Term: Term, Index: FirstIndex - 1}, func(b *state.Batch) error { return apply.Bootstrap(b, Genesis().Roster()) })
	var err error
	l.machine, err = apply.New(l.State)
	l.must(err)
	l.Append(command.EncodePlacement(p.Encode()))
	l.Write(command.Collection{Name: Collection, Schema: entity.DefaultCollection().Schema, Sharded: true})
	return l
}

func (l *Log) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

// create returns a store in memory, which is closed when the test ends.
func (l *Log) create(at ident.EntryID, fill func(*state.Batch) error) *state.Store {
	o := state.Options{FS: vfs.NewMem(), Dir: "/store", CacheBytes: 1 << 20, Foreground: true}
	l.must(state.Create(o, state.Position{Applied: at, Conf: Genesis().ConfState()}, fill))
	store, err := state.Open(o)
	l.must(err)
	l.t.Cleanup(func() { _ = store.Close() }) // A test may have closed it to make a copy fail.
	return store
}

// Last returns the index of the last entry.
func (l *Log) Last() uint64 { return FirstIndex - 1 + uint64(len(l.entries)) }

// Between returns the entries in (after, upto].
func (l *Log) Between(after, upto uint64) []*pb.Entry {
	return l.entries[after+1-FirstIndex : upto+1-FirstIndex]
}

// Append appends an entry with the payload data.
func (l *Log) Append(data []byte) {
	e := &pb.Entry{Term: new(uint64(Term)), Index: new(l.Last() + 1), Data: data}
	l.entries = append(l.entries, e)
	l.must(l.machine.Apply([]*apply.Run{{Entries: []*pb.Entry{e}}}))
}

// Write appends an entry with one write.
func (l *Log) Write(records ...command.Record) {
	stamp := ident.MakeStamp(1_765_000_000_000 + int64(l.Last()))
	l.Append(command.EncodeWrites(stamp, [][]byte{command.EncodeWrite(command.Write{Records: records})}))
}

// Fill appends entries with signals for many items, so that a shard replica that skips or repeats an entry
// gets a different digest. Each entry also contains a void record for each item.
func (l *Log) Fill(entries int) {
	for range entries {
		var records []command.Record
		for i := range 16 {
			signal := command.Signal{Collection: Collection, Item: fmt.Sprint("item", i), Type: "view", Milli: 1000}
			keyed := command.Keyed{Key: command.Key{Hash: [16]byte{byte(l.Last()), byte(i)}}, Record: signal}
			records = append(records, keyed, keyed)
		}
		l.Write(records...)
	}
}

// Placement returns the current shard placement.
func (l *Log) Placement() shard.Placement {
	view := l.State.NewView()
	p, err := apply.Placement(view)
	l.must(errors.Join(err, view.Close()))
	return p
}

// Schemas returns the current collections.
func (l *Log) Schemas() apply.Schemas {
	view := l.State.NewView()
	schemas, err := apply.LoadShardSchemas(view)
	l.must(errors.Join(err, view.Close()))
	return schemas
}

// Voids returns the void records of all entries, by index.
func (l *Log) Voids() map[uint64]entity.Void {
	view := l.State.NewView()
	voids, err := apply.Voids(view, FirstIndex, l.Last()+1)
	l.must(errors.Join(err, view.Close()))
	return voids
}

// EmptyCopy returns a new, empty replica of the given shard, and its store.
func (l *Log) EmptyCopy(number int) (*apply.Copy, *state.Store) {
	store := l.create(l.Placement().Shards[number-1].Begin(), func(*state.Batch) error { return nil })
	c, err := apply.NewCopy(store)
	l.must(err)
	return c, store
}

// Sum returns the digest that a replica of the given shard must have at index. It does not use package
// feeder, so that it can serve as a test oracle for it.
func (l *Log) Sum(number int, index uint64) state.Sum {
	c, store := l.EmptyCopy(number)
	p, schemas, voids := l.Placement(), l.Schemas(), l.Voids()
	var effects []apply.Effect
	for _, e := range l.Between(c.Applied(), index) {
		l.must(apply.Effects(e, voids[e.GetIndex()], schemas, func(slot int, x apply.Effect) {
			if slot == apply.AllSlots || p.Of(byte(slot)) == number {
				effects = append(effects, x)
			}
		}))
	}
	l.must(c.Apply(effects, schemas, ident.EntryID{Term: Term, Index: index}))
	return apply.CopySum(store.Position().Digest)
}
