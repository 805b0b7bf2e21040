package apply

import (
	"fmt"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// commit writes all changes and the position.
func (t *txn) commit() error {
	if t.roster != nil {
		if err := t.putOver(entity.RosterKey(), t.roster); err != nil {
			return err
		}
	}
	if err := t.putFeatures(); err != nil {
		return err
	}
	if t.placed {
		if err := t.putOver(entity.PlacementKey(), t.m.placement.Encode()); err != nil {
			return err
		}
	}
	if err := t.commitSchemas(); err != nil {
		return err
	}
	if err := t.commitAliases(); err != nil {
		return err
	}
	if err := t.commitItems(); err != nil {
		return err
	}
	if err := t.commitCentres(); err != nil {
		return err
	}
	if err := t.commitIndexes(); err != nil {
		return err
	}
	if err := t.commitInteractions(); err != nil {
		return fmt.Errorf("write interactions: %w", err)
	}
	if err := t.commitSources(); err != nil {
		return err
	}
	if err := t.commitReceipts(); err != nil {
		return err
	}
	if err := t.commitTombstones(); err != nil {
		return err
	}
	if err := t.commitOutboxes(); err != nil {
		return err
	}
	if err := t.commitEvents(); err != nil {
		return err
	}
	t.putVoidSpan()
	t.pos.Digest = t.digest.end()
	if err := t.m.columns.Commit(t.batch, t.pos); err != nil {
		return err
	}
	return t.batch.Commit(t.pos)
}

// commitItems writes the changed rows with what belongs to them, and the hard negatives.
func (t *txn) commitItems() error {
	for _, r := range t.dirty {
		t.commitRow(r)
	}
	for _, r := range t.dirty {
		r.renumber(t.batch)
	}
	for _, commit := range []func(*cachedRow) error{t.commitItem, t.commitRest} {
		for _, r := range t.dirty {
			if err := commit(r); err != nil {
				return fmt.Errorf("item %q: %w", r.key.id, err)
			}
		}
	}
	t.commitCodes()
	for _, p := range t.hardNegs.pairs {
		if p.value.deleted {
			t.delete([]byte(p.key), p.value.was)
			continue
		}
		t.value = p.value.Append(t.value[:0])
		t.put([]byte(p.key), t.value, p.value.was)
	}
	return nil
}

// commitRow writes a row.
func (t *txn) commitRow(r *cachedRow) {
	t.key = entity.AppendRowKey(t.key[:0], r.key.collection, r.key.id)
	if said := r.row.Exists || len(r.row.Totals) > 0 || r.row.Alias != 0; said {
		t.value = r.row.Append(t.value[:0])
		r.sum = t.put(t.key, t.value, r.sum)
		r.stored = true
	} else if r.stored {
		t.delete(t.key, r.sum)
		r.stored, r.sum = false, state.Sum{}
	}
}

// commitItem writes the item of r, if it has changed. REQUIRES: rerank was not called yet.
func (t *txn) commitItem(r *cachedRow) (err error) {
	if r.item == nil && !r.removed {
		return nil
	}
	t.key = entity.AppendItemKey(t.key[:0], r.key.collection, r.key.id)
	was, known := t.storedItems[r]
	if r.ranked && !known { // the store has the item
		if was, err = t.stored(t.key); err != nil {
			return err
		}
	}
	if r.item != nil {
		t.value = r.item.Append(t.value[:0])
		t.put(t.key, t.value, was)
	} else {
		t.delete(t.key, was)
	}
	return nil
}

// commitRest writes the rank and the embedding of r, which is not dirty then.
func (t *txn) commitRest(r *cachedRow) error {
	number := r.number // in the store
	t.rerank(r)
	if r.embedding != nil || r.cleared {
		t.key = entity.AppendEmbeddingKey(t.key[:0], r.key.collection, r.key.id)
		was, err := t.stored(t.key)
		if err != nil {
			return err
		}
		if r.embedding != nil {
			t.value = r.embedding.Append(t.value[:0])
			t.put(t.key, t.value, was)
		} else {
			t.delete(t.key, was)
		}
	}
	if r.embedding != nil || number != r.number {
		if err := t.encode(r, number); err != nil {
			return fmt.Errorf("index its embedding: %w", err)
		}
	}
	// Release the item's attributes and the vector: they alias the entry.
	r.item, r.embedding = nil, nil
	r.removed, r.cleared, r.dirty = false, false, false
	t.m.rows.resize(r)
	return nil
}

// rerank moves the rank key of r to the rank of its row, unless it is right
// already. Ranks are derived from rows, so they are not written by put. GET /feed reads the rank keys: once the batch is committed, the
// item is in the feed.
func (t *txn) rerank(r *cachedRow) {
	rank := r.row.Rank()
	if r.ranked == r.row.Exists && r.number == r.row.Number && (!r.ranked || r.rank == rank) {
		return
	}
	if r.ranked {
		t.key = entity.AppendRankKey(t.key[:0], r.key.collection, r.rank, r.key.id)
		t.batch.Delete(t.key)
	}
	if r.row.Exists {
		t.key = entity.AppendRankKey(t.key[:0], r.key.collection, rank, r.key.id)
		t.value = entity.AppendRankValue(t.value[:0], r.row.Number)
		t.batch.Insert(t.key, t.value)
	}
	r.rank, r.ranked, r.number = rank, r.row.Exists, r.row.Number
}

// renumber updates the key of the number of r, which is derived like its rank. REQUIRES: rerank was not called yet.
func (r *cachedRow) renumber(b *state.Batch) {
	if r.number == r.row.Number {
		return
	}
	key := make([]byte, 0, 16)
	if r.number != 0 {
		b.Delete(entity.AppendNumberKey(key, r.key.collection, r.number))
	}
	if r.row.Number != 0 {
		b.Set(entity.AppendNumberKey(key, r.key.collection, r.row.Number), []byte(r.key.id))
	}
}
