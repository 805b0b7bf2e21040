package columns

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/state"
)

// maxEdits limits the edits buffered by set and bounds trackers. A bulk load makes about this many in two
// seconds.
const maxEdits = 1 << 15

// itemSet is a summary of keys that end with an item number. Versions share unchanged blocks.
type itemSet struct {
	blocks []*column.Bits // nil where a block is empty
	// includes reports, given the value stored under an item's key, whether the item is in the set.
	includes func(value []byte) bool
}

func (s *itemSet) bytes() int {
	size := 8 * cap(s.blocks)
	for _, b := range s.blocks {
		if b != nil {
			size += 8 * blockWords
		}
	}
	return size
}

func (s *itemSet) with(edits []edit) (*itemSet, bool, error) {
	next := &itemSet{blocks: slices.Clone(s.blocks), includes: s.includes}
	for _, e := range edits {
		next.set(s, entity.NumberIn(e.Key), e.Op == state.OpSet && s.includes(e.Value))
	}
	return next, true, nil
}

// set adds or removes item n. s must have begun as a copy of from, which stays as it is.
func (s *itemSet) set(from *itemSet, n uint32, included bool) {
	block, offset := int(n/column.BlockItems), n%column.BlockItems
	if missing := block + 1 - len(s.blocks); missing > 0 {
		s.blocks = append(s.blocks, make([]*column.Bits, missing)...)
	}

	b := s.blocks[block]
	switch {
	case included == (b != nil && b.Has(offset)):
		return
	case b == nil:
		b = new(column.Bits)
	case block < len(from.blocks) && b == from.blocks[block]:
		b = new(*b)
	}
	b[offset/64] ^= 1 << (offset % 64)
	s.blocks[block] = b
}

// readSet returns the summary of the keys in a range.
func (c *Columns) readSet(lower, upper []byte, includes func(value []byte) bool) (*itemSet, error) {
	s, none := &itemSet{includes: includes}, &itemSet{}
	return s, c.view.Scan(lower, upper, func(key, value []byte) error {
		s.set(none, entity.NumberIn(key), includes(value))
		return nil
	})
}

// copySet copies s, which may be nil, into a set from NewSet.
func (c *Columns) copySet(s *itemSet) text.Set {
	set := c.NewSet()
	if s == nil {
		return set
	}
	for block, b := range s.blocks {
		if b != nil {
			*BitsOf(set, uint32(block)) = *b
		}
	}
	return set
}

// Exists returns a new set of all items, including those that are not indexed yet.
func (c *Columns) Exists() text.Set {
	lower, upper := entity.NumberBounds(c.schema.ID)
	always := func([]byte) bool { return true }
	return c.copySet(follow(c, keyRange{lower, upper, maxEdits}, "", func() (*itemSet, error) {
		if !c.Converted() {
			return c.readSet(lower, upper, always)
		}

		// Every item has a value in this column, which is read ten times as fast as the keys.
		s := &itemSet{includes: always, blocks: make([]*column.Bits, c.Blocks())}
		for block := range c.Blocks() {
			b, err := column.Read(c.view, column.BlockKey{Collection: c.schema.ID, Block: block, Column: column.Created})
			if err != nil {
				return nil, err
			}
			if having := b.Having(); having != (column.Bits{}) {
				s.blocks[block] = &having
			}
		}
		return s, nil
	}))
}

// Outdated returns a new set of the pending items whose values in column id may have changed since they were
// indexed, or nil if there are none. Created and deleted items count as changed in every column.
func (c *Columns) Outdated(id column.ID) text.Set {
	s := c.outdated(id)
	if s == nil {
		return nil
	}
	return c.copySet(s)
}

// AnyOutdated reports whether Outdated would return any items.
func (c *Columns) AnyOutdated(id column.ID) bool { return c.outdated(id) != nil }

func (c *Columns) outdated(id column.ID) *itemSet {
	if c.index.Pending == 0 {
		return nil
	}

	lower, upper := entity.PendingBounds(c.schema.ID)
	s := follow(c, keyRange{lower, upper, maxEdits}, string(id[:]), func() (*itemSet, error) {
		return c.readSet(lower, upper, func(value []byte) bool { return column.Changes(value).Has(id) })
	})
	if s == nil || !slices.ContainsFunc(s.blocks, func(b *column.Bits) bool { return b != nil && *b != column.Bits{} }) {
		return nil
	}
	return s
}
