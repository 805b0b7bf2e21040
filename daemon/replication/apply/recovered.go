package apply

import (
	"maps"
	"slices"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// After a recovery from quorum loss, shard replicas may include entries that the replicated state has lost.
// This file reconciles the two.

const (
	// skippedIDs is how many collection ids a recovery skips, because lost entries may have used them.
	skippedIDs = 1 << 20
	// skipName is the name in the tombstone for the last skipped id. It is not a valid collection name.
	skipName = ""
)

// enterHistory records the current history h, and skips a range of collection ids if it has changed.
func (t *txn) enterHistory(h ident.History) {
	recovered := h != t.m.history
	t.m.history = h
	if !recovered {
		return
	}

	// Change feed consumers may have received signals that the new history lacks.
	for _, name := range slices.Sorted(maps.Keys(t.m.collections)) {
		t.untrackUsers(t.m.collections[name].ID)
	}

	if t.m.placement.Version == 0 || !t.m.features.Has(ident.CapApplied) {
		return
	}
	if next, ok := t.m.nextID(); ok {
		t.m.lastDeleted = next + min(skippedIDs, (entity.MaxCollectionID-next)/2)
		skip := entity.Collection{Name: skipName}
		t.put(entity.TombstoneKey(t.m.lastDeleted), skip.Tombstone(entity.Place{Index: t.pos.Applied.Index + 1}), state.Sum{})
	}
}

// Salvage returns log entry payloads that replay the collection deletions and schema changes that the shard
// replica copied applied after index last. They require ident.CapApplied.
func Salvage(copied *state.View, last uint64, now ident.Stamp) (payloads [][]byte, err error) {
	schemas, err := LoadShardSchemas(copied)
	if err != nil {
		return nil, err
	}

	for _, name := range slices.Sorted(maps.Keys(schemas)) {
		c := schemas[name]
		switch {
		case c.Deleted.Index > last, c.Former != nil && c.Former.Deleted.Index > last:
			var b command.Builder
			b.Add(command.DeleteCollection{Name: name})
			payloads = append(payloads, command.EncodeFeature(ident.CapManage), command.EncodeWrites(now, [][]byte{b.Bytes()}))
		case c.Deleted.Index == 0:
			payloads = append(payloads, command.EncodeSalvage(command.Salvaged{Name: name, Record: c.Encode()}))
		}
	}
	return payloads, nil
}

// salvage adopts a shard replica's schema for a collection, because the replica's rows depend on that
// schema's signal type numbers, decay and dimension. An ordinary declaration could not reproduce the first
// two.
func (t *txn) salvage(s command.Salvaged, index uint64) error {
	found, err := entity.DecodeCollection(s.Name, s.Record)
	c := t.m.collections[s.Name]
	if err != nil || c == nil || c.ID != found.ID {
		return err
	}

	if found.Version > c.Version {
		c.Schema = found.Schema
		c.Decay = found.Decay
		c.Version = index
	}
	c.Dimension = max(c.Dimension, found.Dimension)
	c.InUse = true // Lost entries may have had its first signals.
	t.changed(c)
	return nil
}

// dropOrphans deletes a shard replica's collections that predate the last recovery but do not exist in the
// replicated state at the replica's position. They were created or deleted in a lost entry.
func (t *txn) dropOrphans(schemas Schemas) error {
	skip := schemas[skipName]
	if skip == nil {
		return nil
	}

	next := entity.Place{Index: t.pos.Applied.Index + 1}
	for _, name := range slices.Sorted(maps.Keys(t.m.collections)) {
		have := t.m.collections[name]
		want := schemas.nextSharded(name, next)
		if have.ID > skip.ID || want != nil && want.ID == have.ID {
			continue
		}
		if err := t.buryOnce(have, skip.Deleted); err != nil {
			return err
		}
	}
	return nil
}

// buryOnce is an idempotent bury for shard replicas, which may have applied the same deletion before a
// recovery.
func (t *txn) buryOnce(c *entity.Collection, at entity.Place) error {
	_, buried, err := t.m.store.Get(entity.TombstoneKey(c.ID))
	if buried {
		delete(t.m.collections, c.Name)
		t.changed(c)
	} else {
		t.bury(c, at)
	}
	return err
}
