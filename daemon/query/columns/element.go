package columns

import (
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/text"
)

// element evaluates conditions that must all hold for the same array element. Item layouts record which
// values belong together. An item is read only if its layout is inconclusive and each condition matches at
// least one of its elements.
type element struct {
	c       *Columns
	path    string
	flat    filter.Filter
	tests   []*test // one per condition in flat
	layouts *Attribute
	matches func(id string, attrs []byte) bool

	parts []column.ElementTest // scratch
}

func (c *Columns) elementOf(group filter.Condition) *element {
	group.Not = false
	e := &element{
		c: c, path: group.Attribute, flat: group.Flat(),
		layouts: c.attribute(column.Source{Column: column.Layouts}), matches: filter.Filter{group}.Matcher(),
	}
	for _, condition := range e.flat {
		e.tests = append(e.tests, c.Attribute(condition.Attribute).testOf(condition))
		e.parts = append(e.parts, column.ElementTest{Path: condition.Attribute, Not: condition.Not})
	}
	return e
}

func (c *Columns) elementSelector(group filter.Condition) *selector {
	e := c.elementOf(group)
	return &selector{name: fmt.Sprintf("%q %#v", e.path, e.flat), inputs: e.inputs, excludes: e.excludes, selectIn: e.selectIn}
}

// elementTest is Attribute.Test for conditions on one element. It reads the items themselves, until that has cost about as much as a
// pass over the columns.
func (c *Columns) elementTest(group filter.Condition) func(n uint32) bool {
	const itemsPerBlock = 4

	group.Not = false
	e := c.elementOf(group)
	var (
		read   uint32
		having text.Set
	)
	return func(n uint32) bool {
		if having == nil && read > itemsPerBlock*c.Blocks() {
			having = c.Exists()
			c.Keep(group, having)
		}
		if having != nil {
			return having.Has(n)
		}

		if e.excludes(n / column.BlockItems) {
			return false
		}
		read++
		id, item, ok := c.item(n)
		return ok && e.matches(id, item.Attrs)
	}
}

func (e *element) inputs() inputs {
	in := e.layouts.inputs()
	for _, t := range e.tests {
		in.others = append(in.others, t.a.shared())
	}
	return in
}

func (e *element) excludes(block uint32) bool {
	for i, t := range e.tests {
		if !e.flat[i].Not && t.excludes(t.a.Bounds(block)) {
			return true
		}
	}
	return false
}

func (e *element) selectIn(block uint32) (selected column.Bits) {
	undecided := new(column.Bits).Not()
	if e.c.isStored(block) {
		selected, undecided = e.selectByLayouts(block)
	}

	for i, t := range e.tests {
		if !e.flat[i].Not && undecided != (column.Bits{}) {
			having := t.selectIn(block)
			undecided = undecided.And(&having)
		}
	}
	if undecided == (column.Bits{}) || e.c.Err() != nil {
		return selected
	}

	found, err := column.Matching(e.c.view, e.c.schema.ID, block, &undecided, e.matches)
	e.c.fail(err)
	return selected.Or(&found)
}

func (e *element) selectByLayouts(block uint32) (selected, undecided column.Bits) {
	var lacking column.Bits // items whose values are missing or truncated in a block
	for i, t := range e.tests {
		b := t.a.stored(block)
		derived := t.a.derivedIn(block, b)
		lacking = lacking.Or(&derived)
		if t.long != nil {
			cut := b.Select(func(code uint32) bool { return t.needsItem(b, code) })
			lacking = lacking.Or(&cut)
		}

		part := &e.parts[i]
		part.Block = b
		part.Held = slices.Grow(part.Held[:0], b.Len())
		for code := range uint32(b.Len()) {
			part.Held = append(part.Held, b.Abbreviation(code) != 0 && t.holds(b, code))
		}
	}

	others := lacking.Not()
	selected, undecided = e.layouts.stored(block).SelectElements(e.path, e.parts, &others)
	return selected, undecided.Or(&lacking)
}
