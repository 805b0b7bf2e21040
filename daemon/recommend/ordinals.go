package recommend

import "math/bits"

// ordinals counts off item numbers from 0, in the order in which they are added, so that what is known about them can be kept in
// slices. It is several times as fast as a map. The zero value is empty, and has no room.
type ordinals struct {
	numbers []uint32 // by ordinal
	// slots has each ordinal plus 1, at the first free place from the hash of its number on. At least a third is free.
	slots []uint32
	shift uint8 // of a hash of 32 bits
}

// makeOrdinals returns ordinals with room for so many numbers.
func makeOrdinals(room int) ordinals {
	size := bits.Len(uint(room + room/2))
	return ordinals{numbers: make([]uint32, 0, room), slots: make([]uint32, 1<<size), shift: uint8(32 - size)}
}

// slot returns the slot that has n, or the free one for it.
func (o *ordinals) slot(n uint32) *uint32 {
	for at := n * 0x9e3779b1 >> o.shift; ; at++ {
		if slot := &o.slots[at&uint32(len(o.slots)-1)]; *slot == 0 || o.numbers[*slot-1] == n {
			return slot
		}
	}
}

// add returns the ordinal of n. There must be room for it if it is new.
func (o *ordinals) add(n uint32) int {
	slot := o.slot(n)
	if *slot == 0 {
		o.numbers = append(o.numbers, n)
		*slot = uint32(len(o.numbers))
	}
	return int(*slot - 1)
}

// find returns the ordinal of n; -1: it was not added.
func (o *ordinals) find(n uint32) int {
	if len(o.numbers) == 0 {
		return -1
	}
	return int(*o.slot(n)) - 1
}

// sink restores a heap, whose greatest value is at the root, below i.
func sink(heap []uint64, i int) {
	value := heap[i]
	for child := 2*i + 1; child < len(heap); i, child = child, 2*child+1 {
		if child+1 < len(heap) && heap[child+1] > heap[child] {
			child++
		}
		if heap[child] <= value {
			break
		}
		heap[i] = heap[child]
	}
	heap[i] = value
}
