package recommend

import (
	"math/bits"
	"slices"
)

// ordinals counts off keys from 0, in the order in which they are added, so that what is known about them can be kept in
// slices. It is several times as fast as a map. Call reset first.
type ordinals[K ~uint32 | ~uint64] struct {
	keys []K // by ordinal
	// slots has each ordinal plus 1, at the first free place from the hash of its key on. At least half is free.
	slots []uint32
	shift uint8 // of a hash of 32 bits
}

// reset empties o, and makes room for so many keys.
func (o *ordinals[K]) reset(room int) {
	size := bits.Len(uint(2 * room))
	o.keys, o.slots, o.shift = slices.Grow(o.keys[:0], room), slices.Grow(o.slots[:0], 1<<size)[:1<<size], uint8(32-size)
	clear(o.slots)
}

// slot returns the slot that has a key, or the free one for it.
func (o *ordinals[K]) slot(key K) *uint32 {
	for at := uint32(key) * 0x9e3779b1 >> o.shift; ; at++ {
		if slot := &o.slots[at&uint32(len(o.slots)-1)]; *slot == 0 || o.keys[*slot-1] == key {
			return slot
		}
	}
}

// add returns the ordinal of a key. There must be room for it if it is new.
func (o *ordinals[K]) add(key K) int {
	slot := o.slot(key)
	if *slot == 0 {
		o.keys = append(o.keys, key)
		*slot = uint32(len(o.keys))
	}
	return int(*slot - 1)
}

// find returns the ordinal of a key; -1: it was not added.
func (o *ordinals[K]) find(key K) int { return int(*o.slot(key)) - 1 }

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
