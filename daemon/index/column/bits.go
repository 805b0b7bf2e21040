package column

import "math/bits"

// Bits is a bitset of a block's items, indexed by offset.
type Bits [BlockItems / 64]uint64

// Add adds an item.
func (b *Bits) Add(offset uint32) { b[offset/64] |= 1 << (offset % 64) }

// Set adds or removes an item.
func (b *Bits) Set(offset uint32, included bool) {
	b[offset/64] &^= 1 << (offset % 64)
	if included {
		b.Add(offset)
	}
}

// Has reports whether b contains an item.
func (b *Bits) Has(offset uint32) bool { return b[offset/64]>>(offset%64)&1 == 1 }

// All iterates over the offsets in ascending order.
func (b *Bits) All(yield func(offset uint32) bool) {
	for i, word := range b {
		for ; word != 0; word &= word - 1 {
			if !yield(uint32(i*64 + bits.TrailingZeros64(word))) {
				return
			}
		}
	}
}

// Len returns the number of items.
func (b *Bits) Len() (items int) {
	for _, word := range b {
		items += bits.OnesCount64(word)
	}
	return items
}

// And returns the items that are in both sets.
func (b *Bits) And(other *Bits) (items Bits) {
	for i := range items {
		items[i] = b[i] & other[i]
	}
	return items
}

// Or returns the items that are in either set.
func (b *Bits) Or(other *Bits) (items Bits) {
	for i := range items {
		items[i] = b[i] | other[i]
	}
	return items
}

// Without returns the items of b that are not in other.
func (b *Bits) Without(other *Bits) (items Bits) {
	for i := range items {
		items[i] = b[i] &^ other[i]
	}
	return items
}

// Not returns the offsets that are not in b.
func (b *Bits) Not() (items Bits) {
	for i := range items {
		items[i] = ^b[i]
	}
	return items
}
