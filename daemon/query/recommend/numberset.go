package recommend

import "math/bits"

// numberSet maps a set of numbers to dense indexes, so that data about them can be kept in a slice. Unlike a
// hash table it has no collisions, so lookups need no branches. It always contains 0, at index 0.
//
// It is a bitmap with a rank index. If most of its words would be empty, only the non-empty ones are stored,
// and a second bitmap records which they are. That takes 40 kB for ten million items.
type numberSet struct {
	words   rankedBits
	present rankedBits // bit n/64 is set for each number n; empty if all words are stored
}

// rankedBits is a bitmap that supports constant-time rank queries.
type rankedBits []rankedWord

type rankedWord struct {
	bits   uint64
	before uint32 // number of set bits in earlier words
}

// fill builds s from numbers, which may repeat and must not exceed highest, and returns its size. It replaces
// each number with its index.
func (s *numberSet) fill(numbers []uint32, highest uint32) int {
	s.present = s.present[:0]
	if isSparse := int(highest/64) > 2*len(numbers); isSparse {
		highest = s.closeGaps(numbers, highest)
	}

	words := s.words.emptied(highest)
	for _, n := range numbers {
		words.add(n)
	}
	size := words.count()
	for i, n := range numbers {
		numbers[i] = words.rank(n)
	}
	s.words = words
	return size
}

// closeGaps fills s.present and renumbers numbers as if the empty words had been removed. It returns the
// highest bit position in the compacted bitmap.
func (s *numberSet) closeGaps(numbers []uint32, highest uint32) uint32 {
	present := s.present.emptied(highest / 64)
	for _, n := range numbers {
		present.add(n / 64)
	}
	words := present.count()
	for i, n := range numbers {
		numbers[i] = present.rank(n/64)*64 + n%64
	}
	s.present = present
	return uint32(64*words - 1)
}

// find returns n's index, or 0 if it is not in the set.
func (s *numberSet) find(n uint32) uint32 {
	if len(s.present) > 0 {
		if !s.present.has(n / 64) {
			return 0
		}
		n = s.present.rank(n/64)*64 + n%64
	}
	if !s.words.has(n) {
		return 0
	}
	return s.words.rank(n)
}

// emptied returns a bitmap large enough for bit highest, with only bit 0 set. It reuses b's storage.
func (b rankedBits) emptied(highest uint32) rankedBits {
	b = resized(b, int(highest/64)+1)
	clear(b)
	b.add(0)
	return b
}

func (b rankedBits) add(bit uint32) { b[bit/64].bits |= 1 << (bit % 64) }

// count builds the rank index and returns the number of set bits.
func (b rankedBits) count() int {
	total := 0
	for i := range b {
		b[i].before = uint32(total)
		total += bits.OnesCount64(b[i].bits)
	}
	return total
}

func (b rankedBits) has(bit uint32) bool {
	return int(bit/64) < len(b) && b[bit/64].bits&(1<<(bit%64)) != 0
}

// rank returns the number of set bits below bit.
func (b rankedBits) rank(bit uint32) uint32 {
	word := &b[bit/64]
	return word.before + uint32(bits.OnesCount64(word.bits&(1<<(bit%64)-1)))
}
