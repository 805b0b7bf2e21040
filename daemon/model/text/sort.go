package text

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math/bits"
	"slices"
)

// radixTerms is the number of terms from which on a radix sort is faster than comparisons.
const radixTerms = 128

// sorter sorts terms. The zero sorter is ready.
type sorter struct{ keys, spare []uint64 }

// sort returns the places 0 to n-1 in the order of their terms. Places with equal terms ascend. The result is valid until the next call.
//
// Each key has the first bytes of a term and then its place, so most of the work is to sort integers.
func (s *sorter) sort(n int, term func(place uint64) []byte) []uint64 {
	placeBits := bits.Len(uint(n))
	place := uint64(1)<<placeBits - 1
	s.keys = s.keys[:0]
	for i := range uint64(n) {
		s.keys = append(s.keys, prefix(term(i))&^place|i)
	}
	if n < radixTerms {
		slices.Sort(s.keys)
	} else {
		s.radix(placeBits)
	}
	for rest := s.keys; len(rest) > 0; {
		alike := 0
		for first := rest[0]; alike < len(rest) && rest[alike]^first <= place; alike++ {
			rest[alike] &= place
		}
		if slices.ContainsFunc(rest[1:alike], func(x uint64) bool { return !bytes.Equal(term(x), term(rest[0])) }) {
			slices.SortFunc(rest[:alike], func(x, y uint64) int { return cmp.Or(bytes.Compare(term(x), term(y)), cmp.Compare(x, y)) })
		}
		rest = rest[alike:]
	}
	return s.keys
}

// radix sorts the keys, which are sorted by their lowest sorted bits already.
func (s *sorter) radix(sorted int) {
	from, to := s.keys, slices.Grow(s.spare[:0], len(s.keys))[:len(s.keys)]
	for shift := uint(sorted); shift < 64; shift += 8 {
		var next [256]int
		for _, key := range from {
			next[byte(key>>shift)]++
		}
		sum := 0
		for digit := range next {
			next[digit], sum = sum, sum+next[digit]
		}
		for _, key := range from {
			at := &next[byte(key>>shift)]
			to[*at] = key
			*at++
		}
		from, to = to, from
	}
	s.keys, s.spare = from, to
}

// prefix returns the first eight bytes of a term as a number that sorts like them.
func prefix(term []byte) uint64 {
	if cap(term) >= 8 { // usually: then no branch depends on the length
		return binary.BigEndian.Uint64(term[:8]) &^ (^uint64(0) >> (8 * uint(len(term))))
	}
	var first [8]byte
	copy(first[:], term)
	return binary.BigEndian.Uint64(first[:])
}
