package columns

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/memory"
)

// This file looks up cached item records by item number. A search reads up to a hundred items, and going
// through the id column causes three times as many CPU cache misses.
//
// An item keeps its number until it is deleted, and deletion writes its key, so the mapping is valid as long
// as the cached record is.

// itemNumber identifies an item in a store.
type itemNumber struct {
	collection entity.CollectionID
	number     uint32
}

// itemPrefixBytes is the length of an item key, excluding the id.
var itemPrefixBytes = len(entity.AppendItemKey(nil, 0, ""))

// Item returns the id and record of item n, as Get would. The record is nil if the item was deleted.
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
	record, exists, err := c.Record(c.key)
	if exists {
		kept.noteNumber(c.key, item, c.view.Revision())
	}
	return id, record, err
}

// getItem returns the id and record of item as of revision, or a nil record on a cache miss.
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

// noteNumber records that the item stored under key has the given number at revision.
func (s *records) noteNumber(key []byte, item itemNumber, revision uint64) {
	s.account.Lock()
	defer s.account.Unlock()
	if r := s.byKey[string(key)]; s.holds(r, revision) && r.number == (itemNumber{}) {
		r.number = item
		s.byNumber[item] = r
	}
}
