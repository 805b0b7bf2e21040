package column

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/closing"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// Read returns a block that Status.Stored covers, with the values that are too large to be stored. Errors: those of the store.
func Read(view *state.View, k BlockKey) (*Block, error) {
	b, err := ReadStored(view, k)
	if err != nil || !slices.Contains(b.short, 0) {
		return b, err
	}
	if err := b.addItems(view, k, b.refersToItem); err != nil {
		return nil, err
	}

	// The references must leave the dictionary, because callers pass over it.
	var e encoder
	e.addBlock(b, &Bits{})
	segment, _ := e.finish(nil)
	b = &Block{}
	return b, b.extend(segment)
}

// ReadStored is Read for a caller that only needs Block.Having. It reads no item.
func ReadStored(view *state.View, k BlockKey) (*Block, error) {
	record, _, err := view.Get(k.append(make([]byte, 0, blockKeyBytes)))
	if err != nil {
		return nil, err
	}
	b := &Block{}
	return b, b.extend(record)
}

// Derive is Read for a block that is not stored yet. It takes about a thousand times as long.
func Derive(view *state.View, k BlockKey) (*Block, error) {
	b := &Block{}
	return b, b.addItems(view, k, func(uint32) bool { return true })
}

// addItems gives the wanted items of b all values that they have in the view.
func (b *Block) addItems(view *state.View, k BlockKey, wanted func(offset uint32) bool) error {
	var s splitter
	e := encoder{whole: true}
	err := eachItem(view, k.Collection, k.Block, wanted, func(number uint32, id string, item *entity.Item) {
		values := slices.DeleteFunc(s.split(id, item), func(v value) bool { return v.column != k.Column })
		e.add(number%BlockItems, values)
	})
	if err != nil {
		return err
	}
	segment, _ := e.finish(nil)
	return b.extend(segment)
}

// eachItem calls do with the wanted items of a block, in no order. The attributes are valid until do returns.
func eachItem(view *state.View, c entity.CollectionID, block uint32, wanted func(offset uint32) bool, do func(uint32, string, *entity.Item)) (err error) {
	type numbered struct {
		id     string
		number uint32
	}
	var items []numbered
	first := block * BlockItems
	lower, last := entity.AppendNumberKey(nil, c, first), entity.AppendNumberKey(nil, c, first+BlockItems-1)
	err = view.Scan(lower, append(last, 0), func(key, id []byte) error {
		if number := entity.NumberIn(key); wanted(number % BlockItems) {
			items = append(items, numbered{string(id), number})
		}
		return nil
	})
	if err != nil {
		return err
	}

	// An iterator finds ascending keys several times as fast as others.
	slices.SortFunc(items, func(a, b numbered) int { return strings.Compare(a.id, b.id) })
	it := view.Iter(entity.DataItem.Bounds(c))
	defer closing.Into(&err, it)
	var key []byte
	for _, x := range items {
		key = entity.AppendItemKey(key[:0], c, x.id)
		record, _, err := it.Get(key)
		item, malformed := entity.DecodeItem(record)
		if err := errors.Join(err, malformed); err != nil {
			return fmt.Errorf("read item %q: %w", x.id, err)
		}
		do(x.number, x.id, &item)
	}
	return nil
}
