package columns

import (
	"fmt"

	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/text"
)

// test evaluates a condition on an attribute, ignoring its Not field.
type test struct {
	a     *Attribute
	sieve filter.Sieve
	exact func(raw []byte) bool
	// long holds the column.Beginning of each long value and bound in the condition. A truncated value equal
	// to one of them is inconclusive.
	long map[string]bool
}

func (a *Attribute) testOf(condition filter.Condition) *test {
	t := &test{a: a, sieve: condition.Sieve(), exact: condition.Test()}
	var quoted []byte
	note := func(literal string) {
		quoted = entity.AppendString(quoted[:0], literal)
		if !a.MayBeCut(quoted) {
			return
		}
		if t.long == nil {
			t.long = map[string]bool{}
		}
		t.long[string(column.Beginning(quoted))] = true
	}

	for _, value := range condition.Values {
		note(value)
	}
	for _, r := range condition.Ranges {
		note(r.From)
		note(r.To)
	}
	return t
}

// needsItem reports whether the value for code is truncated too early to evaluate the condition.
func (t *test) needsItem(b *column.Block, code uint32) bool {
	return t.long != nil && t.long[string(b.Value(code))]
}

// holds reports whether the value for code definitely satisfies the condition.
func (t *test) holds(b *column.Block, code uint32) bool {
	if holds, sure := t.sieve.Decide(b.Abbreviation(code)); sure {
		return holds
	}
	return !t.needsItem(b, code) && t.exact(b.Value(code))
}

// holdsFor reports whether item n, whose values are in b, satisfies the condition.
func (t *test) holdsFor(b *column.Block, n uint32) bool {
	needsItem := false
	for _, code := range b.Codes(n % column.BlockItems) {
		if t.holds(b, code) {
			return true
		}
		needsItem = needsItem || t.needsItem(b, code)
	}
	if !needsItem {
		return false
	}

	for whole := range t.a.Whole(n) {
		if t.exact(whole) {
			return true
		}
	}
	return false
}

// excludes reports that no value within bounds satisfies the condition.
func (t *test) excludes(bounds column.Bounds) bool {
	return bounds.Empty() || t.sieve.Excludes(bounds.Low, bounds.High)
}

// Test returns a predicate that evaluates condition for an item, ignoring its Not field. It is meant for
// random access to a few items. Even if their blocks are not cached, it costs at most two passes over the
// column.
func (a *Attribute) Test(condition filter.Condition) func(n uint32) bool {
	condition.Not = false
	t := a.testOf(condition)
	var having text.Set
	return func(n uint32) bool {
		if having == nil && a.misses > a.c.Blocks() {
			having = a.c.Exists()
			a.Keep(condition, having)
		}
		if having != nil {
			return having.Has(n)
		}

		if a.held.index != n/column.BlockItems+1 && t.excludes(a.Bounds(n/column.BlockItems)) {
			return false
		}
		return t.holdsFor(a.BlockOf(n), n)
	}
}

// Keep removes the items that do not satisfy condition from items, which must come from NewSet. It skips
// blocks that contain none of the items, whose bounds rule out a match, or that have a cached result for the
// same condition.
func (a *Attribute) Keep(condition filter.Condition, items text.Set) {
	t := a.testOf(condition)
	s := selector{
		name:     fmt.Sprintf("%q %#v %t", condition.Values, condition.Ranges, condition.Any),
		inputs:   a.inputs,
		excludes: func(block uint32) bool { return t.excludes(a.Bounds(block)) },
		selectIn: t.selectIn,
	}
	if condition.Any {
		s.selectIn = a.having
	}
	a.c.keep(&s, condition.Not, items)
}

// having returns the items in block that have any value. A reference implies a value, so its item need not be
// read.
func (a *Attribute) having(block uint32) column.Bits {
	having := a.stored(block).Having()
	others := having.Not()
	for b, items := range a.Blocks(block, &others) {
		found := b.Having()
		found = found.And(items)
		having = having.Or(&found)
	}
	return having
}

// selectIn returns the items of a block for which the condition holds.
func (t *test) selectIn(block uint32) (selected column.Bits) {
	all := new(column.Bits).Not()
	for b, items := range t.a.Blocks(block, &all) {
		found := b.Select(func(code uint32) bool { return t.holds(b, code) })
		if t.long != nil {
			undecided := b.Select(func(code uint32) bool { return t.needsItem(b, code) })
			undecided = undecided.And(items)
			for offset := range undecided.All {
				found.Set(offset, t.holdsFor(b, block*column.BlockItems+offset))
			}
		}
		found = found.And(items)
		selected = selected.Or(&found)
	}
	return selected
}
