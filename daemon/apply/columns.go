package apply

import (
	"errors"
	"fmt"
	"time"

	"github.com/tidaldb/tidal/daemon/closing"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/filter/column"
	"github.com/tidaldb/tidal/daemon/state"
)

// convertRetry is how long the conversion pauses while the disk is short of space.
const convertRetry = 10 * time.Second

// loadColumns loads the writer of the columns, and deletes them if an earlier release has changed the items since they were written.
func (m *Machine) loadColumns(view *state.View) (err error) {
	indexes := map[entity.CollectionID]entity.Index{}
	for c, x := range m.indexes {
		indexes[c] = x.Index
	}
	var void bool
	m.columns, void, err = column.LoadWriter(view, m.pos.Digest, indexes)
	if err != nil || !void {
		return err
	}

	it := view.Iter(entity.AllColumnBounds())
	some := it.First()
	if err := it.Close(); err != nil || !some {
		return err
	}
	batch := m.store.NewBatch()
	defer closing.Into(&err, batch)
	batch.DeleteRange(entity.AllColumnBounds())
	return batch.Commit(m.pos)
}

// ConvertInBackground stores the columns of the items that an earlier release has written, until they are complete or the store is
// closed. Each member does that at its own pace, between its entries. An error makes the next call of Apply fail.
func (m *Machine) ConvertInBackground() {
	view := m.store.NewView()
	tasks := view.Tasks()
	_ = view.Close() // It has read nothing.

	var step func(*state.View)
	step = func(view *state.View) {
		if !m.store.HasSpareRoom() {
			tasks.Start(convertRetry, step)
		} else if m.Convert(view) {
			tasks.Start(0, step)
		}
	}
	if _, _, ok := m.unconverted(); ok {
		tasks.Start(0, step)
	}
}

func (m *Machine) unconverted() (c entity.CollectionID, block uint32, ok bool) {
	m.committing.Lock()
	defer m.committing.Unlock()
	c, block, ok = m.columns.Unconverted()
	return c, block, ok && m.failed == nil
}

// Convert is one step of ConvertInBackground, with a recent view. It reports whether another step should follow. It may be called while
// another goroutine applies entries.
func (m *Machine) Convert(view *state.View) (more bool) {
	c, block, ok := m.unconverted()
	if !ok {
		return false
	}
	items, err := column.ReadConversion(view, c, block)

	m.committing.Lock()
	defer m.committing.Unlock()
	if m.failed != nil || errors.Is(err, state.ErrClosed) {
		return false
	}
	if err == nil {
		err = m.commitConversion(items, c, block)
	}
	if err != nil {
		m.failed = fmt.Errorf("convert the columns of collection %d: %w", c, err)
	}
	return err == nil
}

// commitConversion stores the columns of a block, given its items in an earlier view. REQUIRES: committing held.
func (m *Machine) commitConversion(items *column.Conversion, c entity.CollectionID, block uint32) (err error) {
	if next, _, ok := m.columns.Unconverted(); !ok || next != c {
		return nil // A sweep has removed the collection.
	}
	if !items.Current(m.pos.Digest) { // Writes wait for this read, but the first one has left most of it in memory.
		view := m.store.NewView()
		items, err = column.ReadConversion(view, c, block)
		if err := errors.Join(err, view.Close()); err != nil {
			return err
		}
	}

	batch := m.store.NewBatch()
	defer closing.Into(&err, batch)
	m.columns.Convert(items)
	if err := m.columns.Commit(m.store, batch, m.pos); err != nil {
		return err
	}
	return batch.Commit(m.pos)
}
