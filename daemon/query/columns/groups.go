package columns

import (
	"github.com/cespare/xxhash/v2"

	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/text"
)

// SoleValue returns the value of item n in the form of filter.AppendCanonical. It returns false unless the item has
// exactly one value that is not blank. The result is appended to b.
func (a *Attribute) SoleValue(b []byte, n uint32) (_ []byte, ok bool) {
	block := a.BlockOf(n)
	return a.soleValue(b, n, block, block.Codes(n%column.BlockItems))
}

// soleValue implements SoleValue, given the item's codes in block.
func (a *Attribute) soleValue(b []byte, n uint32, block *column.Block, codes []uint32) (_ []byte, ok bool) {
	if len(codes) == 1 && !a.MayBeCut(block.Value(codes[0])) {
		raw := block.Value(codes[0])
		return filter.AppendCanonical(b, raw), !filter.IsBlank(raw)
	}
	return a.soleOfSeveral(b, n, block, codes)
}

// soleOfSeveral is the general case of soleValue. It is a function of its own because its closure allocates.
func (a *Attribute) soleOfSeveral(b []byte, n uint32, block *column.Block, codes []uint32) (_ []byte, ok bool) {
	return filter.AppendSole(b, func(yield func([]byte) bool) {
		// Long values, such as URLs, may differ only in the part that the column lacks.
		hasLong := false
		for _, code := range codes {
			if value := block.Value(code); a.MayBeCut(value) {
				hasLong = true
			} else if !yield(value) {
				return
			}
		}
		if hasLong {
			a.Whole(n)(yield)
		}
	})
}

// NoGroup is the group number of an item that does not have exactly one value, and so is a group of its own.
const NoGroup = 0

// SoleValues calls visit with each of items and the number of its group. number assigns that number, which must not be NoGroup,
// to a value. It gets each value at least once, and must not retain it. items must come from NewSet. SoleValues stops if a
// read fails.
func (a *Attribute) SoleValues(items text.Set, number func(value []byte) uint32, visit func(n, group uint32)) {
	var value []byte
	var byCode []uint32
	for block := range a.c.Blocks() {
		offsets := BitsOf(items, block)
		if *offsets == (column.Bits{}) {
			continue
		}

		for values, some := range a.Blocks(block, offsets) {
			if a.c.err != nil { // The remaining blocks would be empty, but each item would still be visited.
				return
			}

			byCode = append(byCode[:0], make([]uint32, values.Len())...)
			for offset := range some.All {
				n, codes := block*column.BlockItems+offset, values.Codes(offset)
				if len(codes) == 1 && byCode[codes[0]] != NoGroup {
					visit(n, byCode[codes[0]])
					continue
				}

				var isSole bool
				value, isSole = a.soleValue(value[:0], n, values, codes)
				if !isSole {
					visit(n, NoGroup)
					continue
				}

				group := number(value)
				if len(codes) == 1 && !a.MayBeCut(values.Value(codes[0])) {
					byCode[codes[0]] = group
				}
				visit(n, group)
			}
		}
	}
}

// Grouping numbers the groups of a set of items, where a group consists of the items with the same sole value.
type Grouping struct {
	// Hashes holds the hash of each group's value, by the group's number. It is the same on every member.
	Hashes []uint64

	byBlock []*[column.BlockItems]uint32 // each item's group; nil for a block without items of the set
}

// Grouping returns the groups of items, which must come from NewSet.
func (a *Attribute) Grouping(items text.Set) *Grouping {
	const groupBytes = 32 // in Hashes and in numbers

	g := &Grouping{Hashes: make([]uint64, NoGroup+1), byBlock: make([]*[column.BlockItems]uint32, a.c.Blocks())}
	numbers := map[uint64]uint32{}
	number := func(value []byte) uint32 {
		hash := xxhash.Sum64(value)
		group, isKnown := numbers[hash]
		if !isKnown {
			group = uint32(len(g.Hashes))
			numbers[hash] = group
			g.Hashes = append(g.Hashes, hash)
		}
		return group
	}

	charged := 0
	a.SoleValues(items, number, func(n, group uint32) {
		groups := &g.byBlock[n/column.BlockItems]
		if *groups == nil {
			*groups = new([column.BlockItems]uint32)
			a.c.Hold(4*column.BlockItems + groupBytes*(len(g.Hashes)-charged))
			charged = len(g.Hashes)
		}
		(*groups)[n%column.BlockItems] = group
	})
	return g
}

// of returns the group of item n, which must be in the grouping's set.
func (g *Grouping) of(n uint32) uint32 { return g.byBlock[n/column.BlockItems][n%column.BlockItems] }
