package layer

import (
	"encoding/binary"
	"iter"
	"slices"
)

// Op is the kind of a Write.
type Op uint8

// The kinds.
const (
	Set Op = iota
	Append
	Delete
	DeleteRange
	// Insert is Set for a key that does not exist. If the key is deleted in the same layer, neither write reaches the disk.
	Insert
	// void is a Delete that does not need to be written to disk.
	void
)

// Write is one change to a key or, for DeleteRange, to the keys in [Key, Value).
type Write struct {
	Op         Op
	Key, Value []byte
}

// Writes is a sequence of writes. Keys are not empty.
//
//	| op u8 | key bytes uvarint | value bytes uvarint | key | value | …
type Writes []byte

// With returns w with one more write appended.
func (w Writes) With(op Op, key, value []byte) Writes {
	// append grows a large slice by a quarter, which would copy a batch of large values five times.
	if need := 1 + 2*binary.MaxVarintLen64 + len(key) + len(value); cap(w)-len(w) < need {
		w = slices.Grow(w, max(need, len(w)))
	}

	w = binary.AppendUvarint(append(w, byte(op)), uint64(len(key)))
	w = binary.AppendUvarint(w, uint64(len(value)))
	return append(append(w, key...), value...)
}

// first returns the first write and the size of its encoding.
func (w Writes) first() (Write, int) {
	keyBytes, valueBytes, at := int(w[1]), int(w[2]), 3
	if keyBytes|valueBytes >= 0x80 {
		k, n := binary.Uvarint(w[1:])
		v, m := binary.Uvarint(w[1+n:])
		keyBytes, valueBytes, at = int(k), int(v), 1+n+m
	}
	mid, end := at+keyBytes, at+keyBytes+valueBytes
	return Write{Op(w[0]), w[at:mid:mid], w[mid:end:end]}, end
}

// All iterates over the writes in order.
func (w Writes) All() iter.Seq[Write] {
	return func(yield func(Write) bool) {
		for rest := w; len(rest) > 0; {
			write, size := rest.first()
			if !yield(write) {
				return
			}
			rest = rest[size:]
		}
	}
}
