package apply

import (
	"errors"
	"fmt"
	"math"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/index/postings"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/state"
)

// copyRowBytes bounds the decoded rows that a copy of a shard keeps: about 40,000 rows.
const copyRowBytes = 8 << 20

// Placement returns the placement of shards in a group's state; the zero Placement if there are none.
func Placement(view *state.View) (shard.Placement, error) {
	return loadRecord(view, entity.PlacementKey(), "the placement of shards", shard.Decode)
}

// place puts a placement in force, if it follows the present one.
func (t *txn) place(run *Run, record []byte, id ident.EntryID) error {
	next, err := shard.Decode(record)
	if err != nil {
		return err
	}
	now := &t.m.placement
	if next.Version != now.Version+1 || now.Version > 0 && len(next.Shards) != len(now.Shards) {
		run.RostersRefused = append(run.RostersRefused, id.Index)
		return nil
	}
	for i := range next.Shards {
		if s := &next.Shards[i]; s.First == (ident.EntryID{}) {
			s.First = id
		}
	}
	*now, t.placed, run.Placed = next, true, true
	return nil
}

// Effect is a record that changes an item of a sharded collection, on its way to the copies of its shard.
type Effect struct {
	id     ident.EntryID
	stamp  ident.Stamp
	seq    uint64          // of the record in its entry, from 1
	record command.Records // at the record, which was not read yet

	anonymous bool // the record is a signal that counts without its user
	uncounted bool // the record is a signal that only reaches the history of its user

	erase *command.Erase // set instead of record for an erase entry, which concerns all collections
}

// place returns the position of the record in the log.
func (x *Effect) place() entity.Place { return entity.Place{Index: x.id.Index, Record: x.seq - 1} }

// DeletesItem reports whether the record deletes an item.
func (x *Effect) DeletesItem() bool { return x.record.Kind().DeletesItem() }

// AllSlots is the slot of a record that changes items in every shard.
const AllSlots = -1

// Effects calls each for every record of an entry that changes items of a sharded collection, with the slot of the
// item, or AllSlots. The entry must be applied; void has its records that had no effect, and schemas the collections then or later,
// as LoadShardSchemas returns them.
func Effects(e *pb.Entry, void entity.Void, schemas Schemas, each func(slot int, x Effect)) error {
	if e.GetType() != pb.EntryNormal {
		return nil
	}
	entry, err := command.Decode(e.GetData())
	if err != nil {
		return err
	}
	x := Effect{id: ident.EntryID{Term: e.GetTerm(), Index: e.GetIndex()}, stamp: entry.Stamp, erase: entry.Erase}
	if x.erase != nil {
		each(AllSlots, x)
	}
	for {
		records, ok := entry.Writes.Next()
		if !ok {
			return nil
		}
		for records.Next() {
			changes := records.CurrentChanges()
			x.seq += changes
			if changes != 1 || void.Has(x.seq-1) {
				continue
			}
			collection, item := records.Subject()
			c := schemas.at(collection, x.place())
			if c == nil || !c.Sharded {
				continue
			}
			slot := AllSlots
			if item != "" {
				slot = int(shard.SlotOf(c.PlacementName(), item))
			}
			x.record = records
			x.anonymous = void.Has(entity.VoidUser(x.seq - 1))
			x.uncounted = void.Has(entity.VoidCount(x.seq - 1))
			each(slot, x)
		}
	}
}

// Copy applies effects to one copy of a shard, and indexes its items. It makes no checks: the replicated state has accepted
// the records. It is owned by one goroutine.
type Copy struct{ m *Machine }

// NewCopy returns a Copy that continues at the position of store. No other code may commit to store.
func NewCopy(store *state.Store) (*Copy, error) {
	m, err := New(store)
	if err != nil {
		return nil, err
	}
	m.rows = newRowCache(copyRowBytes)
	m.isCopy = true
	c := &Copy{m}
	if !m.features.Has(ident.CapSearch) { // it is empty, or from a binary that did not index copies
		err = c.m.commit(m.pos.Applied, func(t *txn) error { return t.feature(ident.CapSearch) })
	}
	return c, err
}

// ConvertInBackground is Machine.ConvertInBackground.
func (c *Copy) ConvertInBackground() { c.m.ConvertInBackground() }

// Rest is Machine.Rest. Any goroutine may call it.
func (c *Copy) Rest() { c.m.Rest() }

// Applied returns the index of the last entry that the copy reflects.
func (c *Copy) Applied() uint64 { return c.m.pos.Applied.Index }

// Apply applies the effects of all entries after the position, up to the entry at, in one batch. schemas has the
// collections at that entry or later: what effects depend on cannot change. After an error every later call returns it.
func (c *Copy) Apply(effects []Effect, schemas Schemas, at ident.EntryID) error {
	if err := c.dropInteractions(schemas); err != nil {
		return err
	}
	return c.m.commit(at, func(t *txn) error {
		if err := t.dropOrphans(schemas); err != nil {
			return err
		}
		t.follow(schemas)
		for i := range effects {
			x := &effects[i]
			if x.erase != nil {
				if err := t.eraseRows(*x.erase, schemas); err != nil {
					return err
				}
				continue
			}
			if x.record.Kind() == command.RecordDeleteCollection {
				if err := t.followDeletion(schemas, x); err != nil {
					return err
				}
				continue
			}
			w := writer{txn: t, id: x.id, stamp: x.stamp, seq: x.seq, uncounted: x.uncounted}
			if err := w.effect(x.record, x.anonymous); err != nil {
				return fmt.Errorf("apply record %d of entry %s: %w", x.seq-1, x.id, err)
			}
		}
		return nil
	})
}

// dropInteractions deletes the interactions of collections whose personal feeds are switched off by an entry that the copy has
// not applied yet. Until that entry, copies can differ in their interactions; from it on they are equal again.
func (c *Copy) dropInteractions(schemas Schemas) error {
	var dropped []entity.CollectionID
	all := c.m.interactions.generations
	for _, x := range schemas {
		if x.InteractionsFrom > c.m.pos.Applied.Index && all[x.ID] != nil {
			dropped = append(dropped, x.ID)
		}
	}
	if len(dropped) == 0 {
		return nil
	}
	slices.Sort(dropped)
	return c.m.commit(c.m.pos.Applied, func(t *txn) error { // a batch of its own, because effects read the store
		for _, id := range dropped {
			g := all[id]
			t.digest.drop(entity.SumInteractions, g.Now)
			t.digest.drop(entity.SumInteractions, g.Earlier)
			t.batch.DeleteRange(entity.InteractionsBounds(id, 0, g.Current+1))
			t.delete(entity.GenerationsKey(id), g.sum)
			delete(all, id)
		}
		return nil
	})
}

// Index does what index records do for the replicated state: it indexes the next items of collections whose settings have
// changed, and merges postings. Before that, it does what sweep records do. It reports whether there was anything to do.
func (c *Copy) Index(schemas Schemas) (some bool, err error) {
	if c.Sweeping() {
		return true, c.m.commit(c.m.pos.Applied, func(t *txn) error { return t.sweep(maxSweepKeys) })
	}
	if !c.Behind() {
		return false, nil
	}
	return true, c.m.commit(c.m.pos.Applied, func(t *txn) error {
		if t.m.knows(schemas) {
			t.follow(schemas)
		}
		return t.indexPending(allowance{entryItems, entryBytes})
	})
}

// Behind reports whether items are not indexed yet, or postings are due to be merged.
func (c *Copy) Behind() bool {
	for _, x := range c.m.indexes {
		if x.Unindexed() > 0 || x.postings.Backlog() >= postings.BacklogDue {
			return true
		}
	}
	return false
}

// Sweeping reports whether the copy has keys of deleted collections. Each copy removes them at its own pace, so its CopySum cannot be
// compared meanwhile.
func (c *Copy) Sweeping() bool { return c.m.sweeps > 0 }

// commit commits what change does in one batch, after which the store is at the entry at.
func (m *Machine) commit(at ident.EntryID, change func(*txn) error) (err error) {
	m.committing.Lock()
	defer m.committing.Unlock()
	if m.failed != nil {
		return m.failed
	}
	defer func() { m.failed = err }()
	batch := m.store.NewBatch()
	defer closing.Into(&err, batch)
	t := txn{m: m, batch: batch, pos: m.pos, allowance: allowance{math.MaxUint64, math.MaxUint64}}
	t.digest.begin(m.pos.Digest)
	if err := change(&t); err != nil {
		return err
	}
	t.pos.Applied = at
	if err := t.commit(); err != nil {
		return err
	}
	m.pos = t.pos
	m.rows.evict()
	return nil
}

// follow takes over the schemas of sharded collections. If the settings for the search have changed, their items are
// indexed again.
func (t *txn) follow(schemas Schemas) {
	for name := range schemas {
		t.adopt(schemas.nextSharded(name, entity.Place{Index: t.pos.Applied.Index + 1}))
	}
}

// knows reports false if schemas may be older than a deletion that a copy has applied. A copy that was fetched can be ahead of
// the replicated state of its member, and must not take a deleted collection over again.
func (m *Machine) knows(schemas Schemas) bool {
	for _, c := range schemas {
		if c.Sharded && c.Deleted == (entity.Place{}) && c.ID <= m.lastDeleted {
			if have := m.collections[c.Name]; have == nil || have.ID != c.ID {
				return false
			}
		}
	}
	return true
}

// adopt takes over the schema of a sharded collection, which may be nil.
func (t *txn) adopt(now *entity.Collection) {
	if now == nil {
		return
	}
	was := t.m.collections[now.Name]
	if was != nil && was.ID == now.ID && was.Version == now.Version && was.Dimension == now.Dimension && was.InteractionsFrom == now.InteractionsFrom &&
		was.Analysis == now.Analysis && was.TimedFrom == now.TimedFrom && was.CountedFrom == now.CountedFrom {
		return // the first embedding sets the dimension, the first interaction its index
	}
	t.m.collections[now.Name] = now
	t.changed(now)
	if now.InteractionsFrom != 0 {
		t.m.interactions.salt, t.salted = now.Salt, true
	}
	if was != nil {
		t.analyseAgain(&was.Schema, now)
	}
}

// followDeletion applies the effect that deletes a collection, and takes over the schema of the next one with its name.
func (t *txn) followDeletion(schemas Schemas, x *Effect) error {
	name, _ := x.record.Subject()
	at := x.place()
	if err := t.buryOnce(schemas.at(name, at), at); err != nil {
		return err
	}
	at.Record++
	t.adopt(schemas.nextSharded(name, at))
	return nil
}

// CopySum returns the digest of what is in a copy with the digest d. Copies of a shard at the same index have the same; what
// they derive from it, each has at its own pace. That also holds for interactions, see Copy.dropInteractions.
func CopySum(d state.Digest) (sum state.Sum) {
	for _, i := range []int{entity.SumItems, entity.SumRows, entity.SumEmbeddings, entity.SumHardNegs} {
		sum = sum.Plus(d.Sums[i])
	}
	return sum
}

// effect applies one accepted record. If anonymous is set, a signal counts without its user.
func (w *writer) effect(r command.Records, anonymous bool) (err error) {
	schemas := w.m.collections
	switch r.Kind() {
	case command.RecordSignal:
		s := r.Signal()
		if anonymous {
			s.User = ""
		}
		c := schemas[s.Collection]
		typ, ok := c.Type(s.Type)
		if !ok {
			return fmt.Errorf("collection %q has no signal %q", s.Collection, s.Type)
		}
		row, err := w.observe(c, typ, s)
		if err == nil && s.User != "" {
			_, err = w.identify(c, row) // rows must be equal in all copies, whether they store the interaction or not
		}
		if err != nil || s.User == "" || c.NoInteractions || c.InteractionsFrom == 0 || w.id.Index < c.InteractionsFrom {
			return err
		}
		w.pos.Stamp = max(w.pos.Stamp, w.stamp) // it determines the generation
		return w.interact(c, typ, s, row)
	case command.RecordItem:
		i := r.Item()
		_, err = w.replace(schemas[i.Collection], i)
	case command.RecordEmbedding:
		e := r.Embedding()
		return w.embed(schemas[e.Collection], e)
	case command.RecordHardNeg, command.RecordTimedHardNeg, command.RecordDatedHardNeg:
		h := r.HardNeg()
		_, err = w.hide(schemas[h.Collection], h)
	case command.RecordDelete, command.RecordWithdraw:
		d := r.Delete()
		_, err = w.clear(schemas[d.Collection], d)
	case command.RecordInteraction, command.RecordTimedInteraction:
		i := r.Interaction()
		c := schemas[i.Collection]
		var row *cachedRow
		if row, err = w.row(c.ID, i.Item); err == nil {
			_, err = w.identify(c, row) // as for a signal
		}
		if err == nil && !c.NoInteractions && w.id.Index >= c.InteractionsFrom {
			_, err = w.storeInteraction(c, i)
		}
	case command.RecordTotals, command.RecordExactTotals:
		t := r.Totals()
		c := schemas[t.Collection]
		totals, refused := totalsOf(c, t)
		if refused != nil {
			return errors.New(refused.Detail)
		}
		_, err = w.setTotals(c, t.Item, totals)
	case command.RecordDeleteUser, command.RecordTimedDeleteUser, command.RecordDatedDeleteUser:
		d := r.DeleteUser()
		_, err = w.clearUser(schemas[d.Collection], d)
	case command.RecordBuryUser:
		d := r.BuryUser().Deletion()
		_, err = w.clearUser(schemas[d.Collection], d)
	case command.RecordPurgeHistory:
		p := r.PurgeHistory()
		return w.clearHistory(schemas[p.Collection], p)
	default:
		return unhandled(r.Kind())
	}
	return err
}

// Voids returns the void records of the entries in [lo, hi), by index.
func Voids(view *state.View, lo, hi uint64) (voids map[uint64]entity.Void, err error) {
	lower, upper := entity.VoidBounds(lo, hi)
	err = view.Scan(lower, upper, func(key, value []byte) (err error) {
		if voids == nil {
			voids = map[uint64]entity.Void{}
		}
		voids[entity.VoidIndex(key)], err = entity.DecodeVoid(value)
		return err
	})
	return voids, err
}
