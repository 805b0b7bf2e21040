package apply

import (
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// LostIndexes returns the indexes that recoveries and restores have reserved for the writes that they lost.
func LostIndexes(view *state.View) (entity.LostIndexes, error) {
	return loadRecord(view, entity.LostIndexesKey(), "the lost indexes", entity.DecodeLostIndexes)
}

// AddLostIndexes sets, in batch, the lost indexes of view together with added. The digest does not change.
func AddLostIndexes(view *state.View, batch *state.Batch, added entity.IndexRange) error {
	lost, err := LostIndexes(view)
	if err != nil {
		return err
	}

	batch.Set(entity.LostIndexesKey(), lost.With(added).Encode())
	return nil
}

// reserve records count indexes as lost, beginning with first. It reads the store, so its entry must be the first of the batch.
func (t *txn) reserve(first, count uint64) error {
	view := t.m.store.NewView()
	defer func() { _ = view.Close() }()
	return AddLostIndexes(view, t.batch, entity.IndexRange{After: first - 1, Before: first + count})
}
