package apply

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/model/entity"
)

// alias assigns an alias to r's item, unless it already has one or has a number that fits in interaction
// records.
func (t *txn) alias(r *cachedRow) error {
	if r.row.Alias != 0 || r.row.Number != 0 && r.row.Number < entity.FirstAlias {
		return nil
	}
	key := entity.AliasCountKey(r.key.collection)
	record, err := t.aliasPair(key, 4)
	if err != nil {
		return err
	}
	if count := binary.LittleEndian.Uint32(record); count < entity.FirstAlias { // otherwise none is left
		r.row.Alias = entity.FirstAlias + count
		binary.LittleEndian.PutUint32(record, count+1)
	}
	return nil
}

// aliasPair returns the batch's mutable copy of the alias counter or alias block stored under key.
func (t *txn) aliasPair(key []byte, size int) ([]byte, error) {
	if value, ok := t.aliases.get(string(key)); ok {
		return value, nil
	}
	record, ok, err := t.m.store.Get(key)
	if err == nil && ok && len(record) != size {
		err = fmt.Errorf("%d bytes, expected %d", len(record), size)
	}
	if err != nil {
		return nil, fmt.Errorf("read the aliases at key %x: %w", key, err)
	}
	value := make([]byte, size)
	copy(value, record)
	t.aliases.set(string(key), value)
	return value, nil
}

// bind maps alias to the item with the given number, or unmaps it if number is 0.
func (t *txn) bind(c entity.CollectionID, alias, number uint32) error {
	block, offset := entity.AliasPlace(alias)
	numbers, err := t.aliasPair(entity.AliasBlockKey(c, block), entity.AliasBlockBytes)
	if err == nil {
		binary.LittleEndian.PutUint32(numbers[offset:], number)
	}
	return err
}

// commitAliases writes the alias mappings for the changed rows. REQUIRES: rerank has not been called yet.
func (t *txn) commitAliases() error {
	for _, r := range t.dirty {
		c, was, is := r.key.collection, r.alias, r.row.Alias
		if was != is && was != 0 {
			key := entity.AliasKey(c, was)
			t.delete(key, t.pair(key, []byte(r.key.id)))
			if err := t.bind(c, was, 0); err != nil {
				return err
			}
		}
		if was != is && is != 0 {
			if err := t.putOver(entity.AliasKey(c, is), []byte(r.key.id)); err != nil {
				return err
			}
		}

		isNewForItem := was != is && r.row.Number != 0
		isRenumbered := r.number != r.row.Number
		if is != 0 && (isNewForItem || isRenumbered) {
			if err := t.bind(c, is, r.row.Number); err != nil {
				return err
			}
		}
		r.alias = is
	}
	for _, p := range t.aliases.pairs {
		key := []byte(p.key)
		was, err := t.stored(key)
		if err != nil {
			return err
		}
		if slices.Max(p.value) == 0 {
			t.delete(key, was)
		} else {
			t.put(key, p.value, was)
		}
	}
	return nil
}
