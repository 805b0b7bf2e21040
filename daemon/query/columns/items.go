package columns

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/entity"
)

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

// readItems calls do with the items that have these numbers, and with the zero Item for each number that none has.
func (c *Columns) readItems(numbers []uint32, do func(n uint32, item entity.Item)) (err error) {
	it := c.view.Iter(entity.DataItem.Bounds(c.collection))
	defer func() { err = errors.Join(err, it.Close()) }()
	var key []byte
	for _, x := range c.rows.byID(numbers) {
		var item entity.Item
		if id := x.id; id != "" {
			key = entity.AppendItemKey(key[:0], c.collection, id)
			record, _, err := it.Get(key)
			if err == nil {
				item, err = entity.DecodeItem(record)
			}
			if err != nil {
				return fmt.Errorf("item %q: %w", id, err)
			}
		}
		do(x.number, item)
	}
	return nil
}

type numbered struct {
	id     string // empty: no item has the number
	number uint32
}

// byID returns items in the order of their keys, in which an iterator finds them several times as fast.
func (r *rows) byID(numbers []uint32) []numbered {
	items := make([]numbered, len(numbers))
	for i, n := range numbers {
		items[i] = numbered{r.ids.get(n), n}
	}
	slices.SortFunc(items, func(a, b numbered) int { return strings.Compare(a.id, b.id) })
	return items
}

// created is one version of the column of entity.Item.Created.
type created struct{ indexes array[uint64] }

func buildCreated(c *Columns) (*created, error) {
	column, none := &created{}, &created{}
	return column, c.eachItem(func(n uint32, item entity.Item) { column.indexes.set(&none.indexes, n, item.Created) })
}

func (x *created) refresh(c *Columns, changed changes) (*created, error) {
	fresh := *x
	return &fresh, c.readItems(changed.unknown, func(n uint32, item entity.Item) { fresh.indexes.set(&x.indexes, n, item.Created) })
}

func (x *created) bytes() int64 { return x.indexes.bytes(8) }
