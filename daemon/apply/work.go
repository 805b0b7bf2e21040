package apply

import (
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/state"
)

// Most work of a record follows its size, so bounds in bytes of the log also bound work. The exception is a record that deletes or
// replaces an item: in a dozen bytes it can make a member read 64 KiB, and take thousands of terms out of the index. This file has
// the bounds for that.
const (
	// maxShrunkBytes is by how many bytes the encoded terms of the items may shrink in one entry, which is about 100 ms of work. Further
	// items become pending. The bound is part of the replicated state.
	maxShrunkBytes = 2 << 20
	// maxReplacedBytes is the size of the former items after which a batch takes no further entry.
	maxReplacedBytes = 8 << 20
)

// mayShrink reports whether the current entry may still change the terms of an item that has some.
func (t *txn) mayShrink() bool {
	bounded := t.m.isCopy || t.m.features.Has(ident.CapWork)
	return !bounded || t.shrunk < maxShrunkBytes
}

// sampledRecords is how many records of a write Replaced looks up.
const sampledRecords = 8

// Replaced estimates the bytes of the items that a validated write deletes or replaces, from an even sample of its records in a new view.
// It is for pacing, so it returns 0 for a write with few records, and takes an item that it cannot read for absent.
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
		if kind := records.Kind(); kind != command.RecordItem && kind != command.RecordDelete {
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
