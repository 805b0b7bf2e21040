package apply

import (
	"bytes"
	"cmp"
	"errors"
	"slices"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// maxReadAheadBytes bounds the items that a bulk write reads ahead. Large items have blocks of their own, and gain nothing from it.
const maxReadAheadBytes = 1 << 20

// readAhead prefetches the rows and existing items for a bulk write's item records, starting with the current
// record, which must be unread.
//
// A single iterator in key order keeps its SSTables and their indexes open, and takes half as long as one
// lookup per record. It finds the same values as those lookups would, so it does not affect the state.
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

// storedItem returns the stored record for r's item, and whether it exists.
func (t *txn) storedItem(r *cachedRow) ([]byte, bool, error) {
	t.key = entity.AppendItemKey(t.key[:0], r.key.collection, r.key.id)
	if record, ok := t.itemsAhead[r]; ok {
		return record, true, nil
	}
	return t.m.store.Get(t.key)
}
