package column

import (
	"fmt"
	"math"
	"slices"
	"sync/atomic"

	"github.com/tidaldb/tidal/daemon/fields"
	"github.com/tidaldb/tidal/daemon/model/filter/value"
)

// BlockItems is the number of consecutive item numbers in a block. Item n is at offset n % BlockItems in
// block n / BlockItems.
const BlockItems = 1024

// Special cell values in a Block. Any other cell is the code of the item's only value.
const (
	noValue = math.MaxUint32
	listBit = 1 << 31 // the remaining bits are an index into Block.lists
)

// Block is a dictionary-encoded block of a column: a dictionary of scalars in canonical JSON, plus each
// item's codes. Codes are local to the block. The dictionary may contain duplicates and unused values. Long
// strings are truncated (see MayBeCut). The zero Block is empty.
type Block struct {
	cells []uint32 // by offset
	lists []uint32 // length-prefixed lists of codes

	text  []byte   // the values, concatenated
	ends  []uint32 // end offset of each value in text
	short []value.Abbreviation

	sorted []value.Abbreviation // see SortAbbreviation; nil if equal to short

	referring Bits // the items whose cell is a reference

	tails [value.Orders]atomic.Pointer[Tail] // computed on first use

	segments int
	removed  int // number of times a segment has cleared an item's cell
}

// Len returns the size of the dictionary. All codes are below it.
func (b *Block) Len() int { return len(b.ends) }

// Value returns the scalar for code. The caller must not modify it.
func (b *Block) Value(code uint32) []byte {
	var start uint32
	if code > 0 {
		start = b.ends[code-1]
	}
	return b.text[start:b.ends[code]:b.ends[code]]
}

// Abbreviation returns the abbreviated key of the value for code.
func (b *Block) Abbreviation(code uint32) value.Abbreviation { return b.short[code] }

// SortAbbreviation is like Abbreviation, but returns the key computed by value.AbbreviateForSort.
func (b *Block) SortAbbreviation(code uint32) value.Abbreviation {
	if b.sorted != nil {
		return b.sorted[code]
	}
	return b.short[code]
}

// Codes returns the codes of the values of the item at offset. The caller must not modify the result.
func (b *Block) Codes(offset uint32) []uint32 {
	if int(offset) >= len(b.cells) || b.cells[offset] == noValue {
		return nil
	}
	if b.cells[offset] < listBit {
		return b.cells[offset : offset+1]
	}
	list := b.lists[b.cells[offset]-listBit:]
	return list[1 : 1+list[0]]
}

// Having returns the items that have any value.
func (b *Block) Having() (items Bits) {
	for offset, cell := range b.cells {
		if cell != noValue {
			items.Add(uint32(offset))
		}
	}
	return items
}

// Referring returns the items whose values are too large for the block and must be read from the item itself.
// Each has a single code, which maps to an empty value.
func (b *Block) Referring() *Bits { return &b.referring }

// Select returns the items with a value whose code satisfies holds. It calls holds at most once per code, and
// never for a reference.
func (b *Block) Select(holds func(code uint32) bool) (items Bits) {
	held := make([]bool, b.Len())
	for code := range held {
		held[code] = b.short[code] != 0 && holds(uint32(code))
	}
	for offset := range uint32(len(b.cells)) {
		for _, code := range b.Codes(offset) {
			if held[code] {
				items.Add(offset)
			}
		}
	}
	return items
}

// Bytes returns the approximate memory used by b.
func (b *Block) Bytes() int {
	return 8*len(b.referring) + tailsBytes + 4*(cap(b.cells)+cap(b.lists)+cap(b.ends)) + 8*(cap(b.short)+cap(b.sorted)) + cap(b.text)
}

// decodeBlock decodes record into a Block that is ready for queries.
func decodeBlock(record []byte) (*Block, error) {
	b := &Block{}
	if err := b.extend(record); err != nil {
		return b, err
	}
	b.placeVagueDates()
	return b, nil
}

// placeVagueDates fills b.sorted if b contains vague dates, which are stored with string abbreviations so
// that every release can read them.
func (b *Block) placeVagueDates() {
	for code, short := range b.short {
		if !short.MayBeVagueDate() {
			continue
		}
		if b.sorted == nil {
			b.sorted = slices.Clone(b.short)
		}
		b.sorted[code] = value.AbbreviateForSort(b.Value(uint32(code)))
	}
}

// reset empties b but keeps its buffers.
func (b *Block) reset() {
	*b = Block{cells: b.cells[:0], lists: b.lists[:0], text: b.text[:0], ends: b.ends[:0], short: b.short[:0]}
}

// A block's record is a sequence of segments. A later segment replaces the values of the items that it
// contains.
//
//	segment | values uvarint | total text bytes uvarint | items uvarint | value … | text … | item … |
//	value   | abbreviation u64 | text length uvarint |
//	item    | offset delta from the previous item, svarint | cell uvarint | codes uvarint … |
//
// For an item with one value, cell is twice its code plus 1. Otherwise it is twice the number of codes that
// follow.

// extend adds the segments in a record to b. It keeps no reference to the record.
func (b *Block) extend(record []byte) error {
	d := fields.MakeReader(record)
	for d.Len() > 0 {
		values, textBytes, items := d.Count(8+1), d.Count(1), d.Count(2)
		first := uint32(len(b.ends))
		b.readValues(&d, values, textBytes)
		b.readItems(&d, items, first)
		b.segments++
	}
	if err := d.End(); err != nil {
		return fmt.Errorf("block of a column: %w", err)
	}
	return nil
}

func (b *Block) readValues(d *fields.Reader, values, textBytes int) {
	b.short = slices.Grow(b.short, values)
	b.ends = slices.Grow(b.ends, values)
	end := uint64(len(b.text))
	for range values {
		short, length := d.U64(), min(d.Uvarint(), math.MaxUint32)
		if (short == 0) != (length == 0) {
			d.Failf("a value of %d bytes has the abbreviation %#x", length, short)
		}
		end += length
		b.short = append(b.short, value.Abbreviation(short))
		b.ends = append(b.ends, uint32(end))
	}

	b.text = append(b.text, d.Take(textBytes)...)
	if end != uint64(len(b.text)) {
		d.Failf("the values have %d bytes, expected %d", end, len(b.text))
	}
}

// readItems reads a segment's items. Their codes are local to the segment, so it adds first, the block-wide
// code of the segment's first value.
func (b *Block) readItems(d *fields.Reader, items int, first uint32) {
	values := uint64(len(b.ends)) - uint64(first)
	codeOf := func(own uint64) uint32 {
		if own >= values {
			d.Failf("code %d of %d values", own, values)
		}
		return first + uint32(own)
	}

	b.cells = slices.Grow(b.cells, max(min(items, BlockItems)-len(b.cells), 0))
	var offset int64
	for range items {
		offset += d.Varint()
		if offset < 0 || offset >= BlockItems {
			d.Failf("offset %d, limit %d", offset, BlockItems-1)
			return
		}
		for len(b.cells) <= int(offset) {
			b.cells = append(b.cells, noValue)
		}

		b.referring.Set(uint32(offset), false)
		switch cell := d.Uvarint(); {
		case cell%2 == 1:
			b.cells[offset] = codeOf(cell / 2)
			if cell/2 < values && b.short[b.cells[offset]] == 0 {
				b.referring.Add(uint32(offset))
			}
		case cell == 0:
			b.cells[offset] = noValue
			b.removed++
		case cell/2 > uint64(d.Len()):
			d.Failf("%d codes in %d bytes", cell/2, d.Len())
		default:
			b.cells[offset] = listBit + uint32(len(b.lists))
			b.lists = append(b.lists, uint32(cell/2))
			for range cell / 2 {
				b.lists = append(b.lists, codeOf(d.Uvarint()))
			}
		}
	}
}
