package column

import (
	"bytes"
	"hash/maphash"
	"slices"
)

// valueSet numbers distinct byte strings in insertion order, without copying them. A Go map would allocate a
// key for each, which accounts for a third of the cost of building a new item's columns. The zero value is an
// empty set.
type valueSet struct {
	values [][]byte
	// table is a hash table of value numbers plus 1, with linear probing. It is at most half full, and unused
	// until there are more than scannedValues values.
	table []uint32
}

// scannedValues is the largest set size for which a linear scan is faster than hashing.
const scannedValues = 4

var tableSeed = maphash.MakeSeed()

// reset empties s but keeps its buffers.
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

// add inserts raw if it is not already present, and returns its number.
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

// find returns the table slot that holds raw, or the empty slot where it would be inserted.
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

// arena stores copies of values. It allocates in chunks, because most values are only a few bytes long. The
// zero value is ready to use.
type arena struct {
	text  []byte
	cells [][]byte
}

// Chunks start small and double up to these sizes.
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
