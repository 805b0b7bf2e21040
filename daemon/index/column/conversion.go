package column

import (
	"errors"
	"slices"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// Unconverted returns the next block that an earlier release left without usable columns, or false if there
// is none.
func (w *Writer) Unconverted() (c entity.CollectionID, block uint32, ok bool) {
	for id, stored := range w.status.unconverted {
		// Pick the lowest block number, so that small collections do not wait behind large ones.
		if !ok || stored < block || stored == block && id < c {
			c, block, ok = id, stored, true
		}
	}
	return c, block, ok
}

// missedChanges tracks changes that may be missing from the view used to convert a collection's next block.
type missedChanges struct {
	items Bits // changed items in that block
	later bool // an item of a later block has changed
}

// noteMissed records a change to an item in c. current is the number of c's blocks that have been converted.
func (w *Writer) noteMissed(c entity.CollectionID, number, current uint32) {
	missed := w.missed[c]
	if missed == nil {
		missed = &missedChanges{}
		w.missed[c] = missed
	}
	if number/BlockItems == current {
		missed.items.Add(number % BlockItems)
	} else {
		missed.later = true
	}
}

// Converter builds the cells for unconverted blocks. It shares no state with the Writer, so it can run
// alongside writes, but is not itself safe for concurrent use. The zero value is ready to use.
type Converter struct{ builder builder }

// Conversion holds the cells of one place, built from a view.
type Conversion struct {
	changes *changedPlace
	last    bool // no later block has items
}

// Read builds the cells for a block, one item at a time. view must be newer than the conversion of the
// previous block.
func (x *Converter) Read(view *state.View, c entity.CollectionID, block uint32) (*Conversion, error) {
	changes := newChangedPlace(place{c, block})
	changes.directory = &directory{changed: true}
	changes.replaces = true
	all := new(Bits).Not()
	if err := x.builder.createAll(view, changes, &all); err != nil {
		return nil, err
	}

	_, upper := entity.NumberBounds(c)
	later := view.Iter(append(entity.AppendNumberKey(nil, c, block*BlockItems+BlockItems-1), 0), upper)
	return &Conversion{changes: changes, last: !later.First()}, later.Close()
}

// createAll reads the given items from view and builds their cells.
func (b *builder) createAll(view *state.View, to *changedPlace, items *Bits) error {
	return eachItem(view, to.place, items, func(number uint32, id string, item *entity.Item) error {
		b.create(to, number, id, item)
		return nil
	})
}

// Convert records x's cells, rereading any items that have changed since x's view. It does nothing if the
// collection has been deleted. REQUIRES: the Writer has no other changes.
func (w *Writer) Convert(x *Conversion) error {
	changes, c := x.changes, x.changes.collection
	if w.status.Stored(c) != changes.block {
		return nil
	}
	var missed missedChanges
	if noted := w.missed[c]; noted != nil {
		missed = *noted
		delete(w.missed, c)
	}

	if missed.items != (Bits{}) {
		for _, column := range changes.columns {
			column.cells = slices.DeleteFunc(column.cells, func(cell changedCell) bool { return missed.items.Has(cell.offset) })
		}
		view := w.store.NewView()
		if err := errors.Join(w.builder.createAll(view, changes, &missed.items), view.Close()); err != nil {
			return err
		}
	}

	current := changes.block + 1
	if x.last && !missed.later {
		current = AllBlocks
	}
	w.status.set(c, current)
	w.moved = true
	w.addPlace(changes)
	return nil
}
