package apply

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// pending holds the value of an item's pending key before and after the batch. A nil value means that the
// item is not pending.
type pending struct{ was, is column.Changes }

// reindex updates the columns and the search index after a numbered item is written. before is nil for a new
// item, and after is nil for a deleted one. Indexing is deferred in a bulk write, or once the entry has used
// up its indexing allowance.
func (t *txn) reindex(c *entity.Collection, r *cachedRow, before, after *entity.Item) error {
	created := before == nil
	updated := before != nil && after != nil
	precise := t.m.features.Has(ident.CapChanges)
	if updated && (precise || t.m.isCopy) && bytes.Equal(before.Attrs, after.Attrs) {
		return nil
	}
	t.m.lookahead.noteWrite(numbered{c.ID, r.row.Number})
	changed, err := t.changeColumns(r, before, after)
	if err != nil {
		return err
	}

	var attrs []byte
	if after != nil {
		attrs = after.Attrs
	}
	item := numbered{c.ID, r.row.Number}
	p, err := t.pendingOf(item, created)
	if err != nil {
		return err
	}
	if !t.bulk && (created || t.mayShrink()) && t.allowance.take(len(attrs)) {
		t.setPending(item, p, nil)
		return t.setTerms(c, item.number, attrs, created)
	}

	if !precise || !updated {
		t.setPending(item, p, column.Changes{})
		return nil
	}
	// During a reindex, the index may still contain attributes that only the previous settings searched.
	if t.m.indexes[c.ID].Left > 0 || !sameWords(c, before.Attrs, attrs, changed) {
		changed = append(changed, column.Words)
	}
	changes := p.is
	if changes == nil {
		changes = column.NoChanges()
	}
	t.setPending(item, p, changes.With(changed...))
	return nil
}

// changeColumns applies an item's creation, update or deletion to the columns. For an update, it returns the
// changed columns.
func (t *txn) changeColumns(r *cachedRow, before, after *entity.Item) (changed []column.ID, err error) {
	c, number := r.key.collection, r.row.Number
	switch {
	case before == nil:
		return nil, t.m.columns.Create(c, number, r.key.id, after)
	case after == nil:
		t.m.columns.Delete(c, number)
		return nil, nil
	}
	return t.m.columns.Update(c, number, before, after)
}

// skuColumn is the column of entity.SKUAttribute.
var skuColumn = column.Of(entity.SKUAttribute)

// sameWords reports whether the attributes before and after have the same searchable text. changed lists the
// columns in which they differ.
func sameWords(c *entity.Collection, before, after []byte, changed []column.ID) bool {
	texts := func(attrs []byte) (all []string) {
		for text := range c.Texts(attrs) {
			all = append(all, text)
		}
		return all
	}
	return !slices.Contains(changed, skuColumn) && slices.Equal(texts(before), texts(after))
}

// pendingOf returns item's pending state. If created is set, the item is new and the store is not consulted.
func (t *txn) pendingOf(item numbered, created bool) (pending, error) {
	p, ok := t.pending.get(item)
	if ok || created || t.m.indexes[item.collection].Pending == 0 {
		return p, nil
	}

	t.key = entity.AppendPendingKey(t.key[:0], item.collection, item.number)
	record, found, err := t.m.store.Get(t.key)
	if err != nil {
		return p, fmt.Errorf("read whether item number %d is pending: %w", item.number, err)
	}
	if found {
		p = storedPending(record)
	}
	return p, nil
}

// storedPending returns the state of an item whose pending key has this value.
func storedPending(record []byte) pending {
	changes := append(column.Changes{}, record...)
	return pending{was: changes, is: changes}
}

// setPending sets item's unindexed changes, given its current state p, and updates the index's pending count.
func (t *txn) setPending(item numbered, p pending, changes column.Changes) {
	switch {
	case p.is == nil && changes == nil:
		return
	case p.is == nil:
		x := t.index(item.collection)
		x.Pending++
		x.lowest = min(x.lowest, item.number)
	case changes == nil:
		x := t.index(item.collection)
		x.Pending--
		if x.Pending == 0 {
			x.Round = entity.Round{}
		}
	}
	p.is = changes
	t.pending.set(item, p)
}

// commitPending writes which items are pending.
func (t *txn) commitPending() {
	for _, pair := range t.pending.pairs {
		p := pair.value
		if (p.was == nil) == (p.is == nil) && bytes.Equal(p.was, p.is) {
			continue
		}

		t.key = entity.AppendPendingKey(t.key[:0], pair.key.collection, pair.key.number)
		var was state.Sum
		if p.was != nil {
			was = t.pair(t.key, p.was)
		}
		if p.is == nil {
			t.delete(t.key, was)
		} else {
			t.put(t.key, p.is, was)
		}
	}
}
