package columns

import (
	"math/bits"

	"github.com/tidaldb/tidal/daemon/filter"
	"github.com/tidaldb/tidal/daemon/text"
)

// The loops in this file go over many items of an attribute. A word of a text.Set covers one leaf of the column.

// Test returns a function that reports whether the value with a code satisfies c, without regard to c.Not. It is for one goroutine.
func (a *Attribute) Test(c filter.Condition) func(code uint32) bool {
	sieve, test := c.Sieve(), c.Test()
	return func(code uint32) bool {
		if holds, sure := sieve.Decide(a.short[code]); sure {
			return holds
		}
		return test(a.Value(code))
	}
}

// Select returns the items that have a value for whose code holds is true. It calls holds once for each code. The caller may
// change the set.
func (a *Attribute) Select(holds func(code uint32) bool) text.Set {
	set := text.NewSet(a.next)
	held, some := make([]uint8, a.Len()), false
	for code := range held {
		if holds(uint32(code)) {
			held[code], some = 1, true
		}
	}
	if !some {
		return set
	}
	for i := range set {
		leaf := a.cells.leaf(uint32(i) * fan)
		if leaf == nil {
			continue
		}
		var word uint64
		for _, cell := range leaf {
			var has uint8
			if cell%2 == 1 {
				has = held[cell/2]
			} else {
				for _, code := range a.codesOf(cell) {
					has |= held[code]
				}
			}
			word = word>>1 | uint64(has)<<63
		}
		set[i] = word
	}
	return set
}

// Count returns, by code, how many of the items have each value.
func (a *Attribute) Count(items text.Set) []uint32 {
	counts := make([]uint32, a.Len())
	for i, word := range items {
		if word == 0 {
			continue
		}
		leaf := a.cells.leaf(uint32(i) * fan)
		for ; word != 0 && leaf != nil; word &= word - 1 {
			cell := leaf[bits.TrailingZeros64(word)%fan]
			if cell%2 == 1 {
				counts[cell/2]++
				continue
			}
			for _, code := range a.codesOf(cell) {
				counts[code]++
			}
		}
	}
	return counts
}

// Within returns those items of word i of a set that have a value whose abbreviation is between from and to, inclusive.
func (a *Attribute) Within(i int, word uint64, from, to filter.Abbreviation) (found uint64) {
	leaf, width := a.cells.leaf(uint32(i)*fan), to-from
	for ; word != 0 && leaf != nil; word &= word - 1 {
		cell := leaf[bits.TrailingZeros64(word)%fan]
		if cell%2 == 1 {
			if a.short[cell/2]-from <= width {
				found |= word & -word
			}
			continue
		}
		for _, code := range a.codesOf(cell) {
			if a.short[code]-from <= width {
				found |= word & -word
			}
		}
	}
	return found
}
