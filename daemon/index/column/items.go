package column

import (
	"bytes"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"

	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/state"
)

// Getter is implemented by both stores and views.
type Getter interface {
	Get(key []byte) (value []byte, ok bool, err error)
}

// Read returns a block that Status.Stored covers. It reads no items, so the block lacks the values of spilled
// and Block.Referring items.
func Read(from Getter, k BlockKey) (*Block, error) {
	record, _, err := from.Get(k.append(make([]byte, 0, blockKeyBytes)))
	if err != nil {
		return nil, err
	}
	return decodeBlock(record)
}

// Source describes where a column's values come from in an item. Source{Column: IDs} and Source{Column:
// Created} are also valid.
type Source struct {
	Column ID
	key    []byte // the filter.Key of the path
}

// SourceOf returns the Source for the values at path, as defined by filter.Values.
func SourceOf(path string) Source {
	key := filter.Key(path)
	return Source{Column: ofKey(key), key: key}
}

// Values iterates over item's untruncated values. They are canonical JSON scalars, and may alias item.Attrs.
func (s Source) Values(id string, item *entity.Item) iter.Seq[[]byte] {
	switch s.Column {
	case IDs:
		return slices.Values([][]byte{entity.AppendString(nil, id)})
	case Created:
		return slices.Values([][]byte{strconv.AppendInt(nil, item.Created, 10)})
	}
	return filter.ValuesAt(item.Attrs, s.key)
}

// Candidates returns the subset of items that may have values, according to a Signatures block.
func (s Source) Candidates(signatures *Block, items *Bits) (found Bits) {
	var hash uint64
	for segment := range bytes.SplitSeq(s.key, []byte(".")) {
		hash = extendHash(hash, segment)
	}
	for offset := range items.All {
		for _, code := range signatures.Codes(offset) {
			found.Set(offset, mayHave(signatures.Value(code), hash))
		}
	}
	return found
}

// Derive builds a block by reading the given items. The block contains no references and can be as large as
// the items, so derive one part at a time.
func (s Source) Derive(view *state.View, c entity.CollectionID, block uint32, items *Bits) (*Block, error) {
	var (
		e        encoder
		distinct valueSet
		copies   arena
	)
	err := eachItem(view, place{c, block}, items, func(number uint32, id string, item *entity.Item) error {
		distinct.reset()
		for raw := range s.Values(id, item) {
			if short, ok := cut(raw); ok && s.Column.IsAttribute() {
				raw = short
			}
			distinct.add(raw)
		}

		// The encoder retains values that it has not seen before. Copy them, since item is only valid during
		// this call.
		for i, raw := range distinct.values {
			if !e.dictionary.has(raw) {
				distinct.values[i] = copies.copyValue(raw)
			}
		}
		e.add(s.Column, number%BlockItems, distinct.values)
		return nil
	})
	if err != nil {
		return nil, err
	}

	segment, _ := e.finish(nil)
	return decodeBlock(segment)
}

// Matching reads the given items in block and returns the ones that satisfy matches.
func Matching(view *state.View, c entity.CollectionID, block uint32, items *Bits, matches func(id string, attrs []byte) bool) (found Bits, err error) {
	err = eachItem(view, place{c, block}, items, func(number uint32, id string, item *entity.Item) error {
		found.Set(number%BlockItems, matches(id, item.Attrs))
		return nil
	})
	return found, err
}

// EachItem calls do with the attributes of each of items that exists, in no particular order. attrs is valid
// until do returns.
func EachItem(view *state.View, c entity.CollectionID, block uint32, items *Bits, do func(offset uint32, attrs []byte)) error {
	return eachItem(view, place{c, block}, items, func(number uint32, _ string, item *entity.Item) error {
		do(number%BlockItems, item.Attrs)
		return nil
	})
}

// eachItem calls do for each item in wanted that exists, in no particular order. The attributes are valid
// until do returns.
func eachItem(view *state.View, at place, wanted *Bits, do func(number uint32, id string, item *entity.Item) error) (err error) {
	items, err := idsOf(view, at, wanted)
	if err != nil {
		return err
	}

	// Seeks are several times faster in ascending key order.
	slices.SortFunc(items, func(a, b numberedID) int { return strings.Compare(a.id, b.id) })
	it := view.Iter(entity.DataItem.Bounds(at.collection))
	defer closing.Into(&err, it)
	var key []byte
	for _, x := range items {
		key = entity.AppendItemKey(key[:0], at.collection, x.id)
		record, _, err := it.Get(key)
		item, malformed := entity.DecodeItem(record)
		if err := errors.Join(err, malformed); err != nil {
			return fmt.Errorf("read item %q: %w", x.id, err)
		}
		if err := do(x.number, x.id, &item); err != nil {
			return err
		}
	}
	return nil
}

type numberedID struct {
	id     string
	number uint32
}

// idsOf returns the ids of the items in wanted that exist.
func idsOf(view *state.View, at place, wanted *Bits) (items []numberedID, err error) {
	it := view.Iter(entity.NumberBounds(at.collection))
	defer closing.Into(&err, it)
	var key []byte
	for offset := range wanted.All {
		number := at.block*BlockItems + offset
		key = entity.AppendNumberKey(key[:0], at.collection, number)
		id, exists, err := it.Get(key)
		if err != nil {
			return nil, err
		}
		if exists {
			items = append(items, numberedID{string(id), number})
		}
	}
	return items, nil
}
