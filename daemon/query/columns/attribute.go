package columns

import (
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/filter"
	"github.com/tidaldb/tidal/daemon/filter/column"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/text"
)

// Attribute is one column in the view of its Columns.
type Attribute struct {
	c      *Columns
	id     column.ID
	cached *cachedColumn // nil: not used yet
	bounds *bounds       // nil: not used yet

	last      *column.Block
	lastIndex uint32 // of last, plus 1
	misses    uint32 // how many times a block was read from the store
}

// Attribute returns the column of the values at a path, as filter.Values finds them. It reads nothing.
func (c *Columns) Attribute(path string) *Attribute { return c.attribute(column.Of(path)) }

// Tested returns the column that a condition is about.
func (c *Columns) Tested(condition filter.Condition) *Attribute {
	if condition.Attribute == filter.ID {
		return c.IDs()
	}
	return c.Attribute(condition.Attribute)
}

// IDs returns the column of the ids of the items, as JSON strings.
func (c *Columns) IDs() *Attribute { return c.attribute(column.IDs) }

// Created returns the column of entity.Item.Created, as JSON numbers.
func (c *Columns) Created() *Attribute { return c.attribute(column.Created) }

func (c *Columns) attribute(id column.ID) *Attribute {
	a := c.attributes[id]
	if a == nil {
		a = &Attribute{c: c, id: id}
		c.attributes[id] = a
	}
	return a
}

// Outdated is Columns.Outdated for a.
func (a *Attribute) Outdated() text.Set { return a.c.Outdated(a.id) }

func (a *Attribute) key(block uint32) column.BlockKey {
	return column.BlockKey{Collection: a.c.schema.ID, Block: block, Column: a.id}
}

func (a *Attribute) shared() *cachedColumn {
	if a.cached == nil {
		a.cached = a.c.cache.column(columnKey{a.c.schema.ID, a.id}, a.c.Blocks())
	}
	return a.cached
}

// Block returns a block. The caller must not change it. Only the last one is held for the reader, so visit items in order.
func (a *Attribute) Block(block uint32) *column.Block {
	if a.lastIndex != block+1 {
		a.last = a.load(block)
		a.lastIndex = block + 1
	}
	return a.last
}

func (a *Attribute) load(block uint32) *column.Block {
	c := a.c
	if c.Err() != nil || block >= c.Blocks() {
		return &column.Block{}
	}

	// Commits do not write a block that is not converted, so no cache would learn of its changes.
	read, stored := column.Derive, block < c.storedBlocks()
	if stored {
		if b := c.cache.block(a.shared(), block, c.view.Revision()); b != nil {
			return b
		}
		read = column.Read
	}
	a.misses++
	b, err := read(c.view, a.key(block))
	if c.fail(err) {
		return &column.Block{}
	}
	if stored {
		c.cache.keepBlock(a.shared(), block, c.view.Revision(), b)
	}
	return b
}

// bounds is the summary of the bounds of a column. Its versions share the groups that they have in common.
type bounds struct{ groups []*column.Group }

func (b *bounds) bytes() int { return len(b.groups) * (8 + 16*column.GroupBlocks) }

func (b *bounds) with(edits []edit) (*bounds, bool, error) {
	next := &bounds{slices.Clone(b.groups)}
	for _, e := range edits {
		if err := next.write(e.Write); err != nil {
			return nil, false, err
		}
	}
	return next, true, nil
}

func (b *bounds) write(w state.Write) error {
	at := int(entity.NumberIn(w.Key))
	for len(b.groups) <= at {
		b.groups = append(b.groups, &column.Group{})
	}

	group := &column.Group{}
	if w.Op == state.OpAppend {
		*group = *b.groups[at]
	}
	b.groups[at] = group
	return group.Widen(w.Value)
}

// Bounds returns those of a block without reading it.
func (a *Attribute) Bounds(block uint32) column.Bounds {
	if a.bounds == nil {
		a.readBounds()
	}
	if at := int(block / column.GroupBlocks); at < len(a.bounds.groups) && block < a.c.stored {
		return a.bounds.groups[at][block%column.GroupBlocks]
	}
	if block < a.c.stored {
		return column.Bounds{}
	}
	return column.Unbounded
}

func (a *Attribute) readBounds() {
	c := a.c
	if c.storedBlocks() > 0 {
		lower, upper := column.GroupKeys(c.schema.ID, a.id)
		a.bounds = follow(c, &tracker{name: string(a.id[:]), lower: lower, upper: upper, maxEdits: maxEdits}, func() (*bounds, error) {
			b := &bounds{}
			return b, c.view.Scan(lower, upper, func(key, value []byte) error { return b.write(state.Write{Key: key, Value: value}) })
		})
	}
	if a.bounds == nil {
		a.bounds = &bounds{}
	}
}

// test decides a condition, without regard to its Not.
type test struct {
	sieve filter.Sieve
	exact func(raw []byte) bool
}

func testOf(condition filter.Condition) *test { return &test{condition.Sieve(), condition.Test()} }

// holds reports whether the value with a code satisfies the condition.
func (t *test) holds(b *column.Block, code uint32) bool {
	if holds, sure := t.sieve.Decide(b.Abbreviation(code)); sure {
		return holds
	}
	return t.exact(b.Value(code))
}

// excludes reports that no value within bounds satisfies the condition.
func (t *test) excludes(bounds column.Bounds) bool {
	return bounds.Empty() || t.sieve.Excludes(bounds.Low, bounds.High)
}

// Test returns a function that reports whether a condition holds for an item, without regard to its Not. It is for a few items in any
// order. If the cache does not keep their blocks, it costs at most two passes over the column.
func (a *Attribute) Test(condition filter.Condition) func(n uint32) bool {
	condition.Not = false
	t := testOf(condition)
	var having text.Set
	return func(n uint32) bool {
		if having == nil && a.misses > a.c.Blocks() {
			having = a.c.Exists()
			a.Keep(condition, having)
		}
		if having != nil {
			return having.Has(n)
		}

		if t.excludes(a.Bounds(n / column.BlockItems)) {
			return false
		}
		b := a.Block(n / column.BlockItems)
		for _, code := range b.Codes(n % column.BlockItems) {
			if t.holds(b, code) {
				return true
			}
		}
		return false
	}
}

// Keep removes the items that do not satisfy a condition from a set of NewSet. It reads only the blocks in which the set has items, whose
// bounds allow a match, and which have changed since a reader has decided the same condition.
func (a *Attribute) Keep(condition filter.Condition, items text.Set) {
	c, t := a.c, testOf(condition)
	keep := func(block uint32, having *column.Bits) {
		bits := BitsOf(items, block)
		for i, word := range having {
			if condition.Not {
				word = ^word
			}
			bits[i] &= word
		}
	}

	blocks := make([]uint32, 0, min(c.Blocks(), column.GroupBlocks))
	for block := range c.Blocks() {
		switch {
		case *BitsOf(items, block) == column.Bits{}:
		case t.excludes(a.Bounds(block)):
			keep(block, &column.Bits{})
		default:
			blocks = append(blocks, block)
		}
	}
	if c.Err() != nil {
		return
	}

	name := fmt.Sprintf("%q %#v %t", condition.Values, condition.Ranges, condition.Any)
	if c.Converted() {
		blocks = c.cache.recall(a.shared(), name, blocks, c.view.Revision(), keep)
	}
	var results []*result
	for _, block := range blocks {
		r := &result{c.view.Revision(), a.selectIn(block, condition, t)}
		if c.err != nil {
			break // The next reader continues from here.
		}
		keep(block, &r.items)
		results = append(results, r)
	}
	if c.Converted() {
		c.cache.remember(a.shared(), name, blocks, results)
	}
}

// selectIn returns the items of a block for which a condition holds, without regard to its Not.
func (a *Attribute) selectIn(block uint32, condition filter.Condition, t *test) column.Bits {
	if condition.Any && a.c.Converted() { // Long texts need not be read from their items.
		b, err := column.ReadStored(a.c.view, a.key(block))
		if a.c.fail(err) {
			return column.Bits{}
		}
		return b.Having()
	}
	b := a.Block(block)
	return b.Select(func(code uint32) bool { return t.holds(b, code) })
}
