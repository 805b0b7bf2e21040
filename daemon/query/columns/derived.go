package columns

import (
	"fmt"
	"iter"

	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// derivedIn returns the items of a block whose values must be read from the items themselves. stored is the block in the store.
func (a *Attribute) derivedIn(block uint32, stored *column.Block) column.Bits {
	if block >= a.c.storedBlocks() {
		return new(column.Bits).Not()
	}
	spilled := a.spilledIn(block)
	return spilled.Or(stored.Referring())
}

// spills returns the column.Spilled column, which an attribute's values depend on in addition to its own
// column.
func (a *Attribute) spills() *Attribute {
	if a.spilled == nil {
		a.spilled = a.c.attribute(column.Source{Column: column.Spilled})
	}
	return a.spilled
}

// candidatesName is the cache key for spilledIn's results. It cannot collide with a condition's name.
const candidatesName = ""

// spilledIn returns the items in a stored block that have no cell in the column but may still have values.
func (a *Attribute) spilledIn(block uint32) (candidates column.Bits) {
	c := a.c
	if !a.source.Column.IsAttribute() || block >= min(c.Blocks(), c.storedBlocks()) || a.spills().storedBounds(block).Empty() {
		return candidates
	}

	blocks := []uint32{block}
	unknown := c.cache.recall(a.inputs(), candidatesName, blocks, c.view.Revision(), func(_ uint32, items *column.Bits) { candidates = *items })
	if len(unknown) == 0 {
		return candidates
	}

	lacking := a.spills().stored(block).Having()
	if !a.storedBounds(block).Empty() {
		having := a.stored(block).Having()
		lacking = lacking.Without(&having)
	}
	for part := range uint32(column.BlockParts) {
		if lacking[part] == 0 {
			continue
		}
		var some column.Bits
		some[part] = lacking[part]
		candidates[part] = a.source.Candidates(a.signatures(part).stored(block), &some)[part]
	}

	if c.err == nil {
		c.cache.remember(a.inputs(), candidatesName, blocks, []*result{{c.view.Revision(), candidates}})
	}
	return candidates
}

// inputs returns the columns whose changes invalidate results computed from a.
func (a *Attribute) inputs() inputs { return inputs{own: a.shared(), spilled: a.spills().shared()} }

func (a *Attribute) signatures(part uint32) *Attribute {
	return a.c.attribute(column.Source{Column: column.Signatures(part)})
}

// partKey returns the cache key for the given items of a part, or false if they must not be cached. Commits
// write no signatures for an unconverted block, so changes to it could not be detected.
func (a *Attribute) partKey(block, part uint32, items uint64) (partKey, bool) {
	if block >= min(a.c.Blocks(), a.c.storedBlocks()) {
		return partKey{}, false
	}
	stamp := column.Stamp(a.signatures(part).stored(block), part, items)
	return partKey{index: block*column.BlockParts + part, items: items, stamp: stamp}, a.c.err == nil
}

// part returns the values of some items in a part of a block. items is their word of column.Bits.
func (a *Attribute) part(block, part uint32, items uint64) *column.Block {
	key, cacheable := a.partKey(block, part, items)
	if cacheable {
		if b := a.c.cache.part(a.shared(), key, a.c.view.Revision()); b != nil {
			return b
		}
	}

	var some column.Bits
	some[part] = items
	a.misses++
	b := a.derive(block, &some)
	if cacheable && a.c.err == nil {
		a.c.cache.keepPart(a.shared(), key, a.c.view.Revision(), b)
	}
	return b
}

// cachedPart is like part, but returns nil instead of reading items if the part is not cached.
func (a *Attribute) cachedPart(block, part uint32, items uint64) *column.Block {
	if key, cacheable := a.partKey(block, part, items); cacheable {
		return a.c.cache.part(a.shared(), key, a.c.view.Revision())
	}
	return nil
}

func (a *Attribute) derive(block uint32, items *column.Bits) *column.Block {
	c := a.c
	if c.Err() != nil {
		return noValues
	}
	b, err := a.source.Derive(c.view, c.schema.ID, block, items)
	if c.fail(err) {
		return noValues
	}
	return b
}

// MayBeCut reports whether value may be a truncated string. See column.MayBeCut.
func (a *Attribute) MayBeCut(value []byte) bool {
	return column.MayBeCut(value) && a.source.Column.IsAttribute()
}

// Whole iterates over the full versions of item n's possibly truncated values. It reads the item, so use it
// only when the block is inconclusive. The caller must not modify the values.
func (a *Attribute) Whole(n uint32) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		id, item, ok := a.c.item(n)
		if !ok {
			return
		}
		for value := range a.source.Values(id, &item) {
			if column.MayBeCut(value) && !yield(value) {
				return
			}
		}
	}
}

// item returns item n, or false if it does not exist or cannot be read.
func (c *Columns) item(n uint32) (id string, item entity.Item, ok bool) {
	id = c.ID(n)
	if id == "" {
		return "", item, false
	}
	c.key = entity.AppendItemKey(c.key[:0], c.schema.ID, id)
	record, _, err := Get(c.view, c.key)
	if err == nil {
		item, err = entity.DecodeItem(record)
	}
	if err != nil {
		c.fail(fmt.Errorf("read item %q: %w", id, err))
	}
	return id, item, err == nil
}
