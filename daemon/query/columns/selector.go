package columns

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/text"
)

// Keep is like Attribute.Keep, but accepts any condition, including a group.
func (c *Columns) Keep(condition filter.Condition, items text.Set) {
	switch {
	case condition.Within != nil:
		c.KeepWithin(condition.Within, items)
	case len(condition.Either) > 0:
		c.keepEither(condition.Either, items)
	case len(condition.Element) > 0:
		c.keep(c.elementSelector(condition), condition.Not, items)
	default:
		c.Tested(condition).Keep(condition, items)
	}
}

func (c *Columns) keepEither(alternatives filter.Filter, items text.Set) {
	left, found := c.NewSet(), c.NewSet()
	copy(left, items)
	for _, condition := range alternatives {
		copy(found, left)
		c.Keep(condition, found)
		left.Remove(found)
	}
	items.Remove(left)
}

// Test returns a function that reports whether an item satisfies a condition, which may be negated or a group. It is for a few items in
// any order.
func (c *Columns) Test(condition filter.Condition) func(n uint32) bool {
	if condition.Within != nil {
		return c.circleTest(condition.Within)
	}
	if len(condition.Either) > 0 {
		var alternatives []func(uint32) bool
		for _, alternative := range condition.Either {
			alternatives = append(alternatives, c.Test(alternative))
		}
		return func(n uint32) bool {
			return slices.ContainsFunc(alternatives, func(holds func(uint32) bool) bool { return holds(n) })
		}
	}

	var holds func(uint32) bool
	if len(condition.Element) > 0 {
		holds = c.elementTest(condition)
	} else {
		holds = c.Tested(condition).Test(condition)
	}
	return func(n uint32) bool { return holds(n) != condition.Not }
}

// selector finds the items that satisfy a condition one block at a time, ignoring its Not field.
type selector struct {
	name   string // cache key, unique within the condition's column
	inputs func() inputs

	excludes func(block uint32) bool // cheap check that nothing in the block matches
	selectIn func(block uint32) column.Bits
}

// keep restricts items to those that s selects or, if not is set, those that it does not select.
func (c *Columns) keep(s *selector, not bool, items text.Set) {
	keep := func(block uint32, having *column.Bits) {
		bits := BitsOf(items, block)
		if not {
			*bits = bits.Without(having)
		} else {
			*bits = bits.And(having)
		}
	}

	blocks := make([]uint32, 0, min(c.Blocks(), column.GroupBlocks))
	for block := range c.Blocks() {
		switch {
		case *BitsOf(items, block) == column.Bits{}:
		case s.excludes(block):
			keep(block, &column.Bits{})
		default:
			blocks = append(blocks, block)
		}
	}
	c.selectEach(s, blocks, keep)
}

// selectEach calls do with the matches in each of blocks, using cached results where possible. It modifies
// blocks.
func (c *Columns) selectEach(s *selector, blocks []uint32, do func(block uint32, selected *column.Bits)) {
	if c.Err() != nil || len(blocks) == 0 {
		return
	}
	if c.Converted() {
		blocks = c.cache.recall(s.inputs(), s.name, blocks, c.view.Revision(), do)
	}

	var results []*result
	for _, block := range blocks {
		r := &result{revision: c.view.Revision(), items: s.selectIn(block)}
		if c.err != nil {
			break // The next reader continues from here.
		}
		do(block, &r.items)
		results = append(results, r)
	}
	if c.Converted() && len(results) > 0 {
		c.cache.remember(s.inputs(), s.name, blocks, results)
	}
}
