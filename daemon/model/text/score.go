package text

import "math/bits"

// ScoreUnit is the score that clients see as 1. Scores are whole numbers, so they are equal on all members.
const ScoreUnit = 10_000

// Weight says in one byte how often an item contains a term, and how long the item is. Its upper 3 bits are a class of the
// frequency, its lower 5 bits one of the length: two for each doubling.
type Weight uint8

// frequencies are twice the frequencies that the classes stand for: 1, 2, 3, 4, 5 to 6, 7 to 9, 10 to 14, and more.
var frequencies = [8]uint64{2, 4, 6, 8, 11, 16, 24, 40}

// MakeWeight returns the weight of a term that occurs frequency times, at least once, in an item of length words.
func MakeWeight(frequency, length uint64) Weight {
	var f Weight
	switch {
	case frequency <= 4:
		f = Weight(max(frequency, 1) - 1)
	case frequency <= 6:
		f = 4
	case frequency <= 9:
		f = 5
	case frequency <= 14:
		f = 6
	default:
		f = 7
	}
	length = min(max(length, 1), 1<<20)
	octave := bits.Len64(length) - 1
	l := 2 * octave
	if 2*length*length >= 1<<(2*octave+2) { // the upper half of the octave
		l++
	}
	return f<<5 | Weight(min(l, 31))
}

// Cover returns a weight with the higher frequency and the shorter length of w and o. No score of either is above its score.
func (w Weight) Cover(o Weight) Weight {
	const lengthBits = 31
	return max(w, o)&^lengthBits | min(w&lengthBits, o&lengthBits)
}

// Length returns the length that w stands for, in 64ths of a word.
func (w Weight) Length() uint64 {
	halves := [2]uint64{76, 108} // 64 · 2^(1/4) and 64 · 2^(3/4)
	return halves[w&1] << (w & 31 / 2)
}

// Stats describe the items of an index.
type Stats struct {
	Items  uint64 `json:"Items"`
	Length uint64 `json:"Length"` // sum of the lengths of their weights
}

// Full is the full weight of a match, as an argument of Scores.
const Full = 1000

// Scores returns the score of each weight of a term that is in n items, by BM25 with k1 = 1.2 and b = 0.75. All scores are
// multiplied by match/Full. They are below 230,000.
func (s Stats) Scores(n, match uint64) (scores [256]uint32) {
	rarity := s.rarity(n)
	average := s.averageLength()
	for length := range Weight(32) {
		saturation := saturationOf(length, average)
		for class, frequency := range frequencies {
			scores[Weight(class)<<5|length] = uint32(bm25(rarity, frequency, saturation) * match / Full)
		}
	}
	return scores
}

// Score returns Scores(n, Full)[w] without computing the rest of the table.
func (s Stats) Score(n uint64, w Weight) uint32 {
	saturation := saturationOf(w, s.averageLength())
	return uint32(bm25(s.rarity(n), frequencies[w>>5], saturation))
}

// rarity returns the inverse document frequency of a term that is in n items.
func (s Stats) rarity(n uint64) uint64 {
	// ln((items + 1) / (n + 1/2)), in score units: Log2 has 16 binary places, and ln 2 is 6931 units.
	return uint64(Log2(2*(max(s.Items, n)+1))-Log2(2*n+1)) * 6931 >> 16
}

// averageLength returns the average document length, multiplied by 16.
func (s Stats) averageLength() uint64 { return max(s.Length*16/max(s.Items, 1), 1) }

// saturationOf returns BM25's k1 · (1 - b + b · length / average), multiplied by 2 · 4096.
func saturationOf(w Weight, average uint64) uint64 {
	return (6*4096 + 18*4096*16*w.Length()/average) / 10
}

func bm25(rarity, frequency, saturation uint64) uint64 {
	frequency *= 4096
	return rarity * frequency / (frequency + saturation)
}

// MatchScores returns Scores for an item that matches, so each is at least 1.
func (s Stats) MatchScores(n, match uint64) *[256]uint32 {
	scores := s.Scores(n, match)
	for i := range scores {
		scores[i] = max(scores[i], 1)
	}
	return &scores
}

// Log2 returns the binary logarithm of v with 16 binary places, rounded down. v is not 0.
func Log2(v uint64) uint32 {
	whole := uint32(bits.Len64(v) - 1)
	return whole<<16 | fraction(v<<(63-whole))
}

// fraction returns the binary logarithm of m / 2^63 with 16 binary places, rounded down. The top bit of m is set.
func fraction(m uint64) (log uint32) {
	for range 16 { // each squaring doubles the logarithm
		hi, lo := bits.Mul64(m, m) // in [2^126, 2^128)
		log <<= 1
		if hi>>63 == 1 {
			log |= 1
			m = hi
		} else {
			m = hi<<1 | lo>>63
		}
	}
	return log
}
