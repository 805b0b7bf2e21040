package recommend

import (
	"math/bits"
	"slices"
)

// ordinals numbers keys from 0 in insertion order, so that data about them can be kept in slices. It is
// several times faster than a map. Call reset before use.
type ordinals struct {
	keys []uint64 // by ordinal
	// slots is a hash table of ordinals plus 1, with linear probing. It is at most half full.
	slots []uint32
	shift uint8 // applied to a 32-bit hash
}

// reset empties o and sizes it for room keys.
func (o *ordinals) reset(room int) {
	size := bits.Len(uint(2 * room))
	o.keys, o.slots, o.shift = slices.Grow(o.keys[:0], room), slices.Grow(o.slots[:0], 1<<size)[:1<<size], uint8(32-size)
	clear(o.slots)
}

// slot returns the slot that holds key, or the empty slot where it would be inserted.
func (o *ordinals) slot(key uint64) *uint32 {
	for at := uint32(key) * 0x9e3779b1 >> o.shift; ; at++ {
		if slot := &o.slots[at&uint32(len(o.slots)-1)]; *slot == 0 || o.keys[*slot-1] == key {
			return slot
		}
	}
}

// add returns key's ordinal, assigning one if necessary. The table never grows beyond the size passed to
// reset.
func (o *ordinals) add(key uint64) int {
	slot := o.slot(key)
	if *slot == 0 {
		o.keys = append(o.keys, key)
		*slot = uint32(len(o.keys))
	}
	return int(*slot - 1)
}
