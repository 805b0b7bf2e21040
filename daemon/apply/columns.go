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

// loadColumns loads the writer of the columns, which deletes those of an earlier release that it cannot use.
func (m *Machine) loadColumns() (err error) {
	indexes := map[entity.CollectionID]entity.Index{}
	for c, x := range m.indexes {
		indexes[c] = x.Index
	}
	m.columns, err = column.LoadWriter(m.store, m.pos, indexes)
	return err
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

// Convert is one step of ConvertInBackground, with a view that is newer than the step before it. It reports whether another step should
// follow. It may be called while another goroutine applies entries, which only waits for the commit.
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
