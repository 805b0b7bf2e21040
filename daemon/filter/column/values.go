package column

import (
	"bytes"
	"hash/maphash"
	"slices"
)

// valueSet numbers distinct byte strings in the order of their arrival. It does not copy them. A map would allocate a key for each,
// which is a third of the cost of a new item's columns. The zero valueSet is empty.
type valueSet struct {
	values [][]byte
	// table is a hash table of value numbers plus 1, with linear probing. It is at most half full, and unused
	// until there are more than scannedValues values.
	table []uint32
}

// scannedValues is the size of a set up to which a comparison with each value is faster than a hash.
const scannedValues = 4

var tableSeed = maphash.MakeSeed()

// reset empties s, and keeps its memory.
func (s *valueSet) reset() {
	clear(s.values)
	s.values = s.values[:0]
	s.table = s.table[:0]
}

func (s *valueSet) has(raw []byte) bool {
	if len(s.table) == 0 {
		return s.scan(raw) >= 0
	}
	return *s.find(raw) != 0
}

// add returns the number of a value, and whether it is new.
func (s *valueSet) add(raw []byte) (number uint32, added bool) {
	next := uint32(len(s.values))
	if len(s.table) == 0 {
		if at := s.scan(raw); at >= 0 {
			return uint32(at), false
		}
	} else if slot := s.find(raw); *slot != 0 {
		return *slot - 1, false
	} else {
		*slot = next + 1
	}

	s.values = append(s.values, raw)
	if len(s.values) > max(scannedValues, len(s.table)/2) {
		s.grow()
	}
	return next, true
}

func (s *valueSet) scan(raw []byte) int {
	return slices.IndexFunc(s.values, func(value []byte) bool { return bytes.Equal(value, raw) })
}

// find returns the slot of the table that has a value, or the empty one where it belongs.
func (s *valueSet) find(raw []byte) *uint32 {
	for at := maphash.Bytes(tableSeed, raw); ; at++ {
		slot := &s.table[at&uint64(len(s.table)-1)]
		if *slot == 0 || bytes.Equal(s.values[*slot-1], raw) {
			return slot
		}
	}
}

// grow enlarges the table in large steps, because clearing slots is far cheaper than hashing the values again.
func (s *valueSet) grow() {
	const leastSlots, step = 256, 8
	size := max(leastSlots, step*len(s.table))
	s.table = slices.Grow(s.table[:0], size)[:size]
	clear(s.table)
	for number, raw := range s.values {
		*s.find(raw) = uint32(number) + 1
	}
}

// arena copies values. It allocates chunks, because most values have only a few bytes. The zero arena is ready.
type arena struct {
	text  []byte
	cells [][]byte
}

// Chunks double up to these sizes, so a few values take little memory.
const (
	chunkBytes  = 16 << 10
	chunkValues = 1024
)

func (a *arena) copyValue(value []byte) []byte {
	if len(value) > cap(a.text)-len(a.text) {
		a.text = make([]byte, 0, max(min(2*cap(a.text), chunkBytes), len(value)))
	}
	start := len(a.text)
	a.text = append(a.text, value...)
	return slices.Clip(a.text[start:])
}

func (a *arena) copyCell(cell [][]byte) [][]byte {
	if len(cell) > cap(a.cells)-len(a.cells) {
		a.cells = make([][]byte, 0, max(min(2*cap(a.cells), chunkValues), len(cell)))
	}
	start := len(a.cells)
	for _, value := range cell {
		a.cells = append(a.cells, a.copyValue(value))
	}
	return slices.Clip(a.cells[start:])
}
