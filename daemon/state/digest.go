package state

import (
	"encoding/binary"
	"encoding/hex"
	"slices"

	"github.com/zeebo/blake3"
)

// SumBytes is the size of an encoded Sum.
const SumBytes = 32

// Sum is the sum, lane by lane and modulo 2^64, of the BLAKE3 hashes of key/value pairs. Equal sets of
// pairs have equal sums, in whatever order they were written; the zero Sum is that of the empty set. It
// detects disk faults and bugs, not an adversary.
type Sum [4]uint64

// Plus returns the sum of the union of two disjoint sets of pairs.
func (s Sum) Plus(o Sum) Sum {
	for i := range s {
		s[i] += o[i]
	}
	return s
}

// Minus returns the sum of s without the pairs of o, which must be a subset of those of s.
func (s Sum) Minus(o Sum) Sum {
	for i := range s {
		s[i] -= o[i]
	}
	return s
}

// Append appends the encoding of s to b, SumBytes long: the lanes in order, little-endian.
func (s Sum) Append(b []byte) []byte {
	for _, lane := range s {
		b = binary.LittleEndian.AppendUint64(b, lane)
	}
	return b
}

// DecodeSum decodes what Append wrote; len(b) is SumBytes.
func DecodeSum(b []byte) (s Sum) {
	for i := range s {
		s[i] = binary.LittleEndian.Uint64(b[8*i:])
	}
	return s
}

// String returns the encoding of Append in lower-case hex.
func (s Sum) String() string { return hex.EncodeToString(s.Append(nil)) }

// Summer computes the sums of pairs. The zero Summer is ready to use; it is owned by one goroutine.
type Summer struct{ b []byte }

// Pair returns the sum of one pair: the BLAKE3 of
//
//	0           4     4+key bytes
//	+-----------+-----+-------+
//	| key bytes | key | value |
//	| u32       |     |       |
//	+-----------+-----+-------+
func (h *Summer) Pair(key, value []byte) Sum {
	h.b = binary.LittleEndian.AppendUint32(h.b[:0], uint32(len(key)))
	h.b = append(h.b, key...)

	if len(value) > largestCopiedValue {
		hasher := blake3.New()
		_, _ = hasher.Write(h.b) // A hash never returns an error.
		_, _ = hasher.Write(value)
		return DecodeSum(hasher.Sum(nil))
	}

	h.b = append(h.b, value...)
	sum := blake3.Sum256(h.b)
	return DecodeSum(sum[:])
}

// largestCopiedValue bounds the buffer of a Summer. A smaller value is faster to copy and hash in one call than to stream.
const largestCopiedValue = 128 << 10

// Digest is the digest of the primary tables of a store. Package entity defines which sum covers which
// keys, and the version of that definition; digests of different versions cannot be compared.
type Digest struct {
	Version uint16 // 0: no digest
	Sums    []Sum  // read-only
}

// Total returns one sum over all pairs.
func (d Digest) Total() (s Sum) {
	for _, x := range d.Sums {
		s = s.Plus(x)
	}
	return s
}

// Equal reports whether both digests have the same version and the same sums.
func (d Digest) Equal(o Digest) bool { return d.Version == o.Version && slices.Equal(d.Sums, o.Sums) }
