package corpus

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/state"
)

// Items reads a collection's records by item id.
type Items struct {
	View   *state.View
	Schema *entity.Collection
}

// keyBytes is enough for the keys of most ids, which then stay on the stack.
const keyBytes = 64

// Item reads an item. Its attributes outlive the view, and the caller must not change them.
func (c Items) Item(id string) (_ entity.Item, exists bool, _ error) {
	var key [keyBytes]byte
	record, _, err := columns.Get(c.View, entity.AppendItemKey(key[:0], c.Schema.ID, id))
	if err != nil {
		return entity.Item{}, false, err
	}
	return decodeItem(id, record)
}

// decodeItem decodes the record of an item, which is nil if the item does not exist.
func decodeItem(id string, record []byte) (_ entity.Item, exists bool, _ error) {
	if record == nil {
		return entity.Item{}, false, nil
	}

	item, err := entity.DecodeItem(record)
	if err != nil {
		return entity.Item{}, false, fmt.Errorf("read item %q: %w", id, err)
	}
	return item, true, nil
}

// FindRow decodes the row of an item into row. It reports false if there is none, and row is unchanged then.
func (c Items) FindRow(id string, row *entity.Row) (bool, error) {
	record, found, err := c.View.Get(entity.AppendRowKey(nil, c.Schema.ID, id))
	if err == nil && found {
		err = row.Decode(record)
	}
	if err != nil {
		return false, fmt.Errorf("read row of item %q: %w", id, err)
	}
	return found, nil
}

// errNoRow reports a corrupt state: every item must have a row.
var errNoRow = errors.New("an item without a row")

// Row is FindRow for an item that exists.
func (c Items) Row(id string, row *entity.Row) error {
	found, err := c.FindRow(id, row)
	if err == nil && !found {
		return fmt.Errorf("read row of item %q: %w", id, errNoRow)
	}
	return err
}

// Embedding returns an item's vector, or nil if it has none. The result is valid until the next read from the
// view.
func (c Items) Embedding(id string) ([]byte, error) {
	record, found, err := c.View.Get(entity.AppendEmbeddingKey(nil, c.Schema.ID, id))
	if err != nil || !found {
		return nil, err
	}
	e, err := entity.DecodeEmbedding(record)
	if err != nil {
		return nil, fmt.Errorf("read embedding of item %q: %w", id, err)
	}
	return e.Vector, nil
}

// Each calls do with the attributes of each item in set, skipping deleted items. attrs is valid until do
// returns. It reads in key order, which is several times faster than point lookups.
func (c Items) Each(set text.Set, do func(number uint32, attrs []byte) error) (err error) {
	all, err := c.idsOf(set)
	if err != nil {
		return err
	}
	slices.SortFunc(all, func(a, b named) int { return strings.Compare(a.id, b.id) })

	items := c.View.Iter(entity.DataItem.Bounds(c.Schema.ID))
	defer closing.Into(&err, items)
	var key []byte
	for _, x := range all {
		key = entity.AppendItemKey(key[:0], c.Schema.ID, x.id)
		record, _, err := items.Get(key)
		var item entity.Item
		if err == nil {
			item, err = entity.DecodeItem(record)
		}
		if err != nil {
			return fmt.Errorf("read item %q: %w", x.id, err)
		}
		if err := do(x.number, item.Attrs); err != nil {
			return err
		}
	}
	return nil
}

// named is an item with its id.
type named struct {
	id     string
	number uint32
}

func (c Items) idsOf(set text.Set) (all []named, err error) {
	numbers := c.View.Iter(entity.NumberBounds(c.Schema.ID))
	defer closing.Into(&err, numbers)
	var key []byte
	for number := range set.All() {
		key = entity.AppendNumberKey(key[:0], c.Schema.ID, number)
		id, exists, err := numbers.Get(key)
		if err != nil {
			return nil, err
		}
		if exists {
			all = append(all, named{string(id), number})
		}
	}
	return all, nil
}
