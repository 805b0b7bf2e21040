package columns

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/text"
)

// rows is one version of the columns that are derived from the rows of a collection. It does not change once it is made.
type rows struct {
	next    uint32
	exists  text.Set // may be shorter or longer than next requires
	ids     array[string]
	idBytes int64
	signals array[signals]
}

type signals struct{ mass, rank entity.Mass }

// readNext returns the bound of the item numbers in the view.
func (c *Columns) readNext() (uint32, error) {
	record, ok, err := c.view.Get(entity.IndexKey(c.collection))
	if err != nil || !ok {
		return 0, err
	}
	index, err := entity.DecodeIndex(record)
	if index.Next == 0 { // all numbers are used
		return math.MaxUint32, err
	}
	return index.Next, err
}

// buildRows reads all rows.
func buildRows(c *Columns) (*rows, error) {
	next, err := c.readNext()
	if err != nil {
		return nil, err
	}
	r, none := &rows{next: next, exists: text.NewSet(next)}, &rows{}
	var row entity.Row
	lower, upper := entity.DataRow.Bounds(c.collection)
	return r, c.view.Scan(lower, upper, func(key, value []byte) error {
		id := key[len(lower):]
		if err := row.Decode(value); err != nil {
			return fmt.Errorf("row of item %q: %w", id, err)
		}
		if row.Number != 0 {
			r.setID(none, row.Number, string(id))
			r.signals.set(&none.signals, row.Number, signals{row.Mass(), row.Rank()})
		}
		return nil
	})
}

// setID gives item n an id or, with an empty one, removes it. r must have begun as a copy of from.
func (r *rows) setID(from *rows, n uint32, id string) {
	r.idBytes += int64(len(id) - len(r.ids.get(n)))
	r.ids.set(&from.ids, n, id)
	if r.exists.Has(n) == (id != "") {
		return
	}
	if len(from.exists) > 0 && &r.exists[0] == &from.exists[0] {
		r.exists = slices.Clone(r.exists)
	}
	for len(r.exists) <= int(n/64) {
		r.exists = append(r.exists, 0)
	}
	r.exists[n/64] ^= 1 << (n % 64)
}

// eachItem calls do with every item that has a number. The attributes are valid until do returns.
func (c *Columns) eachItem(do func(n uint32, item entity.Item)) (err error) {
	// Rows and items are both ordered by id, so one pass over each joins them.
	it := c.view.Iter(entity.DataRow.Bounds(c.collection))
	defer func() { err = errors.Join(err, it.Close()) }()
	ok := it.First()
	var row entity.Row
	lower, upper := entity.DataItem.Bounds(c.collection)
	return c.view.Scan(lower, upper, func(key, value []byte) error {
		id := key[len(lower):]
		for ok && string(it.Key()[len(lower):]) != string(id) {
			ok = it.Next()
		}
		if !ok {
			return fmt.Errorf("item %q has no row", id)
		}
		item, err := entity.DecodeItem(value)
		if err := errors.Join(err, row.Decode(it.Value())); err != nil {
			return fmt.Errorf("item %q: %w", id, err)
		}
		if row.Number != 0 {
			do(row.Number, item)
		}
		return nil
	})
}

// created is one version of the column of entity.Item.Created.
type created struct{ indexes array[uint64] }

func buildCreated(c *Columns) (*created, error) {
	column, none := &created{}, &created{}
	return column, c.eachItem(func(n uint32, item entity.Item) { column.indexes.set(&none.indexes, n, item.Created) })
}
