package columns

import (
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/filter/column"
)

// derivedIn returns the items of a block whose values must be read from the items themselves. stored is the block in the store.
func (a *Attribute) derivedIn(block uint32, stored *column.Block) column.Bits {
	if block >= a.c.storedBlocks() {
		return new(column.Bits).Not()
	}
	spilled := a.spilledIn(block)
	return spilled.Or(stored.Referring())
}

// spills returns column.Spilled, on which the values of an attribute depend beside its own column.
func (a *Attribute) spills() *Attribute {
	if a.spilled == nil {
		a.spilled = a.c.attribute(column.Source{Column: column.Spilled})
	}
	return a.spilled
}

// candidatesName is the name under which spilledIn caches its results. No condition has it.
const candidatesName = ""

// spilledIn returns the items of a stored block that have no cell in the column, and may have values all the same.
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

// inputs returns the columns whose changes outdate what was computed from the values of a.
func (a *Attribute) inputs() inputs { return inputs{own: a.shared(), spilled: a.spills().shared()} }

func (a *Attribute) signatures(part uint32) *Attribute {
	return a.c.attribute(column.Source{Column: column.Signatures(part)})
}

func (a *Attribute) partKey(block, part uint32) partKey {
	return partKey{column: a.shared(), signatures: a.signatures(part).shared(), block: block, part: part}
}

// part returns the values of some items in a part of a block. items is their word of column.Bits.
func (a *Attribute) part(block, part uint32, items uint64) *column.Block {
	if b := a.cachedPart(block, part, items); b != nil {
		return b
	}

	var some column.Bits
	some[part] = items
	a.misses++
	b := a.derive(block, &some)
	if a.cachesParts(block) {
		a.c.cache.keepPart(a.partKey(block, part), &derivedPart{revision: a.c.view.Revision(), items: items, block: b})
	}
	return b
}

// cachedPart is part without reading any item; nil: the part is not in memory.
func (a *Attribute) cachedPart(block, part uint32, items uint64) *column.Block {
	if !a.cachesParts(block) {
		return nil
	}
	return a.c.cache.part(a.partKey(block, part), items, a.c.view.Revision())
}

// cachesParts reports whether the cache may have the parts of a block. Commits do not write a block that is not converted, so the cache
// would not learn of its changes.
func (a *Attribute) cachesParts(block uint32) bool {
	return a.c.Err() == nil && block < min(a.c.Blocks(), a.c.storedBlocks())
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

// MayBeCut reports whether a value of a may be only the beginning of a text. See column.MayBeCut.
func (a *Attribute) MayBeCut(value []byte) bool {
	return column.MayBeCut(value) && a.source.Column.IsAttribute()
}

// wholeValues has the last results of Attribute.Whole, because a sort compares an item several times.
type wholeValues struct {
	byItem map[uint32][][]byte
	bytes  int // of the items that they alias
}

// maxWholeBytes is the size from which on wholeValues begins again. It has room for a page of the largest items.
const maxWholeBytes = 2 << 20

// Whole returns the values of item n without cutting them. It reads the item, so it is for the few that their blocks do not decide.
// The caller must not change or keep them.
func (a *Attribute) Whole(n uint32) [][]byte {
	c, kept := a.c, &a.wholes
	if values, ok := kept.byItem[n]; ok {
		return values
	}

	id := c.ID(n)
	if id == "" {
		return nil
	}
	c.key = entity.AppendItemKey(c.key[:0], c.schema.ID, id)
	record, _, err := Get(c.view, c.key)
	if c.fail(err) {
		return nil
	}
	item, err := entity.DecodeItem(record)
	if err != nil {
		c.fail(fmt.Errorf("read item %q: %w", id, err))
		return nil
	}

	if kept.byItem == nil || kept.bytes >= maxWholeBytes {
		c.Hold(-kept.bytes)
		*kept = wholeValues{byItem: map[uint32][][]byte{}}
	}
	values := slices.Collect(a.source.Values(id, &item))
	size := len(record) + sliceBytes*cap(values)
	kept.byItem[n] = values
	kept.bytes += size
	c.Hold(size)
	return values
}

// sliceBytes is the memory of the header of a slice.
const sliceBytes = 24
