package column

import (
	"bytes"
	"encoding/binary"
	"hash/maphash"
	"math/bits"

	"github.com/tidaldb/tidal/daemon/filter"
)

// encoder makes the segments of blocks. The zero encoder is empty.
type encoder struct {
	// whole makes it store values of any size. Such a segment is only kept in memory.
	whole bool

	dictionary    Block  // without items
	values, items []byte // as in the segment
	count         int    // of the items
	offset        uint32 // of the last item
	bounds        Bounds

	// table finds the code of a value by its hash, with linear probing. It has each code plus 1, and is at most half full. A map
	// would allocate a key for each value, which is a third of the cost of a new item's columns.
	table []uint32
	cell  []uint32 // scratch
}

var tableSeed = maphash.MakeSeed()

// add adds an item with its values, or without any.
func (e *encoder) add(offset uint32, values []value) {
	e.cell = e.cell[:0]
	if !e.whole && tooLarge(values) {
		values = []value{{}}
	}
	for _, v := range values {
		e.cell = append(e.cell, e.code(v.raw, 0))
	}
	e.endItem(offset)
}

func tooLarge(values []value) bool {
	total := 0
	for _, v := range values {
		total += len(v.raw)
		if (len(v.raw) > maxValueBytes || total > maxCellBytes) && v.column != IDs {
			return true
		}
	}
	return false
}

// addBlock adds the items that have values in b, except those in replaced.
func (e *encoder) addBlock(b *Block, replaced *Bits) {
	for offset := range uint32(len(b.cells)) {
		codes := b.Codes(offset)
		if len(codes) == 0 || replaced.Has(offset) {
			continue
		}

		e.cell = e.cell[:0]
		for _, code := range codes {
			e.cell = append(e.cell, e.code(b.Value(code), b.short[code]))
		}
		e.endItem(offset)
	}
}

// code returns the code of a value. short is its abbreviation; 0: it is not known yet.
func (e *encoder) code(raw []byte, short filter.Abbreviation) uint32 {
	d := &e.dictionary
	if 2*d.Len() >= len(e.table) {
		e.growTable()
	}
	slot := e.find(raw)
	if *slot != 0 {
		return *slot - 1
	}

	if len(raw) == 0 {
		e.bounds = Unbounded
	} else if short == 0 {
		short = filter.Abbreviate(raw)
	}
	e.bounds = e.bounds.union(Bounds{short, short})
	e.values = binary.AppendUvarint(binary.LittleEndian.AppendUint64(e.values, uint64(short)), uint64(len(raw)))
	d.text = append(d.text, raw...)
	d.ends = append(d.ends, uint32(len(d.text)))
	*slot = uint32(d.Len())
	return *slot - 1
}

// find returns the slot of the table that has a value, or the empty one where it belongs.
func (e *encoder) find(raw []byte) *uint32 {
	for at := maphash.Bytes(tableSeed, raw); ; at++ {
		slot := &e.table[at&uint64(len(e.table)-1)]
		if *slot == 0 || bytes.Equal(e.dictionary.Value(*slot-1), raw) {
			return slot
		}
	}
}

// growTable makes the table large enough for the values of an update or, if there are more, for those of a block.
func (e *encoder) growTable() {
	values, size := e.dictionary.Len(), 16
	if values > 0 {
		size = 2 << bits.Len(uint(max(values, BlockItems)))
	}
	e.table = append(e.table[:0], make([]uint32, size)...)
	for code := range uint32(values) {
		*e.find(e.dictionary.Value(code)) = code + 1
	}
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

// finish appends the segment to b, and returns the bounds of its values. e is empty then.
func (e *encoder) finish(b []byte) ([]byte, Bounds) {
	d, bounds := &e.dictionary, e.bounds
	for _, n := range []int{d.Len(), len(d.text), e.count} {
		b = binary.AppendUvarint(b, uint64(n))
	}
	b = append(append(append(b, e.values...), d.text...), e.items...)

	d.reset()
	*e = encoder{whole: e.whole, dictionary: *d, values: e.values[:0], items: e.items[:0], table: e.table[:0], cell: e.cell}
	return b, bounds
}
