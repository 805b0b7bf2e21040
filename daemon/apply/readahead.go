package apply

import (
	"bytes"
	"cmp"
	"errors"
	"slices"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/entity"
)

// maxReadAheadBytes bounds the items that a bulk write reads ahead. Large items have blocks of their own, and gain nothing from it.
const maxReadAheadBytes = 1 << 20

// readAhead reads the rows and the present items for the item records of a bulk write, from the current one on, which was not read yet.
//
// One iterator in the order of the keys keeps its tables and their indexes open, and takes half as long as a lookup for each record.
// The results are what those lookups would find, so the state does not depend on it.
func (t *txn) readAhead(records command.Records) (err error) {
	var keys []rowKey
	for ok := true; ok; ok = records.Next() {
		if records.Kind() != command.RecordItem {
			continue
		}
		item := records.Item()
		if c := t.m.collections[item.Collection]; c != nil && !c.Sharded {
			keys = append(keys, rowKey{c.ID, item.ID})
		}
	}
	slices.SortFunc(keys, func(a, b rowKey) int { return cmp.Or(cmp.Compare(a.collection, b.collection), cmp.Compare(a.id, b.id)) })

	view := t.m.store.NewView()
	rows, items := view.Iter(entity.RowBounds()), view.Iter(nil, nil)
	defer func() { err = errors.Join(err, rows.Close(), items.Close(), view.Close()) }()
	t.itemsAhead = map[*cachedRow][]byte{}
	room := maxReadAheadBytes
	for _, key := range slices.Compact(keys) {
		r, err := t.cachedRow(key, rows.Get)
		if err != nil {
			return err
		}
		if !r.row.Exists || r.dirty || room <= 0 {
			continue
		}

		t.key = entity.AppendItemKey(t.key[:0], key.collection, key.id)
		record, found, err := items.Get(t.key)
		if err != nil {
			return err
		}
		if found {
			t.itemsAhead[r] = bytes.Clone(record)
			room -= len(record)
		}
	}
	return nil
}

// storedItem returns the record that the store has of the item of r, and whether it has one.
func (t *txn) storedItem(r *cachedRow) ([]byte, bool, error) {
	t.key = entity.AppendItemKey(t.key[:0], r.key.collection, r.key.id)
	if record, ok := t.itemsAhead[r]; ok {
		return record, true, nil
	}
	return t.m.store.Get(t.key)
}
