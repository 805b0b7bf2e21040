package apply

import (
	"errors"
	"fmt"
	"time"

	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// convertRetry is how long the conversion pauses while the disk is short of space.
const convertRetry = 10 * time.Second

// loadColumns loads the column writer, which deletes any incompatible columns left by an earlier release.
func (m *Machine) loadColumns() (err error) {
	indexes := map[entity.CollectionID]entity.Index{}
	for c, x := range m.indexes {
		indexes[c] = x.Index
	}
	m.columns, err = column.LoadWriter(m.store, m.pos, indexes)
	return err
}

// ConvertInBackground backfills the columns for items written by an earlier release, until they are complete
// or the store is closed. Each member does this at its own pace, between log entries. An error makes the next
// Apply call fail.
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

// Convert performs one step of ConvertInBackground, and reports whether another should follow. view must be
// newer than the previous step. It can run concurrently with Apply, which it only blocks while committing.
func (m *Machine) Convert(view *state.View) (more bool) {
	c, block, ok := m.unconverted()
	if !ok {
		return false
	}
	converted, err := m.converter.Read(view, c, block)

	m.committing.Lock()
	defer m.committing.Unlock()
	if m.failed != nil || errors.Is(err, state.ErrClosed) {
		return false
	}
	if err == nil {
		err = m.commitConversion(converted)
	}
	if err != nil {
		m.failed = fmt.Errorf("convert the columns of collection %d: %w", c, err)
	}
	return err == nil
}

// commitConversion stores the columns of a block. REQUIRES: committing held.
func (m *Machine) commitConversion(converted *column.Conversion) (err error) {
	if err := m.columns.Convert(converted); err != nil {
		return err
	}

	batch := m.store.NewBatch()
	defer closing.Into(&err, batch)
	if err := m.columns.Commit(batch, m.pos); err != nil {
		return err
	}
	return batch.Commit(m.pos)
}
