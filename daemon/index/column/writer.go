package column

import (
	"errors"
	"fmt"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// Writer keeps a store's columns up to date. It buffers each batch's changes until Commit. It is not safe for
// concurrent use.
type Writer struct {
	store *state.Store // does not reflect the current batch

	status Status
	sum    state.Sum // the sum stored with status
	moved  bool      // status has changed since it was stored

	places  []*changedPlace // in the order of their first change
	byPlace map[place]*changedPlace
	missed  map[entity.CollectionID]*missedChanges // for collections being converted

	builder builder
	scratch scratch
}

// LoadWriter returns a Writer for store at pos. If the Status shows that the columns are invalid, it deletes them all.
func LoadWriter(store *state.Store, pos state.Position, indexes map[entity.CollectionID]entity.Index) (w *Writer, err error) {
	view := store.NewView()
	defer func() { err = errors.Join(err, view.Close()) }()
	status, err := loadStatus(view, pos.Digest)
	if err != nil {
		return nil, err
	}
	w = &Writer{store: store, status: status, sum: sumOf(pos.Digest), missed: map[entity.CollectionID]*missedChanges{}}
	if !status.void {
		return w, nil
	}

	w.status = Status{}
	w.moved = true
	for c, index := range indexes {
		if index.Next != 1 { // Next is 1 if no item has ever been numbered.
			w.status.set(c, 0)
		}
	}
	return w, w.discardAll(view, pos)
}

// discardAll deletes all columns in a separate batch. It skips the commit if view has none, because committing
// blocks while the disk is full.
func (w *Writer) discardAll(view *state.View, pos state.Position) error {
	lower, upper := entity.AllColumnBounds()
	it := view.Iter(lower, upper)
	hasColumns := it.First()
	if err := it.Close(); err != nil || !hasColumns {
		return err
	}

	batch := w.store.NewBatch()
	batch.DeleteRange(lower, upper)
	err := w.Commit(batch, pos)
	if err == nil {
		err = batch.Commit(pos)
	}
	return errors.Join(err, batch.Close())
}

// Create records that an item has been assigned its number.
func (w *Writer) Create(c entity.CollectionID, number uint32, id string, item *entity.Item) error {
	to := w.placeOf(c, number)
	if to == nil {
		return nil
	}
	if err := to.loadDirectory(w.store); err != nil {
		return err
	}
	w.builder.create(to, number, id, item)
	return nil
}

// Update records a change to an item's attributes and returns the changed columns, sorted. If there are more
// than Changes can list, it returns just enough to overflow it, including the entity.SKUAttribute column if
// that changed.
func (w *Writer) Update(c entity.CollectionID, number uint32, before, after *entity.Item) (changed []ID, err error) {
	defer w.builder.paths.release()
	lost := w.builder.compare(before, after)
	changed = w.builder.changedColumns()
	if len(changed) == 0 && !w.builder.rearranged {
		return nil, nil
	}

	to := w.placeOf(c, number)
	if to == nil {
		return changed, nil
	}
	err = to.loadDirectory(w.store)
	if err == nil && lost {
		err = to.loadSpilled(w.store)
	}
	if err != nil {
		return nil, err
	}
	w.builder.update(to, number)
	return changed, nil
}

// Delete records an item's deletion.
func (w *Writer) Delete(c entity.CollectionID, number uint32) {
	if to := w.placeOf(c, number); to != nil {
		w.builder.delete(to, number)
	}
}

// placeOf returns the change buffer for an item's place. It returns nil if the place is not stored yet, in
// which case its conversion will pick up the item.
func (w *Writer) placeOf(c entity.CollectionID, number uint32) *changedPlace {
	at := place{c, number / BlockItems}
	if stored := w.status.Stored(c); at.block >= stored {
		w.noteMissed(c, number, stored)
		return nil
	}

	to := w.byPlace[at]
	if to == nil {
		to = newChangedPlace(at)
		w.addPlace(to)
	}
	return to
}

func (w *Writer) addPlace(to *changedPlace) {
	if w.byPlace == nil {
		w.byPlace = map[place]*changedPlace{}
	}
	w.byPlace[to.place] = to
	w.places = append(w.places, to)
}

func (p *changedPlace) loadDirectory(store *state.Store) (err error) {
	if p.directory != nil {
		return nil
	}
	p.directory, err = loadDirectory(store, p.place)
	if err != nil {
		return fmt.Errorf("read the directory of block %d of the columns: %w", p.block, err)
	}
	return nil
}

func (p *changedPlace) loadSpilled(store *state.Store) error {
	if p.complete {
		return nil
	}
	stored, err := Read(store, p.key(Spilled))
	if err != nil {
		return fmt.Errorf("read the spilled items of block %d of the columns: %w", p.block, err)
	}
	having := stored.Having()
	p.spilled = p.spilled.Or(&having)
	p.complete = true
	return nil
}

// Forget cancels the conversion of collection c when its derived keys are deleted.
func (w *Writer) Forget(c entity.CollectionID) {
	w.status.set(c, AllBlocks)
	delete(w.missed, c)
	w.moved = true
}

// Commit writes the buffered changes to batch. pos is the state's position once batch has been applied.
func (w *Writer) Commit(batch *state.Batch, pos state.Position) (err error) {
	if sum := sumOf(pos.Digest); sum != w.sum || w.moved || len(w.places) > 0 {
		batch.Set(entity.ColumnStatusKey(), w.status.append(nil, sum))
		w.sum = sum
		w.moved = false
	}
	if len(w.places) == 0 {
		return nil
	}

	places := w.places
	w.places = nil
	w.byPlace = nil
	c := commit{store: w.store, view: w.store.NewView(), batch: batch, scratch: &w.scratch, index: pos.Applied.Index, groups: map[string]*changedGroup{}}
	defer func() { err = errors.Join(err, c.view.Close()) }()
	for _, p := range places {
		if err := c.writePlace(p); err != nil {
			return fmt.Errorf("write block %d of the columns of collection %d: %w", p.block, p.collection, err)
		}
	}
	return c.writeBounds()
}
