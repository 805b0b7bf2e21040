package columns

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/memory"
)

// This file finds the records of items by their numbers. A search reads up to a hundred items, and the way through the column of the ids
// misses the processor's caches three times as often.
//
// An item keeps its number until it is deleted, which writes its key. So the number leads to the record for as long as that is valid.

// itemNumber identifies an item in a store.
type itemNumber struct {
	collection entity.CollectionID
	number     uint32
}

// itemPrefixBytes is the length of the key of an item without its id.
var itemPrefixBytes = len(entity.AppendItemKey(nil, 0, ""))

// Item returns the id and the record of the item with a number, as Get returns it; nil: the item is deleted. Errors: those of the store.
func (c *Columns) Item(n uint32) (id string, record []byte, _ error) {
	if err := c.Err(); err != nil {
		return "", nil, err
	}
	kept, err := state.CacheOf(c.view, memory.Records, newRecords)
	if err != nil {
		return "", nil, err
	}

	item := itemNumber{c.schema.ID, n}
	if id, record := kept.getItem(item, c.view.Revision()); record != nil {
		return id, record, nil
	}

	id = c.ID(n)
	c.key = entity.AppendItemKey(c.key[:0], c.schema.ID, id)
	record, exists, err := Get(c.view, c.key)
	if exists {
		kept.noteNumber(c.key, item, c.view.Revision())
	}
	return id, record, err
}

// getItem returns the id and the record of an item for the view with a revision; nil: the number leads to no record.
func (s *records) getItem(item itemNumber, revision uint64) (id string, value []byte) {
	s.account.Lock()
	defer s.account.Unlock()
	r := s.byNumber[item]
	if !s.holds(r, revision) {
		return "", nil
	}
	r.entry.Touch()
	return r.key[itemPrefixBytes:], slices.Clip(r.value)
}

// noteNumber notes the number that the item with a key has in the view with a revision.
func (s *records) noteNumber(key []byte, item itemNumber, revision uint64) {
	s.account.Lock()
	defer s.account.Unlock()
	if r := s.byKey[string(key)]; s.holds(r, revision) && r.number == (itemNumber{}) {
		r.number = item
		s.byNumber[item] = r
	}
}
