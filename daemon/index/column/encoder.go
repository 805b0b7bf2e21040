package column

import (
	"encoding/binary"

	"github.com/tidaldb/tidal/daemon/model/filter/value"
)

// encoder builds block segments. Values passed to it must remain valid until finish is called. The zero value
// is ready to use.
type encoder struct {
	dictionary          valueSet
	values, text, items []byte // the segment's encoded sections
	count               int    // number of items
	offset              uint32 // offset of the last item
	bounds              Bounds

	// Scratch.
	cell    []uint32
	recoded []uint32
}

// opaque is the abbreviation for non-JSON values.
const opaque value.Abbreviation = 1

// add encodes cell, which may be empty, for the item at offset.
func (e *encoder) add(column ID, offset uint32, cell [][]byte) {
	var short value.Abbreviation
	if column.hasSignatures() || column == Layouts {
		short = opaque
	}

	e.cell = e.cell[:0]
	for _, raw := range cell {
		e.cell = append(e.cell, e.code(raw, short))
	}
	e.endItem(offset)
}

// addBlock adds the items that have values in b, except those in dropped.
func (e *encoder) addBlock(b *Block, dropped *Bits) {
	// recoded maps each of b's codes to its new code plus 1, so each value is hashed only once.
	e.recoded = append(e.recoded[:0], make([]uint32, b.Len())...)
	for offset := range uint32(len(b.cells)) {
		codes := b.Codes(offset)
		if len(codes) == 0 || dropped.Has(offset) {
			continue
		}

		e.cell = e.cell[:0]
		for _, code := range codes {
			if e.recoded[code] == 0 {
				e.recoded[code] = e.code(b.Value(code), b.short[code]) + 1
			}
			e.cell = append(e.cell, e.recoded[code]-1)
		}
		e.endItem(offset)
	}
}

// code returns the dictionary code for raw. short is its abbreviation, or 0 if that has not been computed.
func (e *encoder) code(raw []byte, short value.Abbreviation) uint32 {
	code, added := e.dictionary.add(raw)
	if !added {
		return code
	}

	if len(raw) == 0 {
		// An empty value is a reference. The item's real values are unknown, so readers must not skip this
		// block.
		e.bounds = Unbounded
	} else if short == 0 {
		short = value.Abbreviate(raw)
	}
	e.bounds = e.bounds.union(Bounds{short, short})
	e.values = binary.AppendUvarint(binary.LittleEndian.AppendUint64(e.values, uint64(short)), uint64(len(raw)))
	e.text = append(e.text, raw...)
	return code
}

// endItem adds an item with the codes in e.cell.
func (e *encoder) endItem(offset uint32) {
	e.items = binary.AppendVarint(e.items, int64(offset)-int64(e.offset))
	e.offset = offset
	e.count++
	if len(e.cell) == 1 {
		e.items = binary.AppendUvarint(e.items, 2*uint64(e.cell[0])+1)
		return
	}

	e.items = binary.AppendUvarint(e.items, 2*uint64(len(e.cell)))
	for _, code := range e.cell {
		e.items = binary.AppendUvarint(e.items, uint64(code))
	}
}

// finish appends the segment to b, returns its bounds, and resets e.
func (e *encoder) finish(b []byte) ([]byte, Bounds) {
	for _, n := range []int{len(e.dictionary.values), len(e.text), e.count} {
		b = binary.AppendUvarint(b, uint64(n))
	}
	b = append(append(append(b, e.values...), e.text...), e.items...)
	bounds := e.bounds

	e.dictionary.reset()
	*e = encoder{dictionary: e.dictionary, values: e.values[:0], text: e.text[:0], items: e.items[:0], cell: e.cell, recoded: e.recoded}
	return b, bounds
}
