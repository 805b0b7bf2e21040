package apply

import (
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// The cost of applying a record is mostly proportional to its size, so byte limits on the log also limit
// work. The exception is a record that deletes or replaces an item: a dozen bytes can make a member read 64
// KiB and remove thousands of terms from the index. This file limits that work.
const (
	// maxShrunkBytes limits the encoded terms that one entry may remove from the index, to about 100 ms of
	// work. Further items become pending. The replicated state depends on this value.
	maxShrunkBytes = 2 << 20
	// maxReplacedBytes is the total size of replaced items at which a batch stops accepting entries.
	maxReplacedBytes = 8 << 20
)

// mayShrink reports whether the current entry may still reindex an already indexed item.
func (t *txn) mayShrink() bool {
	bounded := t.m.isCopy || t.m.features.Has(ident.CapWork)
	return !bounded || t.shrunk < maxShrunkBytes
}

// sampledRecords is how many records of a write Replaced looks up.
const sampledRecords = 8

// Replaced estimates the total size of the items that a validated write deletes or replaces, by looking up an
// evenly spaced sample in a new view. It is only used for pacing, so it returns 0 for small writes and treats
// unreadable items as absent.
func Replaced(newView func() *state.View, write []byte) int {
	records := command.MakeRecords(write)
	stride := records.Len() / sampledRecords
	if stride < 2 {
		return 0
	}

	view := newView()
	defer func() { _ = view.Close() }() // Applying the write will meet the same error.
	var sampled, seen int
	for records.Next() {
		if kind := records.Kind(); kind != command.RecordItem && !kind.DeletesItem() {
			continue
		}
		seen++
		if seen%stride == 0 {
			name, id := records.Subject()
			sampled += storedBytes(view, name, id)
		}
	}
	return sampled * stride
}

// storedBytes returns the size of an item, or 0 if it cannot be read.
func storedBytes(view *state.View, collection, id string) int {
	record, ok, err := view.Get(entity.CollectionKey(collection))
	if !ok || err != nil {
		return 0
	}
	c, err := entity.DecodeCollection(collection, record)
	if err != nil {
		return 0
	}
	record, _, _ = view.Get(entity.AppendItemKey(nil, c.ID, id))
	return len(record)
}
