package text

import (
	"iter"
	"math/bits"
	"slices"
)

// Set is a bitmap of item numbers. Operations on two sets require them to have the same length.
type Set []uint64

// NewSet returns an empty set for items with numbers below next.
func NewSet(next uint32) Set { return make(Set, next/64+1) }

// Add adds number to s. It ignores numbers that are out of range.
func (s Set) Add(number uint32) {
	if i := number / 64; int(i) < len(s) {
		s[i] |= 1 << (number % 64)
	}
}

// Delete removes number from s. It ignores numbers that are out of range.
func (s Set) Delete(number uint32) {
	if i := number / 64; int(i) < len(s) {
		s[i] &^= 1 << (number % 64)
	}
}

// Has reports whether s contains an item.
func (s Set) Has(number uint32) bool {
	i := number / 64
	return int(i) < len(s) && s[i]>>(number%64)&1 == 1
}

// AddAll adds the items that are in o.
func (s Set) AddAll(o Set) {
	o = o[:len(s)]
	for i := range s {
		s[i] |= o[i]
	}
}

// Keep removes the items that are not in o.
func (s Set) Keep(o Set) {
	o = o[:len(s)]
	for i := range s {
		s[i] &= o[i]
	}
}

// Remove removes the items that are in o.
func (s Set) Remove(o Set) {
	o = o[:len(s)]
	for i := range s {
		s[i] &^= o[i]
	}
}

// SetDifference sets s to a minus b.
func (s Set) SetDifference(a, b Set) {
	a, b = a[:len(s)], b[:len(s)]
	for i := range s {
		s[i] = a[i] &^ b[i]
	}
}

// Len returns the number of items in s.
func (s Set) Len() (n int) {
	for ; len(s) >= 4; s = s[4:] { // Unrolling makes this twice as fast.
		n += bits.OnesCount64(s[0]) + bits.OnesCount64(s[1]) + bits.OnesCount64(s[2]) + bits.OnesCount64(s[3])
	}
	for _, word := range s {
		n += bits.OnesCount64(word)
	}
	return n
}

// IsEmpty reports whether s is empty.
func (s Set) IsEmpty() bool {
	return !slices.ContainsFunc(s, func(word uint64) bool { return word != 0 })
}

// Meets reports whether s and o intersect.
func (s Set) Meets(o Set) bool {
	o = o[:len(s)]
	for i := range s {
		if s[i]&o[i] != 0 {
			return true
		}
	}
	return false
}

// Within reports whether s is a subset of o.
func (s Set) Within(o Set) bool {
	o = o[:len(s)]
	for i := range s {
		if s[i]&^o[i] != 0 {
			return false
		}
	}
	return true
}

// All iterates over the items in ascending order. It is safe to delete the current item during iteration.
func (s Set) All() iter.Seq[uint32] {
	return func(yield func(uint32) bool) {
		for i, word := range s {
			for ; word != 0; word &= word - 1 {
				if !yield(uint32(i*64 + bits.TrailingZeros64(word))) {
					return
				}
			}
		}
	}
}
