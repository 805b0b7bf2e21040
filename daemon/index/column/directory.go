package column

import (
	"errors"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/state"
)

// directory lists the attributes that have a column in a place. Only writers need it.
//
//	key    | a block key with column 0 |
//	value  | column, 16 … |, ascending
type directory struct {
	columns []ID
	changed bool // differs from the stored directory
}

// loadDirectory reads the directory of a place.
func loadDirectory(store *state.Store, at place) (d *directory, err error) {
	record, ok, err := store.Get(at.key(directoryID).append(nil))
	if err != nil {
		return nil, err
	}
	if ok {
		return decodeDirectory(record)
	}

	// The place is new, or was written by release 0.4.0, which stored no directories. Rebuild the list from
	// the block keys.
	d = &directory{}
	view := store.NewView()
	it := view.Iter(at.keys())
	for ok := it.First(); ok; ok = it.Next() {
		if k, _ := ParseBlockKey(it.Key()); k.Column.IsAttribute() {
			d.add(k.Column)
		}
	}
	return d, errors.Join(it.Close(), view.Close())
}

func decodeDirectory(record []byte) (*directory, error) {
	if len(record)%len(ID{}) != 0 {
		return nil, fmt.Errorf("a directory of columns has %d bytes, expected a multiple of %d", len(record), len(ID{}))
	}
	d := &directory{columns: make([]ID, 0, len(record)/len(ID{}))}
	for column := range slices.Chunk(record, len(ID{})) {
		d.columns = append(d.columns, ID(column))
	}
	return d, nil
}

// write adds d to batch if it has changed.
func (d *directory) write(batch *state.Batch, at place) {
	if !d.changed {
		return
	}
	key := at.key(directoryID).append(nil)
	if len(d.columns) == 0 {
		batch.Delete(key)
		return
	}

	record := make([]byte, 0, len(d.columns)*len(ID{}))
	for _, column := range d.columns {
		record = append(record, column[:]...)
	}
	batch.Set(key, record)
}

func (d *directory) len() int { return len(d.columns) }

func (d *directory) has(column ID) bool {
	_, found := slices.BinarySearchFunc(d.columns, column, ID.compare)
	return found
}

// add inserts column, which must not already be in d.
func (d *directory) add(column ID) {
	at, _ := slices.BinarySearchFunc(d.columns, column, ID.compare)
	d.columns = slices.Insert(d.columns, at, column)
	d.changed = true
}

// remove removes column if it is present.
func (d *directory) remove(column ID) {
	if at, found := slices.BinarySearchFunc(d.columns, column, ID.compare); found {
		d.columns = slices.Delete(d.columns, at, at+1)
		d.changed = true
	}
}
