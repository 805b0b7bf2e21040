package columns

import (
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

// SoleValues calls visit with the values of those items that have exactly one, and returns the number of the other
// items. It visits each value at least once, and must not retain it. items must come from NewSet.
func (a *Attribute) SoleValues(items text.Set, visit func(value []byte)) (others int) {
	var value []byte
	var visited []bool // by code
	for block := range a.c.Blocks() {
		offsets := BitsOf(items, block)
		if *offsets == (column.Bits{}) {
			continue
		}

		for values, some := range a.Blocks(block, offsets) {
			visited = append(visited[:0], make([]bool, values.Len())...)
			for offset := range some.All {
				codes := values.Codes(offset)
				if len(codes) == 1 && visited[codes[0]] {
					continue
				}

				var isSole bool
				value, isSole = a.soleValue(value[:0], block*column.BlockItems+offset, values, codes)
				if !isSole {
					others++
					continue
				}
				visited[codes[0]] = len(codes) == 1 && !a.MayBeCut(values.Value(codes[0]))
				visit(value)
			}
		}
	}
	return others
}
