package apply

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

const (
	// SweepKeysPerItem is how many keys a sweep removes in about the time that it takes to index an item.
	SweepKeysPerItem = 64
	// maxSweepKeys caps a sweep step, regardless of the number in its record.
	maxSweepKeys = StepItems * SweepKeysPerItem
	// sweepKeyBytes is the byte budget per key. A step with larger values ends early.
	sweepKeyBytes = 256
)

// deleteCollection frees a collection's name. Its keys are garbage-collected by later sweeps.
func (w *writer) deleteCollection(d command.DeleteCollection) done {
	c, exists := w.m.collections[d.Name]
	if !exists {
		return done{void: true}
	}
	id, ok := w.m.nextID()
	if !ok && d.Name == command.DefaultCollection {
		return refuse(command.CodeTooManyCollections, "all ids of collections are used")
	}
	w.untrackUsers(c.ID)
	w.bury(c, entity.Place{Index: w.id.Index, Record: w.changes})
	if d.Name == command.DefaultCollection { // records and requests without a collection rely on it
		again := entity.DefaultCollection()
		again.ID, again.Version, again.Analysis = id, w.id.Index, w.m.analysis()
		again.Created, again.Retention = w.creation(), w.m.retention(again.HalfLife)
		w.m.collections[again.Name] = &again
	}
	return done{}
}

// nextID returns the id for a new collection; false if none is left.
func (m *Machine) nextID() (entity.CollectionID, bool) {
	last := m.lastDeleted
	for _, c := range m.collections {
		last = max(last, c.ID)
	}
	return last + 1, last < entity.MaxCollectionID
}

// bury replaces a collection by its tombstone, and schedules its sweep.
func (t *txn) bury(c *entity.Collection, at entity.Place) {
	delete(t.m.collections, c.Name)
	t.changed(c)
	t.m.lastDeleted = max(t.m.lastDeleted, c.ID)
	t.m.sweeps++
	t.put(entity.TombstoneKey(c.ID), c.Tombstone(at), state.Sum{})
	t.put(entity.SweepKey(c.ID), nil, state.Sum{})
}

// commitSchemas writes the collections that changed. A name may have been deleted and used again within the batch.
func (t *txn) commitSchemas() error {
	for i, c := range t.schemas {
		if slices.ContainsFunc(t.schemas[:i], func(o *entity.Collection) bool { return o.Name == c.Name }) {
			continue
		}
		key := entity.CollectionKey(c.Name)
		was, err := t.stored(key)
		if err != nil {
			return err
		}
		if now, exists := t.m.collections[c.Name]; exists {
			t.put(key, now.Encode(), was)
		} else {
			t.delete(key, was)
		}
	}
	return nil
}

func (m *Machine) loadDeletions(view *state.View) error {
	it := view.Iter(entity.TombstoneBounds())
	if it.Last() {
		m.lastDeleted = entity.CollectionOf(it.Key())
	}
	all, err := loadSweeps(view)
	m.sweeps = len(all)
	return errors.Join(err, it.Close())
}

// loadSweeps returns the deleted collections that have keys left, and whether the sweep of each has begun.
func loadSweeps(view *state.View) (begun map[entity.CollectionID]bool, err error) {
	begun = map[entity.CollectionID]bool{}
	lower, upper := entity.SweepBounds()
	err = view.Scan(lower, upper, func(key, next []byte) error {
		begun[entity.CollectionOf(key)] = len(next) > 0
		return nil
	})
	return begun, err
}

// Sweeps returns the number of deleted collections that have keys left. While there are some, the leader appends sweep records.
func Sweeps(view *state.View) (int, error) {
	all, err := loadSweeps(view)
	return len(all), err
}

// sweep removes up to most keys from the deleted collection with the lowest id. REQUIRES: the batch contains
// no changes to a deleted collection.
func (t *txn) sweep(most uint64) (err error) {
	view := t.m.store.NewView()
	it := view.Iter(entity.SweepBounds())
	defer func() { err = errors.Join(err, it.Close(), view.Close()) }()
	if !it.First() {
		return nil
	}
	key, next := it.Key(), bytes.Clone(it.Value())
	id, was := entity.CollectionOf(key), t.pair(key, next)
	if len(next) == 0 {
		err = t.dropDerived(id)
	}
	if err == nil {
		most = min(most, maxSweepKeys)
		next, err = t.dropPrimary(view, id, next, allowance{most, most * sweepKeyBytes})
	}
	switch {
	case err != nil:
		return fmt.Errorf("sweep the deleted collection %d: %w", id, err)
	case next != nil:
		t.put(key, next, was)
		return nil
	}
	t.delete(key, was)
	t.m.sweeps--
	for _, r := range slices.Concat(entity.PrimaryRanges(id), entity.DerivedRanges(id)) {
		t.batch.Vacate(r.Lower, r.Upper)
	}
	return nil
}

// dropDerived removes a collection's derived keys, which can be dropped without reading them, and the records
// that describe them. They must be removed together, because a scrub compares them with each other.
func (t *txn) dropDerived(id entity.CollectionID) error {
	for _, r := range entity.DerivedRanges(id) {
		t.batch.DeleteRange(r.Lower, r.Upper)
	}
	for _, key := range entity.SingleKeys(id) {
		was, err := t.stored(key)
		if err != nil {
			return err
		}
		t.delete(key, was)
	}
	delete(t.m.indexes, id)
	t.m.columns.Forget(id)
	delete(t.m.interactions.generations, id)
	return nil
}

// dropPrimary removes a collection's primary data starting at from, until the allowance runs out. It returns
// the first remaining key, or nil if none remains. Each value has to be read so that it can be subtracted
// from the digest.
func (t *txn) dropPrimary(view *state.View, id entity.CollectionID, from []byte, left allowance) (next []byte, err error) {
	for _, r := range entity.PrimaryRanges(id) {
		if bytes.Compare(from, r.Upper) >= 0 {
			continue
		}
		if bytes.Compare(from, r.Lower) > 0 {
			r.Lower = from
		}
		it, some := view.Iter(r.Lower, r.Upper), false
		for ok := it.First(); ok; ok = it.Next() {
			if left.ended() {
				next = bytes.Clone(it.Key())
				r.Upper = next
				break
			}
			value := it.Value()
			left.took(len(value))
			t.digest.replace(it.Key(), t.pair(it.Key(), value), state.Sum{})
			some = true
		}
		if err := it.Close(); err != nil {
			return nil, err
		}
		if some {
			t.batch.DeleteRange(r.Lower, r.Upper)
		}
		if next != nil {
			break
		}
	}
	return next, nil
}

// LoadShardSchemas is like LoadSchemas, but for shard replicas, which lag behind the replicated state. The
// result contains the latest collection with each name even if it has been deleted, and links to earlier ones
// through Collection.Former.
func LoadShardSchemas(view *state.View) (Schemas, error) {
	live, err := LoadSchemas(view)
	if err != nil {
		return nil, err
	}
	features, err := Features(view)
	if err != nil {
		return nil, err
	}
	all := Schemas{}
	add := func(c *entity.Collection) { c.Former, all[c.Name] = all[c.Name], c }
	lower, upper := entity.TombstoneBounds()
	err = view.Scan(lower, upper, func(key, record []byte) error {
		c, err := entity.DecodeTombstone(entity.CollectionOf(key), record)
		add(&c)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("load the deleted collections: %w", err)
	}
	for _, c := range live {
		c.LogUsesTitles = features.Has(ident.CapTitles)
		c.LogUsesSync = features.Has(ident.CapSync)
		add(c)
	}
	return all, nil
}

// at returns the collection that name refers to in an accepted record at log position p, or nil if there is
// none.
func (s Schemas) at(name string, p entity.Place) *entity.Collection {
	c := s[name]
	for c != nil && c.Former != nil && !p.After(c.Former.Deleted) {
		c = c.Former
	}
	return c
}

// nextSharded returns the earliest sharded collection called name that was not deleted before log position p,
// or nil if there is none.
func (s Schemas) nextSharded(name string, p entity.Place) (first *entity.Collection) {
	for c := s[name]; c != nil && (c.Deleted == entity.Place{} || !p.After(c.Deleted)); c = c.Former {
		if c.Sharded {
			first = c
		}
	}
	return first
}
