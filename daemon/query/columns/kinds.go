package columns

import (
	"fmt"

	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/model/filter"
)

// ExistingIn returns the part of Exists that is in a block, without the cost of the whole set. REQUIRES: c is Converted.
func (c *Columns) ExistingIn(block uint32) column.Bits { return c.Created().stored(block).Having() }

// HasKinds reports whether any of the given items has a value of one of kinds. The items callback returns the
// candidates in a block, and is called only if the block's bounds allow such a value. An absent attribute
// therefore costs only a bounds check, and a common one a single cached block.
func (a *Attribute) HasKinds(kinds filter.Kinds, items func(block uint32) column.Bits) (found bool) {
	if a.isEmpty() {
		return false
	}

	s := selector{
		name:     fmt.Sprint("kinds ", uint8(kinds)),
		inputs:   a.inputs,
		selectIn: func(block uint32) column.Bits { return a.withKinds(block, kinds) },
	}
	for block := range a.c.Blocks() {
		if bounds := a.Bounds(block); bounds.Empty() || !kinds.Overlaps(bounds.Low, bounds.High) {
			continue
		}
		wanted := items(block)
		if wanted == (column.Bits{}) {
			continue
		}

		a.c.selectEach(&s, []uint32{block}, func(_ uint32, selected *column.Bits) {
			found = wanted.And(selected) != column.Bits{}
		})
		if found {
			return true
		}
	}
	return false
}

// withKinds returns the items of a block that have a value of one of the kinds.
func (a *Attribute) withKinds(block uint32, kinds filter.Kinds) (selected column.Bits) {
	if kinds == filter.AllKinds {
		return a.having(block)
	}

	all := new(column.Bits).Not()
	for b, items := range a.Blocks(block, &all) {
		found := b.Select(func(code uint32) bool { return kinds.Has(b.Abbreviation(code)) })
		found = found.And(items)
		selected = selected.Or(&found)
	}
	return selected
}
