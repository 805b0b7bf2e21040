package columns

import (
	"iter"

	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/text"
)

// Attribute reads one column in the view that its Columns was opened on.
type Attribute struct {
	c      *Columns
	source column.Source

	// These are nil until they are used.
	cached  *cachedColumn
	bounds  *bounds
	spilled *Attribute // column.Spilled

	held   heldBlock
	misses uint32 // how many times a block or a part was read from the store
}

// heldBlock holds the data that BlockOf loaded for the most recently requested block.
type heldBlock struct {
	index   uint32 // block number plus 1
	stored  *column.Block
	derived column.Bits // the items whose values are not in stored
	parts   [column.BlockParts]*column.Block
	bytes   int // total size of stored and parts
}

// maxHeldBytes is the size at which a heldBlock stops keeping additional parts.
const maxHeldBytes = 4 << 20

// noValues is an empty block.
var noValues = &column.Block{}

// Attribute returns the column of the values at a path, as filter.Values finds them. It reads nothing.
func (c *Columns) Attribute(path string) *Attribute { return c.attribute(column.SourceOf(path)) }

// Tested returns the column that condition tests. The condition must not be a group.
func (c *Columns) Tested(condition filter.Condition) *Attribute {
	if condition.Attribute == filter.ID {
		return c.IDs()
	}
	return c.Attribute(condition.Attribute)
}

// IDs returns the column of item ids, as JSON strings.
func (c *Columns) IDs() *Attribute { return c.attribute(column.Source{Column: column.IDs}) }

// Created returns the column of entity.Item.Created, as JSON numbers.
func (c *Columns) Created() *Attribute { return c.attribute(column.Source{Column: column.Created}) }

func (c *Columns) attribute(source column.Source) *Attribute {
	a := c.attributes[source.Column]
	if a == nil {
		a = &Attribute{c: c, source: source}
		c.attributes[source.Column] = a
	}
	return a
}

// Outdated is Columns.Outdated for a.
func (a *Attribute) Outdated() text.Set { return a.c.Outdated(a.source.Column) }

func (a *Attribute) shared() *cachedColumn {
	if a.cached == nil {
		a.cached = a.c.cache.column(columnKey{a.c.schema.ID, a.source.Column}, a.c.Blocks())
	}
	return a.cached
}

// Blocks iterates over the values of the given items in block. It yields each column.Block with the subset of
// items that it covers, and every item is covered exactly once. Usually there is only one. The caller must
// not modify them or retain them past the iteration.
func (a *Attribute) Blocks(block uint32, items *column.Bits) iter.Seq2[*column.Block, *column.Bits] {
	return func(yield func(*column.Block, *column.Bits) bool) {
		offer := func(b *column.Block, items *column.Bits) bool {
			a.c.Hold(b.Bytes())
			defer a.c.Hold(-b.Bytes())
			return yield(b, items)
		}

		stored := a.stored(block)
		derived := a.derivedIn(block, stored)
		wanted := items.And(&derived)
		if wanted == (column.Bits{}) {
			offer(stored, items)
			return
		}
		if rest := items.Without(&derived); rest != (column.Bits{}) && !offer(stored, &rest) {
			return
		}

		for part := range uint32(column.BlockParts) {
			if wanted[part] == 0 {
				continue
			}
			var some column.Bits
			some[part] = wanted[part]
			if !offer(a.part(block, part, derived[part]), &some) {
				return
			}
		}
	}
}

// BlockOf returns a block that contains the values of item n. The caller must not modify it. Only the most
// recent block is retained, so visit the items of a block together.
func (a *Attribute) BlockOf(n uint32) *column.Block {
	block, offset := n/column.BlockItems, n%column.BlockItems
	h := &a.held
	if h.index != block+1 {
		stored := a.stored(block)
		a.c.Hold(stored.Bytes() - h.bytes)
		*h = heldBlock{index: block + 1, stored: stored, derived: a.derivedIn(block, stored), bytes: stored.Bytes()}
	}
	if !h.derived.Has(offset) {
		return h.stored
	}

	part := offset / column.PartItems
	if h.parts[part] != nil {
		return h.parts[part]
	}

	// The parts are large. If no cache kept them either, items in random order would each cost a whole part.
	if h.bytes >= maxHeldBytes {
		if b := a.cachedPart(block, part, h.derived[part]); b != nil {
			return b
		}
		var single column.Bits
		single.Add(offset)
		return a.derive(block, &single)
	}

	h.parts[part] = a.part(block, part, h.derived[part])
	h.bytes += h.parts[part].Bytes()
	a.c.Hold(h.parts[part].Bytes())
	return h.parts[part]
}

// InMemory returns the cached stored blocks, indexed by block number, with nil for uncached ones. It does not
// read the store. A block lacks the values of its Referring items, and may lack any item's values if its
// Bounds are column.Unbounded. The caller must not modify the blocks.
func (a *Attribute) InMemory() []*column.Block {
	if a.c.Err() != nil {
		return make([]*column.Block, a.c.Blocks())
	}
	return a.c.cache.blocks(a.shared(), a.c.Blocks(), a.c.view.Revision())
}

// stored returns a block as it is stored, or an empty block if it has not been converted yet.
func (a *Attribute) stored(block uint32) *column.Block {
	c := a.c
	if c.Err() != nil || block >= min(c.Blocks(), c.storedBlocks()) {
		return noValues
	}
	if b := c.cache.block(a.shared(), block, c.view.Revision()); b != nil {
		return b
	}

	a.misses++
	b, err := column.Read(c.view, column.BlockKey{Collection: c.schema.ID, Block: block, Column: a.source.Column})
	if c.fail(err) {
		return noValues
	}
	c.cache.keepBlock(a.shared(), block, c.view.Revision(), b)
	return b
}
